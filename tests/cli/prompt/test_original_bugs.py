"""Bugs of the original program that users met at the prompt, each with a regression test.

Those that need processes are in tests/whole/e2e.
"""

import pytest

from tests.cli.transcript import Shell
from tfraft.cli.commands.start import checked_network
from tfraft.cli.main import main


def test_a_command_for_another_type_is_refused_without_a_crash(shell: Shell) -> None:
    """In the original, `SET k v` followed by `HSET k a:b` crashed every node."""
    assert shell.type("SET k v", "HSET k a:b") == (
        "(error) WRONGTYPE k is a string, HSET needs a hash. Try: GET k, or DEL k first"
    )
    assert shell.type("GET k") == '"v"'


def test_keys_and_fields_are_case_sensitive(shell: Shell) -> None:
    """In the original, keys were lower-cased everywhere, fields only by HGET."""
    assert shell.type("SET Key upper", "SET key lower", "GET Key") == '"upper"'
    assert shell.type("GET key") == '"lower"'
    assert shell.type("HSET h Field:value", "HGET h Field") == '"value"'
    assert shell.type("HGET h field") == "(nil)"


@pytest.mark.parametrize("line", ["HSET h url:http://a", "HSET h url http://a"])
def test_a_value_may_contain_colons(shell: Shell, line: str) -> None:
    """In the original, `url:http://a` stored `http`."""
    assert shell.type(line, "HGET h url") == '"http://a"'


@pytest.mark.parametrize("line", ['SET k ""', "SET k ''"])
def test_an_empty_string_and_a_missing_key_are_shown_differently(shell: Shell, line: str) -> None:
    """In the original, both printed `null`."""
    assert shell.type(line, "GET k") == '""'
    assert shell.type("GET missing") == "(nil)"
    assert shell.type("HSET h empty:", "HGET h empty") == '""'


def test_a_value_may_contain_spaces(shell: Shell) -> None:
    """In the original, values could not be quoted."""
    assert shell.type('SET k "two words"', "GET k") == '"two words"'
    assert shell.type("SSET s 'two words'", "SHAS s 'two words'") == "true"


@pytest.mark.parametrize("word", ["RPC", "rpc", "Rpc"])
def test_the_kind_of_network_may_be_typed_in_any_case(word: str) -> None:
    """In the original, it had to be lower case, contrary to the documentation."""
    assert checked_network(word, None) == "rpc"


def test_an_invalid_number_of_nodes_is_refused(capsys: pytest.CaptureFixture[str]) -> None:
    """The original accepted `abc`."""
    assert main(["start", "memory", "abc"]) == 2
    assert '"abc" is not a number of nodes' in capsys.readouterr().err


def test_each_write_has_a_reply(shell: Shell) -> None:
    """In the original, writes printed nothing."""
    answers = [shell.type(line) for line in ("SET k v", "HSET h f:v", "SSET s v", "DEL k", "HDEL h f", "SDEL s v")]
    assert answers == ["OK", "(integer) 1", "(integer) 1", "(integer) 1", "(integer) 1", "(integer) 1"]


def test_an_unreachable_node_does_not_end_the_prompt(shell: Shell) -> None:
    """In the original, an unreachable peer ended the process."""
    assert shell.type("KILL n1", "SET k v") == "OK"
