"""History files: our own format round-trips, and those of other tools are interpreted."""

import json
from contextlib import suppress
from pathlib import Path

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from tests.testing.judge.notation import operation
from tfraft.errors import SettingError
from tfraft.testing.judge import edn, jepsen, json_lines
from tfraft.testing.judge.history import NOT_RECORDED, Operation
from tfraft.testing.judge.history_files import read_history, write_history
from tfraft.testing.judge.linearizability import judge

WORDS = st.lists(st.binary(max_size=4), min_size=2, max_size=4).map(tuple)
REPLIES = st.one_of(st.none(), st.integers(-5, 5), st.binary(max_size=4), st.lists(st.binary(max_size=2)).map(tuple))


@st.composite
def operations(draw: st.DrawFn) -> Operation:
    commands = draw(st.lists(WORDS, min_size=1, max_size=3).map(tuple))
    start = draw(st.floats(0, 1e6))
    if draw(st.booleans()):
        return Operation(draw(st.text(max_size=3)), commands, start)
    replies = draw(st.tuples(*[REPLIES for _ in commands]))
    return Operation("c", commands, start, start + draw(st.floats(0, 10)), replies)


@given(st.lists(operations(), max_size=5))
def test_history_round_trips(history: list[Operation]) -> None:
    assert list(json_lines.operations_in(json_lines.lines_of(history, "test", "a test"))) == history


def test_history_file_is_a_header_and_one_object_per_operation(tmp_path: Path) -> None:
    path = tmp_path / "h.jsonl"
    history = [
        operation("SET a 1", 0, 1, b"OK"),
        operation("GET a; INCR b", 2, 3, None, 7),
        operation("SMEMBERS s", 4, 5, (b"x", b"\xff")),
        operation("DEL a", 6),
    ]
    write_history(path, history, "test", "four operations")
    assert [json.loads(line) for line in path.read_text().splitlines()] == [
        {"history": "tf-raft", "version": 1, "source": "test", "title": "four operations"},
        {
            "client": "c",
            "keys": ["a"],
            "command": ["SET", "a", "1"],
            "invoked_at": 0,
            "returned_at": 1,
            "outcome": "ok",
            "reply": "OK",
        },
        {
            "client": "c",
            "keys": ["a", "b"],
            "command": [["GET", "a"], ["INCR", "b"]],
            "invoked_at": 2,
            "returned_at": 3,
            "outcome": "ok",
            "reply": [None, 7],
        },
        {
            "client": "c",
            "keys": ["s"],
            "command": ["SMEMBERS", "s"],
            "invoked_at": 4,
            "returned_at": 5,
            "outcome": "ok",
            "reply": ["x", {"base64": "/w=="}],
        },
        {"client": "c", "keys": ["a"], "command": ["DEL", "a"], "invoked_at": 6, "outcome": "unknown"},
    ]
    assert read_history(path).operations == history


HEADER = '{"history": "tf-raft", "version": 1}'
LINE = '{"client": "c", "command": ["GET", "k"], "invoked_at": 1, "returned_at": 2, "outcome": "ok", "reply": "1"}'


def test_refused_operation_is_omitted_and_a_missing_reply_is_accepted() -> None:
    refused, without_reply = LINE.replace('"ok"', '"refused"'), LINE.replace(', "reply": "1"', "")
    lines = json_lines.operations_in(line.encode() for line in (HEADER, refused, without_reply))
    assert list(lines) == [Operation("c", ((b"GET", b"k"),), 1, 2)]


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ('{"trace": "tf-raft"}', "line 1 is not a valid line of a history"),
        (HEADER.replace("1", "2"), "it has version 2 of a newer tf-raft; this version reads version 1"),
        (f"{HEADER}\nnothing", "line 2 is not a valid line of a history"),
        (
            f"{HEADER}\n{LINE}\n{LINE.replace('2', '0')}",
            "line 3 .* a successful operation must return after 1.0, not at 0.0",
        ),
        (f"{HEADER}\n{LINE.replace('[', '[[').replace(']', ']]')}", "line 2 .* 1 commands need as many replies"),
        (
            f"{HEADER}\n{LINE.replace(chr(34) + 'k', '[' + chr(34) + 'k').replace(']', ']]')}",
            "a command must be",
        ),
        (f"{HEADER}\n{LINE.replace('ok', 'fine')}", "line 2"),
        ("{:type :invoke", "invalid EDN in line 1"),
        ("[1 2]", "expected an event such as"),
        ("{:type :invoke, :process 0, :f :dance, :value nil}", "unknown operations :dance"),
    ],
)
def test_invalid_history_is_refused_with_the_line(text: str, complaint: str, tmp_path: Path) -> None:
    path = tmp_path / "h"
    path.write_text(text)
    with pytest.raises(SettingError, match=complaint):
        read_history(path)


def test_edn_parser_supports_the_values_in_histories() -> None:
    text = r"""#jepsen.history.Op{:a 1, :b "x\"\n", c -2.5} ; a comment
        [nil true #{1 2N} #_ #_ left out () :key] 1e3M"""
    assert list(edn.values_in(text)) == [{":a": 1, ":b": 'x"\n', "c": -2.5}, [None, True, [1, 2], [], ":key"], 1000.0]


@given(st.text(alphabet='{}[]()#_:"\\ ab1.-;\n', max_size=30))
@example('#_"')
def test_any_text_is_parsed_as_edn_or_refused(text: str) -> None:
    with suppress(SettingError):
        list(edn.values_in(text))


def events(*lines: str) -> str:
    """Events from lines such as `0 :invoke :read nil`."""
    words = (line.split(maxsplit=3) for line in lines)
    return "\n".join(f"{{:process {who}, :type {what}, :f {f}, :value {value}}}" for who, what, f, value in words)


REGISTER = ["0 :invoke :write 1", "0 :ok :write 1", "0 :invoke :cas [1 2]", "0 :ok :cas [1 2]", "1 :invoke :read nil"]
SET = ["0 :invoke :add 1", "0 :ok :add 1", "1 :invoke :add 2", "1 :info :add 2", "2 :invoke :read nil"]
COUNTER = ["0 :invoke :read nil", "0 :ok :read 0", "0 :invoke :add 5", "0 :ok :add 5", "2 :invoke :read nil"]


@pytest.mark.parametrize(
    ("history", "last", "is_linearizable"),
    [
        (REGISTER, "1 :ok :read 2", True),
        (REGISTER, "1 :ok :read 1", False),
        (["0 :invoke :write 1", "0 :fail :write 1", "0 :invoke :read nil"], "0 :ok :read 1", False),
        (["0 :invoke :write 1", "0 :info :write :timeout", "0 :invoke :read nil"], "0 :ok :read 1", True),
        (["0 :invoke :write [a 1]", "0 :ok :write [a 1]", "0 :invoke :read [b nil]"], "0 :ok :read [b nil]", True),
        (["0 :invoke :write [a 1]", "0 :ok :write [a 1]", "0 :invoke :read [a nil]"], "0 :ok :read [a nil]", False),
        (SET, "2 :ok :read #{1 2}", True),
        (SET, "2 :ok :read #{1}", True),
        (SET, "2 :ok :read #{2}", False),
        (COUNTER, "2 :ok :read 5", True),
        (COUNTER, "2 :ok :read 4", False),
    ],
)
def test_jepsen_histories_are_judged(history: list[str], last: str, is_linearizable: bool) -> None:
    nemesis = ":nemesis :info :kill nil"
    assert judge(jepsen.recording_in(events(*history, nemesis, last)).operations).is_linearizable is is_linearizable


@pytest.mark.parametrize(("seen", "is_linearizable"), [("[1 2]", True), ("[2 1]", False), ("[1]", False)])
def test_elle_transactions_are_judged(seen: str, is_linearizable: bool) -> None:
    """The second transaction reads what the first has appended, and a list with unknown content."""
    text = f"""{{:type :invoke, :value [[:append x 1] [:append x 2]]}}
        {{:type :ok, :value [[:append x 1] [:append x 2]]}}
        {{:type :invoke, :value [[:r x nil] [:r y nil]]}} {{:type :ok, :value [[:r x {seen}] [:r y nil]]}}"""
    assert judge(jepsen.recording_in(text).operations).is_linearizable is is_linearizable


@pytest.mark.parametrize(("seen", "is_linearizable"), [("ab", True), ("b", False), ("", False)])
def test_append_histories_are_judged(seen: str, is_linearizable: bool) -> None:
    steps = [("get", "nil", ""), ("put", '"a"', "a"), ("append", '"b"', "b"), ("get", "nil", seen)]
    text = "".join(
        f'{{:process 0, :type :invoke, :f :{f}, :key "k", :value {value}}}'
        f'{{:process 0, :type :ok, :f :{f}, :key "k", :value "{lines}"}}'
        for f, value, lines in steps
    )
    assert judge(jepsen.recording_in(text).operations).is_linearizable is is_linearizable


@pytest.mark.parametrize(("compared", "is_linearizable"), [(":fail\t:cas\t[3 4]", True), (":fail\t:cas\t[1 4]", False)])
def test_logs_of_old_jepsen_versions_are_judged(compared: str, is_linearizable: bool) -> None:
    """There, :fail means that another value was found."""
    lines = [":invoke\t:write\t1", ":ok\t:write\t1", ":invoke\t:cas\t[3 4]", compared]
    log = "".join(f"INFO  jepsen.util - 0\t{line}\n" for line in ["noise", *lines])
    invocation = compared.replace(":fail", ":invoke")
    assert judge(jepsen.recording_in(log.replace(lines[2], invocation)).operations).is_linearizable is is_linearizable


def test_data_type_of_a_history_can_be_specified(tmp_path: Path) -> None:
    path = tmp_path / "h.edn"
    path.write_text(events("0 :invoke :add 5", "0 :ok :add 5"))
    assert read_history(path).operations[-1].commands == ((b"SADD", b"it", b"5"),)
    assert read_history(path, "counter").operations[-1].commands == ((b"INCRBY", b"it", b"5"),)
    assert read_history(path).operations[-1].replies == (NOT_RECORDED,)
