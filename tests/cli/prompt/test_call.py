"""CALL, with a real cluster."""

from decimal import Decimal

import pytest

from tests.cli.transcript import Shell, lines
from tests.support.bank import Bank
from tests.support.cluster_lab import QuickCluster, run
from tests.support.recorder import DEADLINE_S
from tfraft import Replicated, query


class Echo(Replicated):
    @query
    def of(self, text: str, price: Decimal = Decimal(0), *counts: int, tags: tuple[str, ...] = ()) -> str:
        return repr((text, str(price), counts, tags))


class Blobs(Replicated):
    @query
    def join(self, first: bytes | None, *others: bytes) -> bytes:
        return b"|".join([first or b"none", *others])


def answers(*typed, objects=(Bank, Echo)):
    async def story():
        async with QuickCluster(1, objects=objects) as cluster:
            shell = Shell(cluster, interactive=False, timeout_s=DEADLINE_S)
            return [await shell.answer(line) for line in typed]

    return run(story())


def test_call_shows_the_results_of_commands_and_queries():
    typed = "CALL Bank.deposit ada 100", "call bank.deposit amount=1 account=ada", "CALL Bank.balances"
    assert answers(*typed) == ["(integer) 100", "(integer) 101", '{"ada":101}']


@pytest.mark.parametrize(
    ("arguments", "received"),
    [
        ("100", "('100', '0', (), ())"),
        ("a=b 1.10 2 3", "('a=b', '1.10', (2, 3), ())"),
        ("""null tags='["x"]'""", "('null', '0', (), ('x',))"),
        (r'"a\nb"', r"('a\\nb', '0', (), ())"),
    ],
)
def test_arguments_are_read_as_their_types(arguments, received):
    assert answers(f"CALL Echo.of {arguments}") == [f'"{received}"']


@pytest.mark.parametrize(
    ("line", "error"),
    [
        ("CALL Bank.transfer ada bob 5", "Bank.transfer raised NotCovered, and has changed nothing: ada lacks 5"),
        ("CALL Bank.deposit ada", "'amount'. Usage: CALL Bank.deposit account amount"),
        ("CALL Bank.deposit ada much", "the argument amount of Bank.deposit: Expected `int`, got `str`"),
        ("CALL Bank.deposit ada amount=1 amount=2", "amount is given twice"),
        (r'CALL Bank.deposit "\xff" 1', "must be text in UTF-8"),
        ("CALL Bank.rob", "there is no method Bank.rob. Choose one of Bank.deposit,"),
    ],
)
def test_failed_call_says_why_and_changes_nothing(line, error):
    shown, balances = answers(line, "CALL Bank.balances")
    assert error in " ".join(lines(shown))
    assert balances == "{}"


@pytest.mark.parametrize(
    ("arguments", "shown"), [("abcd", '"abcd"'), ("null 1234 hello", '"none|1234|hello"'), (r'"\xff"', r'"\xff"')]
)
def test_bytes_are_passed_and_shown_as_typed(arguments, shown):
    assert answers(f"CALL Blobs.join {arguments}", objects=[Blobs]) == [shown]


def test_call_alone_lists_the_methods():
    (shown,) = answers("CALL", objects=[Echo])
    assert lines(shown)[1:] == ["query CALL Echo.of text [price] [counts …] [tags=value]"]


def test_call_without_objects_names_the_option():
    assert "tf-raft start --objects" in answers("CALL Bank.balances", objects=())[0]


@pytest.mark.lua
@pytest.mark.parametrize(
    ("line", "shown"),
    [
        ("CALL Bank.deposit ada 1", "Bank.deposit writes HSET"),
        ("""EVAL "redis.call('SET','a',1) redis.call('DEL','a')" 0""", "script writes SET a 1 and DEL a"),
        ("""EVAL "redis.call('SET','a',string.rep('x',2e6))" 0""", "script writes much"),
    ],
)
def test_the_log_shows_what_a_call_or_a_script_wrote(line, shown):
    assert shown in answers(line, "LOG")[1]
