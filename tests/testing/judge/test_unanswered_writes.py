"""A write without a response that is the only write to its register."""

from random import Random

import pytest

from tests.testing.judge.notation import operation
from tests.testing.judge.reference_model import execute, is_linearizable, without_reply
from tfraft.testing.judge.linearizability import judge

WRITES = ["SADD s 1", "SADD s 2", "SREM s 3", "APPEND k x", "INCR n"]
READS = ["SMEMBERS s", "SISMEMBER s 1", "GET k; SMEMBERS s", "STRLEN k", "GET n; EXISTS k"]


def random_history(rng):
    """Each read sees a random selection of the writes, so many of these histories are wrong."""
    writes = [operation(text, rng.randrange(4)) for text in rng.sample(WRITES, 3)]
    reads = []
    for text in rng.choices(READS, k=3):
        start = rng.randrange(8)
        read = operation(text, start, start + rng.randrange(3))
        state = {}
        for write in rng.sample(writes, rng.randrange(4)):
            execute(state, write.commands[0])
        read.replies = tuple(execute(state, words) for words in read.commands)
        reads.append(read)
    return writes + reads


@pytest.fixture(scope="module")
def histories():
    return [random_history(Random(seed)) for seed in range(150)]


def test_verdict_agrees_with_the_definition(histories):
    assert [one for one in histories if judge(one).is_linearizable != is_linearizable(one)] == []


def test_reported_reply_is_the_first_impossible_one(histories):
    for impossible in filter(None, (judge(one).impossible for one in histories)):
        before = [without_reply(one) if one is impossible.operation else one for one in impossible.history]
        assert (is_linearizable(before), is_linearizable(impossible.history)) == (True, False)


@pytest.mark.parametrize("is_lost", [False, True])
def test_each_timed_out_add_takes_few_steps(is_lost):
    adds = [operation(f"SADD s {number}", number) for number in range(40)]
    confirmed = operation("SADD s last", 40, 41, 1)
    members = [b"%d" % number for number in range(0, 40, 2)] + ([] if is_lost else [b"last"])
    verdict = judge([*adds, confirmed, operation("SMEMBERS s", 42, 43, tuple(members))], steps=100)
    assert (verdict.undecided, verdict.impossible is not None) == (0, is_lost)
