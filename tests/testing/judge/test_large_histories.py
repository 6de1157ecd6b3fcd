"""Histories with large sets, and files that are too strange to be judged."""

import re

import pytest

from tests.testing.judge.notation import operation
from tfraft.errors import SettingError
from tfraft.testing.judge import jepsen
from tfraft.testing.judge.explanation import explain
from tfraft.testing.judge.groups import groups_of
from tfraft.testing.judge.history_files import read_history
from tfraft.testing.judge.linearizability import judge
from tfraft.testing.judge.timeline import page_of
from tfraft.testing.judge.transitions import PAGE, empty_state

SIZE = 2 * PAGE + 3
DEEP = "[" * 200_000 + "]" * 200_000  # Python 3.14 can convert 50,000 levels.


def adds_and_read(members):
    calls = [(":add", number) for number in range(SIZE)]
    calls.append((":read", "#{" + " ".join(map(str, members)) + "}"))
    events = [f"{{:type {kind} :process 0 :f {f} :value {value}}}" for f, value in calls for kind in (":invoke", ":ok")]
    return jepsen.recording_in("\n".join(events)).operations


def test_complete_set_of_several_pages_is_linearizable():
    assert judge(adds_and_read(range(SIZE))).is_linearizable


def test_write_copies_only_the_page_of_its_register():
    (group,) = groups_of(adds_and_read(range(SIZE)))
    before = empty_state(group.registers)
    after = group.transitions[PAGE].after(before)
    assert [old is new for old, new in zip(before, after, strict=True)] == [True, False, True]


@pytest.mark.parametrize("lost", [0, PAGE, SIZE - 1])
def test_short_verdict_names_the_lost_member(lost):
    history = adds_and_read(number for number in range(SIZE) if number != lost)
    explanation = explain(judge(history).impossible)
    assert explanation.counterexample == [history[lost], history[-1]]
    assert explanation.sentence.endswith(f'the member "{lost}" is missing')
    assert len(explanation.sentence) < 300


def test_verdict_names_a_member_that_was_never_added():
    explanation = explain(judge(adds_and_read(range(SIZE + 1))).impossible)
    assert explanation.sentence.endswith(f'the member "{SIZE}" is wrong')


def test_verdict_counts_the_lost_members():
    explanation = explain(judge(adds_and_read(range(SIZE - 7))).impossible)
    assert explanation.sentence.endswith("(missing or wrong in all: 7)")


def test_reply_is_shown_whole_if_no_single_member_explains_it():
    members = [b"%d" % number for number in range(30)]
    history = [operation(f"SADD s {number}", number, number + 0.5, 1) for number in range(30)]
    history += [operation(f"SADD s {name}", 30, 40, 1) for name in ("left", "right")]
    history += [operation("SMEMBERS s", 31, 32, (*members, name)) for name in (b"left", b"right")]
    explanation = explain(judge(history).impossible)
    page = page_of("history", explanation, history)
    assert (" more)" in explanation.sentence, " more)" in page) == (False, False)


def test_completion_before_its_invocation_is_refused():
    text = "{:type :invoke :process 3 :f :write :value 1 :time 9} {:type :ok :process 3 :f :write :value 1 :time 5}"
    with pytest.raises(SettingError, match=r"^the :ok of :process 3 at :time 5 precedes its :invoke$"):
        jepsen.recording_in(text)


@pytest.mark.parametrize(
    "text",
    [
        pytest.param("\n{:type :invoke :process 0 :f :write :value DEEP}", id="edn"),
        pytest.param("\nINFO jepsen.util - 0 :invoke :write DEEP", id="log", marks=pytest.mark.ci),
        pytest.param('{"history": "tf-raft", "version": 1}\n{"other": DEEP}', id="json"),
    ],
)
def test_error_for_deep_nesting_names_the_line(tmp_path, text):
    path = tmp_path / "history"
    path.write_text(text.replace("DEEP", DEEP), encoding="utf-8")
    with pytest.raises(SettingError, match="line 2"):
        read_history(path)


@pytest.mark.parametrize(("process", "depth", "count"), [("0", 300, 1), (":nemesis", 2_000, 0)])
def test_deep_value_is_accepted_if_it_is_ignored_or_python_can_convert_it(process, depth, count):
    value = "[" * depth + "]" * depth
    assert (
        len(jepsen.recording_in(f"{{:type :invoke :process {process} :f :write :value {value}}}").operations) == count
    )


def hash_with_a_wrong_last_field(size):
    history = [operation(f"HSET h f{number} v{number}", number, number + 0.5, 1) for number in range(size)]
    words = [word.encode() for number in range(size) for word in (f"f{number}", f"v{number}")]
    return [*history, operation("HGETALL h", size, size + 1, (*words[:-1], b"stale"))]


@pytest.mark.parametrize("size", [13, 100])
def test_brief_reply_keeps_the_wrong_value_in_the_sentence_and_the_drawing(size):
    history = hash_with_a_wrong_last_field(size)
    explanation = explain(judge(history).impossible)
    bars = re.findall(r"<text [^>]*>HGETALL[^<]*", page_of("history", explanation, history))
    assert f'"f{size - 1}" "stale"' in explanation.sentence
    assert ["stale" in bar for bar in bars] == [True, True]


def test_transaction_that_uses_the_wrong_member_twice_is_listed_once():
    *writes, read = hash_with_a_wrong_last_field(13)
    writes[-1] = operation("HSET h f12 1; HINCRBY h f12 1", 12, 12.5, 1, 2)
    explanation = explain(judge([*writes, read]).impossible)
    assert explanation.counterexample == [writes[-1], read]
