"""Keys that expire in Redis expire in our store when log time reaches the same deadline, and not earlier."""

from __future__ import annotations

import time

import pytest

from tests.whole.differential.pair import Pair
from tests.whole.differential.real_redis import Command, Connection

WAIT_LIMIT_S = 60.0
SETTERS: list[list[Command]] = [
    [[b"SET", b"s", b"v", b"PX", b"20"]],
    [[b"PSETEX", b"s", b"20", b"v"]],
    [[b"SET", b"s", b"v"], [b"PEXPIRE", b"s", b"20"]],
    [[b"SET", b"s", b"v"], [b"GETEX", b"s", b"PX", b"20"]],
    [[b"HSET", b"s", b"f", b"v"], [b"PEXPIRE", b"s", b"20"]],
    [[b"SADD", b"s", b"a"], [b"PEXPIRE", b"s", b"20"]],
]


@pytest.mark.parametrize("setters", SETTERS)
def test_a_key_expires_at_the_same_deadline_as_in_redis(redis: Connection, setters: list[Command]) -> None:
    """The test waits for the clock of Redis, and then advances log time, so the result does not depend on the
    duration."""
    pair = Pair(redis)
    pair.run([b"SET", b"stays", b"v"])
    # In Redis the key may expire before the second command, so the replies to these commands are not compared.
    redis.call_all(setters)
    for command in setters:
        pair.ours.run(command)
    deadline_ms = int(pair.ours.run([b"PEXPIRETIME", b"s"]).text)
    assert deadline_ms == pair.start_ms + 20

    limit_s = time.monotonic() + WAIT_LIMIT_S
    while redis.call([b"EXISTS", b"s"]).number:
        assert time.monotonic() < limit_s, "Redis has not removed an expired key"
    pair.ours.advance(deadline_ms - 1)
    assert pair.ours.run([b"EXISTS", b"s"]).number == 1
    pair.ours.advance(deadline_ms)
    pair.run([b"DBSIZE"])
    pair.run([b"TTL", b"s"])
    pair.compare_states()
