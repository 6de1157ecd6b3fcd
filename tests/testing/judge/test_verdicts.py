"""Verdicts on short histories; `tests/properties/test_linearizability.py` tests random ones."""

from math import inf
from random import Random

import pytest

from tests.support.systems import takes_long
from tests.testing.judge.concurrent_histories import concurrent_history, concurrent_transactions
from tests.testing.judge.notation import operation, read, write
from tfraft.errors import SettingError
from tfraft.testing.judge.history import NOT_RECORDED, History, Operation
from tfraft.testing.judge.linearizability import judge


def is_linearizable(*operations: Operation) -> bool:
    verdict = judge(operations)
    assert not verdict.undecided
    return verdict.is_linearizable


def test_read_after_a_write_returns_its_value() -> None:
    assert is_linearizable(write("1", 0, 1), read("1", 2, 3))


def test_stale_read_is_reported_with_the_history_up_to_its_reply() -> None:
    first, second, stale, later = write("1", 0, 1), write("2", 2, 3), read("1", 4, 5), read("2", 6, 7)
    impossible = judge([stale, second, first, later]).impossible
    assert impossible is not None
    assert impossible.operation is stale
    assert impossible.history == [stale, second, first]


def test_first_impossible_reply_is_reported_even_if_a_later_one_proved_it() -> None:
    """The value is overwritten while the GET is in progress, but the contradiction exists only after its reply."""
    stale = read("1", 4, 9)
    history = [write("1", 0, 1), write("2", 2, 3), stale, write("3", 5, 6), write("4", 7, 8), write("5", 10, 11)]
    impossible = judge(history).impossible
    assert impossible is not None
    assert impossible.operation is stale


def test_write_with_an_impossible_reply_is_reported_and_not_a_read_of_its_value() -> None:
    """Until INCR and DEL have replies, they could explain all values that were read."""
    wrong = operation("INCR k", 0, 9, 7)
    impossible = judge([wrong, read("1", 1, 2), read("1", 3, 4), read("1", 5, 6)]).impossible
    assert impossible is not None
    assert impossible.operation is wrong
    wrong = operation("DEL k", 2, 9, 0)
    impossible = judge([write("1", 0, 1), wrong, read(None, 3, 4), read(None, 5, 6)]).impossible
    assert impossible is not None
    assert impossible.operation is wrong


def test_lost_write_is_detected_by_the_next_read() -> None:
    assert not is_linearizable(write("1", 0, 1), read(None, 2, 3))


def test_concurrent_writes_may_take_effect_in_either_order() -> None:
    for seen in ("1", "2"):
        assert is_linearizable(write("1", 0, 10), write("2", 0, 10), read(seen, 11, 12))


def test_sequential_reads_do_not_go_back_in_time() -> None:
    """If a write overlaps both reads, the second alone may return its value, but not the first alone."""
    slow = write("2", 0, 10)
    assert is_linearizable(write("1", -2, -1), slow, read("1", 1, 2), read("2", 3, 4))
    assert not is_linearizable(write("1", -2, -1), slow, read("2", 1, 2), read("1", 3, 4))


def test_write_with_unknown_outcome_takes_effect_at_most_once_at_any_later_time() -> None:
    lost = write("2", 0)
    assert is_linearizable(write("1", 0, 1), lost, read("1", 2, 3))
    assert is_linearizable(write("1", 0, 1), lost, read("1", 2, 3), read("2", 50, 51))
    gone = [write("1", 52, 53), read("1", 54, 55), read("2", 56, 57)]
    assert not is_linearizable(lost, read("2", 50, 51), *gone)


def test_successful_delete_requires_an_existing_value() -> None:
    assert not is_linearizable(operation("DEL k", 0, 1, 1))
    assert is_linearizable(write("1", 0), operation("DEL k", 2, 3, 1))
    assert not is_linearizable(write("1", 0), operation("DEL k", 2, 3, 1), operation("DEL k", 4, 5, 1))


def test_compare_and_set_requires_the_expected_value() -> None:
    assert is_linearizable(write("1", 0, 1), operation("CAS k 1 2", 2, 3, 1), read("2", 4, 5))
    assert not is_linearizable(write("1", 0, 1), operation("CAS k 3 2", 2, 3, 1))
    assert not is_linearizable(write("1", 0, 1), operation("CAS k 1 2", 2, 3, 0))


def test_counter_returns_no_value_twice() -> None:
    assert is_linearizable(operation("INCR k", 0, 9, 2), operation("INCR k", 0, 9, 1), read("2", 10, 11))
    assert not is_linearizable(operation("INCR k", 0, 9, 1), operation("INCR k", 0, 9, 1))


def test_all_reads_agree_on_the_order_of_appends() -> None:
    appends = [operation("APPEND k a", 0, 9, NOT_RECORDED), operation("APPEND k b", 0, 9, NOT_RECORDED)]
    assert is_linearizable(*appends, read("b", 1, 2), read("ba", 10, 11))
    assert not is_linearizable(*appends, read("a", 1, 2), read("ba", 10, 11))


def test_set_is_read_atomically() -> None:
    first, second = operation("SADD s a", 0, 9, 1), operation("SADD s b", 0, 9, 1)
    only_a, only_b = operation("SMEMBERS s", 1, 2, (b"a",)), operation("SMEMBERS s", 3, 4, (b"b",))
    assert is_linearizable(first, second, only_a)
    assert is_linearizable(first, second, only_b)
    assert not is_linearizable(first, second, only_a, only_b)
    assert not is_linearizable(first, second, operation("SMEMBERS s", 10, 11, (b"a", b"a", b"b")))


def test_hash_is_read_atomically() -> None:
    fields = [operation("HSET h x 1", 0, 1, 1), operation("HSET h y 1", 2, 3, 1)]
    assert is_linearizable(*fields, operation("HGETALL h", 4, 5, (b"y", b"1", b"x", b"1")))
    assert not is_linearizable(*fields, operation("HGETALL h", 4, 5, (b"y", b"1")))


def test_transaction_takes_effect_atomically() -> None:
    """The long fork anomaly: one transaction sees only the first write, another one only the second."""
    writes = [operation("SET a 1", 0, 9, b"OK"), operation("SET b 1", 0, 9, b"OK")]
    only_a, only_b = operation("GET a; GET b", 1, 2, b"1", None), operation("GET a; GET b", 1, 2, None, b"1")
    assert is_linearizable(*writes, only_a)
    assert is_linearizable(*writes, only_b)
    assert not is_linearizable(*writes, only_a, only_b)


def test_keys_are_judged_independently() -> None:
    assert is_linearizable(write("1", 0, 1), operation("GET other", 4, 5, None))


def test_many_writes_with_unknown_outcome_are_judged_in_few_steps() -> None:
    """With 200 writes that may or may not have happened there are 2^200 histories, of which the judge examines few."""
    lost = [write(f"{number}", 0) for number in range(200)]
    removals = [operation("DEL k", 2 * number + 1, 2 * number + 2, 1) for number in range(50)]
    assert judge([*lost, *removals], steps=2_000).is_linearizable


@pytest.mark.ci
def test_many_transactions_with_unknown_outcome_are_judged_in_few_steps() -> None:
    """Values that only such a write could explain are possible as long as the write may still take effect."""
    history = concurrent_transactions(Random(5), clients=5, operations=600)
    assert sum(not operation.has_returned for operation in history) > 50
    assert judge(history, steps=40 * len(history)).is_linearizable


@takes_long
def test_history_of_ten_busy_clients_takes_few_steps_per_operation() -> None:
    """100,000 operations on 100 keys take about 12 s on a processor of 2020 (CPython 3.11)."""
    history = [
        one for key in range(5) for one in concurrent_history(Random(key), b"%d" % key, clients=10, operations=500)
    ]
    assert judge(history, steps=10 * len(history)).is_linearizable


def test_judge_stops_at_the_step_limit_and_still_finds_errors_in_other_keys() -> None:
    hard = [operation(f"INCRBY k {2**number}", 0, 100, NOT_RECORDED) for number in range(30)]
    hard.append(operation("GET k", 0, 100, b"%d" % 2**30))
    assert judge(hard, steps=1_000).undecided == 1
    assert not judge(hard, steps=1_000).is_linearizable
    assert judge([*hard, operation("GET other", 0, 1, b"1")], steps=1_000).impossible is not None


@pytest.mark.parametrize(
    ("commands", "complaint"),
    [
        (["SORT k"], "'SORT k' cannot be checked: supported are GET, "),
        (["SET k 1 NX"], "'SET k 1 NX' cannot be checked"),
        (["SET k 1", "HGET k f"], "'k' is used as a string and as a hash or set, which cannot be checked"),
    ],
)
def test_unsupported_command_is_reported(commands: list[str], complaint: str) -> None:
    with pytest.raises(SettingError, match=complaint):
        judge([operation(command, 0) for command in commands])


@pytest.mark.parametrize("outcome", ["complete", "refused", "unknown"])
def test_history_keeps_operations_that_happened_or_may_have_happened(outcome: str) -> None:
    now = [1.0]
    history = History(lambda: now[0])
    number = history.invoke("c1", (b"SET", b"k", b"v"))
    now[0] = 2.0
    if outcome == "complete":
        history.complete(number, b"OK")
    elif outcome == "refused":
        history.discard(number)
    expected = {
        "complete": [Operation("c1", ((b"SET", b"k", b"v"),), 1.0, 2.0, (b"OK",))],
        "refused": [],
        "unknown": [Operation("c1", ((b"SET", b"k", b"v"),), 1.0, inf)],
    }
    assert history.operations == expected[outcome]
