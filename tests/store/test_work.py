"""The work for a command does not depend on the number of keys."""

import sys
from collections.abc import Callable

import pytest

from tests.support.systems import TAKES_SECONDS
from tfraft.store import Store, codec
from tfraft.store.registry import COMMANDS

pytestmark = TAKES_SECONDS

KEYS = 100_000
MOST_CALLS = 5_000
"""The longest example, LCS, takes 3,140; a look at each of the 16,384 buckets would take more than 16,384."""
LINEAR = {"KEYS", "FLUSHALL", "FLUSHDB"}


def filled_store() -> Store:
    store = Store()
    store.advance(1000)
    for first in range(0, KEYS, 1000):
        pairs = [word for number in range(first, first + 1000) for word in (b"key:%d" % number, b"value")]
        store.apply(codec.encode([b"MSET", *pairs]))
    for number in range(0, KEYS, 10):
        store.apply(codec.encode([b"PEXPIREAT", b"key:%d" % number, b"%d" % (10_000 + number)]))
    return store


@pytest.fixture(scope="module")
def full() -> Store:
    return filled_store()


@pytest.fixture(scope="module")
def flushed() -> Store:
    store = filled_store()
    store.apply(codec.encode([b"FLUSHALL"]))
    return store


def calls_of(work: Callable[[], object]) -> int:
    """The number of function calls in `work`, and of values yielded by generators."""
    count = 0

    def note(frame, event, arg):
        nonlocal count
        count += event in ("call", "c_call")

    sys.setprofile(note)
    try:
        work()
    finally:
        sys.setprofile(None)
    return count


@pytest.mark.lua
@pytest.mark.parametrize("name", sorted({command.name for command in COMMANDS.values()} - LINEAR))
def test_the_work_of_a_command_is_bounded_with_many_keys(full: Store, name: str) -> None:
    example = codec.encode(COMMANDS[name.encode()].example.encode().split())
    assert calls_of(lambda: full.apply(example)) < MOST_CALLS


@pytest.mark.parametrize("command", ["DBSIZE", "RANDOMKEY", "TF.KEYSPACE", "SCAN 0"])
def test_the_work_of_a_command_is_bounded_after_many_keys_were_flushed(flushed: Store, command: str) -> None:
    assert calls_of(lambda: flushed.query(codec.encode(command.encode().split()))) < MOST_CALLS


@pytest.mark.parametrize("state", ["full", "flushed"])
def test_the_work_of_the_metrics_is_bounded(state: str, request: pytest.FixtureRequest) -> None:
    store = request.getfixturevalue(state)
    assert calls_of(store.samples) < MOST_CALLS
    assert calls_of(store.next_deadline_ms) < MOST_CALLS


def test_a_waiting_client_adds_no_work_for_the_consumer_groups_of_other_streams() -> None:
    store = Store()
    for number in range(50):
        store.apply(codec.encode([b"XGROUP", b"CREATE", b"events", b"%d" % number, b"0", b"MKSTREAM"]))
    for _ in range(100):
        store.apply(codec.encode(b"XADD events * field value".split()))
    store.apply(codec.encode(b"TF.WAIT BLPOP tasks 0 server-a1".split()))
    assert calls_of(lambda: store.apply(codec.encode(b"XADD events * field value".split()))) < 300
