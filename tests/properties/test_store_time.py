"""Property: deadlines, versions and snapshots behave like a simple model, for any sequence of commands."""

from hypothesis import given
from hypothesis import strategies as st

from tests.support.systems import takes_long
from tfraft.store import Store, codec, replies
from tfraft.store.envelope import CommandEnvelope
from tfraft.store.sessions import Sessions

KEYS = [b"a", b"b", b"c"]
KEY = st.sampled_from(KEYS)
MOMENT = st.integers(0, 40)

Step = tuple[int, list[bytes]]
"""A delay in milliseconds, and the next command."""

COMMAND = st.one_of(
    st.tuples(st.just(b"SET"), KEY, st.just(b"v")).map(list),
    st.tuples(st.just(b"PEXPIREAT"), KEY, MOMENT.map(lambda ms: b"%d" % ms)).map(list),
    st.tuples(st.sampled_from([b"PERSIST", b"DEL", b"GET"]), KEY).map(list),
    st.tuples(st.just(b"RENAME"), KEY, KEY).map(list),
    st.tuples(st.just(b"COPY"), KEY, KEY, st.just(b"REPLACE")).map(list),
    st.tuples(st.just(b"HSET"), KEY, st.sampled_from([b"f", b"g"]), st.sampled_from([b"1", b"2"])).map(list),
    st.tuples(st.just(b"HDEL"), KEY, st.sampled_from([b"f", b"g"])).map(list),
    st.sampled_from([[b"FLUSHALL"], [b"RANDOMKEY"]]),
)
STEPS = st.lists(st.tuples(st.integers(0, 8), COMMAND), max_size=40)


class Clocked:
    """A store with sessions, and the timestamp of its next entry."""

    def __init__(self) -> None:
        self.store = Store()
        self.sessions = Sessions(self.store)
        self.now_ms = 0

    def take(self, step: Step) -> bytes:
        passed_ms, command = step
        self.now_ms += passed_ms
        return self.sessions.apply(CommandEnvelope(self.now_ms, codec.encode(command)).encode()).response

    def ask(self, *words: bytes) -> replies.Reply:
        return replies.parse(self.store.query(codec.encode(list(words))))


def follow(model: dict[bytes, int | None], now_ms: int, command: list[bytes]) -> None:
    """Apply the command to `model`, which contains the deadline of each existing key."""
    for key in [key for key, deadline_ms in model.items() if deadline_ms is not None and deadline_ms <= now_ms]:
        del model[key]
    match command:
        case [b"SET", key, _]:
            model[key] = None
        case [b"PEXPIREAT", key, moment] if key in model:
            model[key] = int(moment)
            if int(moment) <= now_ms:
                del model[key]
        case [b"PERSIST", key] if key in model:
            model[key] = None
        case [b"DEL", key]:
            model.pop(key, None)
        case [b"RENAME", old, new] if old in model:
            model[new] = model.pop(old)
        case [b"COPY", old, new, _] if old in model:
            model[new] = model[old]
        case [b"FLUSHALL"]:
            model.clear()


@takes_long
@given(st.lists(st.tuples(st.integers(0, 8), COMMAND.filter(lambda command: command[0][0] != ord("H"))), max_size=40))
def test_every_key_exists_exactly_until_its_deadline(steps: list[Step]) -> None:
    clocked, model = Clocked(), dict[bytes, int | None]()
    for step in steps:
        clocked.take(step)
        follow(model, clocked.now_ms, step[1])
        assert clocked.ask(b"KEYS", b"*") == [*sorted(model)]
        deadlines = {key: clocked.ask(b"PEXPIRETIME", key) for key in model}
        assert deadlines == {key: -1 if deadline_ms is None else deadline_ms for key, deadline_ms in model.items()}
        coming = [deadline_ms for deadline_ms in model.values() if deadline_ms is not None]
        assert clocked.store.next_deadline_ms() == min(coming, default=None)


@takes_long
@given(STEPS, STEPS)
def test_a_server_restored_from_a_snapshot_returns_the_same_replies_as_the_others(
    before: list[Step], after: list[Step]
) -> None:
    """This includes deadlines, versions and random choices."""
    original, copy = Clocked(), Clocked()
    for step in before:
        original.take(step)
    copy.sessions.restore(original.sessions.snapshot())
    copy.now_ms = original.now_ms
    for step in after:
        assert copy.take(step) == original.take(step)
    assert copy.sessions.digest() == original.sessions.digest()
    assert b"".join(copy.sessions.snapshot()) == b"".join(original.sessions.snapshot())


@takes_long
@given(STEPS, STEPS)
def test_a_snapshot_in_progress_does_not_change_and_does_not_affect_the_store(
    before: list[Step], during: list[Step]
) -> None:
    """A server without a snapshot in progress must reach the same state."""
    busy, other, copy = Clocked(), Clocked(), Clocked()
    for step in before:
        busy.take(step)
        other.take(step)
    digest = busy.sessions.digest()
    pieces = busy.sessions.snapshot()
    first = next(pieces)
    for step in during:
        assert busy.take(step) == other.take(step)
    copy.sessions.restore([first, *pieces])
    assert copy.sessions.digest() == digest
    assert busy.sessions.digest() == other.sessions.digest()


@takes_long
@given(STEPS, STEPS.filter(bool), KEY)
def test_the_version_of_a_key_increases_with_every_change_of_its_value(
    before: list[Step], after: list[Step], key: bytes
) -> None:
    clocked = Clocked()
    for step in before:
        clocked.take(step)
    for step in after:
        reads = [(b"TYPE", key), (b"GET", key), (b"HGET", key, b"f"), (b"HGET", key, b"g"), (b"PEXPIRETIME", key)]
        seen, version = [clocked.ask(*read) for read in reads], clocked.ask(b"TF.VERSIONS", key)
        clocked.take(step)
        if [clocked.ask(*read) for read in reads] != seen:
            assert clocked.ask(b"TF.VERSIONS", key) != version


@given(STEPS, st.lists(COMMAND, max_size=8))
def test_a_transaction_has_the_same_result_as_its_single_commands(
    before: list[Step], commands: list[list[bytes]]
) -> None:
    together, apart = Clocked(), Clocked()
    for step in before:
        together.take(step)
        apart.take(step)
    together.take((0, [b"TF.EXEC", b"0", *map(codec.encode, commands)]))
    for command in commands:
        apart.take((0, command))
    assert together.sessions.digest() == apart.sessions.digest()
