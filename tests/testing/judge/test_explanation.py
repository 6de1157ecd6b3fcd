"""The explanation of an impossible history: only the operations that contradict each other."""

from random import Random

from hypothesis import given, settings
from hypothesis import strategies as st

from tests.testing.judge.concurrent_histories import concurrent_history
from tests.testing.judge.notation import operation, read, write
from tests.testing.judge.reference_model import State, execute, has_replies, without_reply
from tfraft.testing.judge.explanation import Explanation, explain, linearize
from tfraft.testing.judge.history import Operation
from tfraft.testing.judge.linearizability import judge


def explanation_of(history: list[Operation]) -> Explanation:
    impossible = judge(history).impossible
    assert impossible is not None
    return explain(impossible)


def test_stale_read_is_explained_by_two_writes_and_the_read() -> None:
    first, second, stale = write("1", 0, 1), write("2", 2, 3), read("1", 4, 5)
    others = [operation("GET k", 1.5, 1.8, b"1"), write("0", -2, -1), read("2", 6, 7), write("3", 8, 9)]
    explanation = explanation_of([first, second, stale, *others])
    assert explanation.counterexample == [first, second, stale]
    assert explanation.linearization == [(0, first), (2, second)]
    assert explanation.sentence == (
        'no order of the operations explains the reply "1" to GET k, requested by c from 4.000 to 5.000 s; '
        'possible replies: "2"'
    )


def test_reads_that_go_back_in_time_are_both_in_the_explanation() -> None:
    old, slow = write("1", -2, -1), write("2", 0, 10)
    new, stale = read("2", 1, 2), read("1", 3, 4)
    explanation = explanation_of([old, slow, new, stale, read("1", -0.5, -0.4)])
    assert explanation.counterexample == [old, without_reply(slow), new, stale]


def test_read_of_a_value_that_was_never_written_is_its_own_explanation() -> None:
    history = [write("1", 0, 1), write("2", 2, 3), read("9", 4, 5)]
    assert explanation_of(history).counterexample == [history[-1]]


def test_duplicate_counter_value_is_explained_by_all_increments() -> None:
    history = [operation("INCR k", 0, 1, 1), operation("INCR k", 2, 3, 2), operation("INCR k", 4, 5, 2)]
    explanation = explanation_of([*history, operation("GET k", 2, 3, b"2")])
    assert explanation.counterexample == history
    assert explanation.alternatives == [3]


def test_explanation_of_a_long_history_has_few_operations() -> None:
    history = concurrent_history(Random(1), b"k", clients=5, operations=400)
    reads = [one for one in history if one.commands[0][0] == b"GET" and one.replies[0]]
    reads[-10].replies = reads[10].replies
    explanation = explanation_of(history)
    assert explanation.operation is reads[-10]
    assert len(explanation.counterexample) <= 5
    assert judge(explanation.counterexample).impossible is not None


@settings(max_examples=30)
@given(st.integers(0, 10**6), st.integers(1, 6), st.integers(0, 60))
def test_drawn_moments_are_a_valid_sequential_order(seed: int, clients: int, many: int) -> None:
    rng = Random(seed)
    history = [
        without_reply(one) if rng.random() < 0.1 else one for one in concurrent_history(rng, b"k", clients, many)
    ]
    linearization = linearize(history)
    assert [at for at, _ in linearization] == sorted(at for at, _ in linearization)
    assert all(one.invoked_at <= at <= one.returned_at for at, one in linearization)
    explained = [id(one) for _, one in linearization]
    assert len(explained) == len({*explained})
    assert {id(one) for one in history if one.has_returned} <= {*explained}
    state: State = {}
    assert all(has_replies(one, tuple(execute(state, words) for words in one.commands)) for _, one in linearization)


def test_no_other_reply_is_offered_for_a_transaction_or_a_whole_set() -> None:
    wrong_reads = [operation("GET k; SMEMBERS s", 0, 1, b"1", ()), operation("SMEMBERS s", 0, 1, (b"1",))]
    assert [explanation_of([one]).alternatives for one in wrong_reads] == [[], []]
