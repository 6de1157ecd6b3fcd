"""The history of a counter is decided quickly, also with unknown outcomes."""

from tfraft.testing.judge.history import Operation
from tfraft.testing.judge.linearizability import judge

INCR = ((b"INCR", b"n"),)


def test_unanswered_increments_do_not_multiply_the_orders_of_concurrent_ones():
    """Seed 9100870 of the simulator had such a history."""
    unanswered = [Operation(f"lost {number}", INCR, 0.0) for number in range(8)]
    answered = [Operation(f"client {number}", INCR, 1.0, 100.0 - number, (number,)) for number in range(1, 31)]
    assert judge(unanswered + answered, steps=5_000).is_linearizable
