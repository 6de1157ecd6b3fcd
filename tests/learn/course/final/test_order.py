"""The search of the final step agrees with the general linearizability checker."""

import random
import string
from math import inf

import pytest

from tfraft.learn.course.final.answers import wrong_answer
from tfraft.learn.course.final.client_call import ClientCall
from tfraft.learn.course.final.order import first_impossible
from tfraft.learn.course.final.symptoms import Milestone
from tfraft.testing.judge.history import Operation
from tfraft.testing.judge.linearizability import judge


def history(rng):
    """Overlapping requests to a single server, which sometimes loses a write or repeats it."""
    calls, value = [], ""
    for place, letter in enumerate(string.ascii_letters[: rng.randrange(2, 9)]):
        verb = rng.choice(("APPEND", "APPEND", "APPEND", "GET", "GET", "SET"))
        after = {"GET": value, "SET": letter, "APPEND": value + letter}[verb]
        result = {"GET": value or None, "SET": "OK", "APPEND": len(after)}[verb]
        value = rng.choice((after,) * 6 + (value, after + after[-1:]))
        sent_at = 100 * (place - rng.randrange(3)) - 20 + place
        answered_at = 100 * (place + rng.randrange(3)) + 20 + place if rng.random() < 0.7 else inf
        command = (verb, "x") if verb == "GET" else (verb, "x", letter)
        calls.append(ClientCall(place, f"c{place}", 1, command, [sent_at], answered_at, "s1", result))
    return sorted(calls, key=lambda call: call.sent_at)


def operation(call):
    reply = call.result.encode() if isinstance(call.result, str) else call.result
    words = tuple(word.encode() for word in call.command)
    return Operation(call.client, (words,), call.sent_at[0], call.answered_at, (reply,) if call.is_answered else ())


@pytest.mark.ci
def test_first_impossible_answer_is_that_of_the_general_checker():
    outcomes = set()
    for seed in range(1000):
        calls = history(random.Random(seed))
        expected, found = judge(list(map(operation, calls))).impossible, first_impossible(calls)
        assert (found and found.client) == (expected and expected.operation.client), seed
        outcomes.add(found is None)
    assert outcomes == {True, False}


def test_loss_is_found_among_many_writes_without_an_answer():
    calls = [
        ClientCall(at, f"c{at}", 1, ("APPEND", "x", letter), [at]) for at, letter in enumerate("abcdefghijklmnopqr")
    ]
    calls.append(ClientCall(18, "c18", 1, ("APPEND", "x", "z"), [20], 21, "s1", 9))
    calls.append(ClientCall(19, "c19", 1, ("GET", "x"), [22], 23, "s2", "rqponmlkji"))
    assert wrong_answer(calls).facts.endswith("Later, s2 answers GET x of c19 with 'rqponmlkji', without the z")


def overlapping_appends(*later):
    """Writes of a and b that overlap and have no answer, then these requests one after the other."""
    calls = [ClientCall(at, f"c{at}", 1, ("APPEND", "x", letter), [at]) for at, letter in enumerate("ab")]
    for at, (command, result) in enumerate(later, 2):
        calls.append(ClientCall(at, "c2", at, command, [10 * at], 10 * at + 1, f"s{at - 1}", result))
    return calls


def test_reads_with_different_orders_are_named_instead_of_the_last_two_answers():
    calls = overlapping_appends((("GET", "x"), "ab"), (("APPEND", "x", "c"), 3), (("GET", "x"), "bac"))
    assert wrong_answer(calls).facts == (
        "s1 answers GET x of c2 with 'ab'. Later, s3 answers GET x of c2 with 'bac'. "
        "The a cannot be both letter 1 and letter 2 of the value"
    )


def test_reads_with_different_orders_get_advice_about_the_log():
    calls = overlapping_appends((("GET", "x"), "ab"), (("GET", "x"), "ba"))
    assert wrong_answer(calls).advice.startswith("The writes were applied in different orders.")


def test_read_is_named_with_the_append_whose_length_it_contradicts():
    calls = overlapping_appends((("APPEND", "x", "c"), 1), (("APPEND", "x", "d"), 4), (("GET", "x"), "acbd"))
    assert wrong_answer(calls).facts.startswith("s1 answers APPEND x c of c2 with 1. Later, s3 answers GET x")


@pytest.mark.parametrize(
    ("sent_at", "length", "milestone"),
    [([1, 2], 3, Milestone.CLIENTS), ([1, 2], 4, Milestone.LOG), ([1], 3, Milestone.LOG), ([1, 9], 3, Milestone.LOG)],
)
def test_wrong_length_counts_against_sessions_only_if_earlier_copies_explain_it(sent_at, length, milestone):
    calls = [
        ClientCall(0, "c0", 1, ("APPEND", "x", "a"), sent_at, 3, "s1", 1),
        ClientCall(1, "c1", 1, ("APPEND", "x", "b"), [4], 5, "s1", length),
        ClientCall(2, "c2", 1, ("APPEND", "x", "c"), [6]),
    ]
    assert wrong_answer(calls).milestone is milestone
