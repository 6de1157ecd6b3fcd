"""Property: sessions behave like a simple model of §6.3, for any requests and restarts from snapshots."""

from collections.abc import Iterable, Iterator

from hypothesis import given, settings
from hypothesis import strategies as st

from tests.support.systems import takes_long
from tfraft.store.envelope import CommandEnvelope, Registration
from tfraft.store.session import OutcomeKind
from tfraft.store.sessions import Sessions
from tfraft.support.record import record

# Few clients and numbers, so that requests affect each other. Most times are early, so that some sessions remain.
TIMES = st.integers(0, 5) | st.integers(0, 60)
CLIENTS = st.integers(0, 4)
NUMBERS = st.integers(0, 3)
COMMAND = st.binary(min_size=1, max_size=1)


@record
class Restart:
    """The server restarts from a snapshot."""


STEP = st.one_of(
    st.builds(CommandEnvelope, TIMES, COMMAND, CLIENTS, NUMBERS),
    st.builds(CommandEnvelope, TIMES, COMMAND, CLIENTS, NUMBERS, NUMBERS),
    st.builds(Registration, TIMES, st.integers(0, 30), st.integers(0, 4)),
    st.just(Restart()),
)

# The first sessions exist from the start, so that requests can use them.
HISTORY = st.lists(STEP, max_size=40).map(lambda steps: [Registration(0, 30, 4)] * 4 + steps)


@record
class Known:
    """A session of the model."""

    client_id: int
    timeout_ms: int
    last_used_ms: int
    lowest: int
    responses: dict[int, bytes]


class Model:
    """The simplest implementation of §6.3: a list of sessions, least recently used first, and the executed commands."""

    def __init__(self) -> None:
        self.time_ms = 0
        self.known: list[Known] = []
        self.executed: list[bytes] = []

    def advance(self, time_ms: int) -> None:
        self.time_ms = max(self.time_ms, time_ms)

    def find(self, client_id: int) -> Known | None:
        """Remove a session from the list, and return it."""
        for place, known in enumerate(self.known):
            if known.client_id == client_id:
                del self.known[place]
                return known if self.time_ms - known.last_used_ms <= known.timeout_ms else None
        return None

    def register(self, index: int, request: Registration) -> None:
        self.advance(request.time_ms)
        while self.known and self.time_ms - self.known[0].last_used_ms > self.known[0].timeout_ms:
            del self.known[0]
        self.known.append(Known(index, request.timeout_ms, self.time_ms, 0, {}))
        self.known = self.known[-max(request.max_sessions, 1) :]

    def execute(self, command: bytes) -> bytes:
        self.executed.append(command)
        return b"%d" % len(self.executed)

    def apply(self, request: CommandEnvelope) -> tuple[OutcomeKind, bytes]:
        self.advance(request.time_ms)
        if not request.client_id:
            return OutcomeKind.DONE, self.execute(request.command)
        known = self.find(request.client_id)
        if known is None:
            return OutcomeKind.EXPIRED, b""
        lowest = max(known.lowest, request.lowest_unanswered)
        responses = known.responses
        self.known.append(Known(known.client_id, known.timeout_ms, self.time_ms, lowest, responses))
        if request.sequence_num < lowest:
            return OutcomeKind.REFUSED, b""
        if request.sequence_num not in responses:
            responses[request.sequence_num] = self.execute(request.command)
        return OutcomeKind.DONE, responses[request.sequence_num]


class Machine:
    """A state machine that records its commands."""

    def __init__(self) -> None:
        self.executed: list[bytes] = []

    def apply(self, command: bytes) -> bytes:
        self.executed.append(command)
        return b"%d" % len(self.executed)

    def query(self, query: bytes) -> bytes:
        return query

    def snapshot(self) -> Iterator[bytes]:
        executed = b"".join(self.executed)
        yield executed[:3]
        yield executed[3:]

    def restore(self, pieces: Iterable[bytes]) -> None:
        self.executed = [bytes([byte]) for byte in b"".join(pieces)]


@takes_long
@settings(max_examples=300)
@given(HISTORY)
def test_every_outcome_is_that_of_the_model_across_restarts(
    history: list[Registration | CommandEnvelope | Restart],
) -> None:
    machine, model = Machine(), Model()
    sessions = Sessions(machine)
    for index, request in enumerate(history, start=1):
        match request:
            case Registration():
                outcome = sessions.register(index, request.encode())
                assert (outcome.kind, outcome.response) == (OutcomeKind.DONE, b"%d" % index)
                model.register(index, request)
            case CommandEnvelope():
                outcome = sessions.apply(request.encode())
                assert (outcome.kind, outcome.response) == model.apply(request)
            case Restart():
                machine, pieces = Machine(), list(sessions.snapshot())
                sessions = Sessions(machine)
                sessions.restore(pieces)
        assert sessions.time_ms == model.time_ms
        assert machine.executed == model.executed


def run(sessions: Sessions, index: int, request: Registration | CommandEnvelope | Restart) -> None:
    if isinstance(request, Registration):
        sessions.register(index, request.encode())
    elif isinstance(request, CommandEnvelope):
        sessions.apply(request.encode())


@given(HISTORY, st.lists(STEP, max_size=30), st.lists(st.integers(0, 5), max_size=5))
def test_requests_between_the_pieces_of_a_snapshot_do_not_change_it(
    before: list[Registration | CommandEnvelope | Restart],
    after: list[Registration | CommandEnvelope | Restart],
    turns: list[int],
) -> None:
    """The snapshot does not affect the sessions either."""
    sessions, undisturbed = Sessions(Machine()), Sessions(Machine())
    for index, request in enumerate(before, start=1):
        run(sessions, index, request)
        run(undisturbed, index, request)
    expected = b"".join(sessions.snapshot())
    pieces, seen, waiting = sessions.snapshot(), [], list(enumerate(after, start=len(before) + 1))
    for count in [*turns, len(after)]:
        seen.append(next(pieces, b""))
        for index, request in waiting[:count]:
            run(sessions, index, request)
            run(undisturbed, index, request)
        del waiting[:count]
    assert b"".join([*seen, *pieces]) == expected
    assert sessions.digest() == undisturbed.digest()


@given(st.lists(st.binary(max_size=60), max_size=10), HISTORY)
def test_every_command_has_an_outcome_even_if_its_bytes_are_invalid(
    noise: list[bytes], history: list[Registration | CommandEnvelope]
) -> None:
    """Applying an entry never raises, and has the same result on every server."""
    sessions, other = Sessions(Machine()), Sessions(Machine())
    for index, request in enumerate(history, start=1):
        run(sessions, index, request)
        run(other, index, request)
    for index, data in enumerate(noise, start=100):
        assert sessions.apply(data) == other.apply(data)
        assert sessions.register(index, data) == other.register(index, data)
    assert sessions.digest() == other.digest()
