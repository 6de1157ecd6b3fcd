"""One node whose event loop, disk and peers are controlled by the test."""

import asyncio
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from random import Random
from typing import Any, cast

from tfraft.core.base import Base, Snapshot
from tfraft.core.config import RaftConfig
from tfraft.core.configuration import Configuration
from tfraft.core.effects import Save, Saved
from tfraft.core.messages import AppendEntries, AppendEntriesReply, Message, RequestVote, RequestVoteReply
from tfraft.core.requests import Answer, NodeRequest
from tfraft.errors import TfRaftError
from tfraft.node.node import RaftNode
from tfraft.node.reporting.status import Event, EventKind
from tfraft.node.settings import NodeSettings
from tfraft.ports import OnRead, OnSaved, OnSnapshot, SnapshotStore, StateMachine
from tfraft.store.sessions import Sessions
from tfraft.store.store import Store

CONFIG = RaftConfig(election_timeout_s=1.0, heartbeat_interval_s=0.1, pre_vote=False, keep_entries=0)
"""Elections begin with RequestVote, and the log keeps no entries that a snapshot covers."""
NOW_S = 1700000000.0
"""The time of the wall clock, which stands still; but see `wall_clock_s`."""
VOTERS = Configuration.of({"a": "a:1", "b": "b:1", "c": "c:1"})


class Timer:
    """The handle that `call_at` returns."""

    def __init__(self, at: float, callback: Callable[[], None]) -> None:
        self._at = at
        self.callback = callback
        self.cancelled = False

    def when(self) -> float:
        return self._at

    def cancel(self) -> None:
        self.cancelled = True


class ManualLoop:
    """An event loop whose time only advances when the test says so."""

    def __init__(self) -> None:
        self.now = 100.0
        self.ready: list[Callable[[], None]] = []
        self.timers: list[Timer] = []

    def time(self) -> float:
        return self.now

    def call_soon(self, callback: Callable[..., None], *args: Any) -> None:
        self.ready.append(lambda: callback(*args))

    def call_at(self, at: float, callback: Callable[..., None], *args: object) -> Timer:
        timer = Timer(at, lambda: callback(*args))
        self.timers.append(timer)
        return timer

    def run(self) -> None:
        """Run all callbacks that are ready, and those that they schedule, without advancing the time."""
        while self.ready:
            self.turn()

    def turn(self) -> None:
        """Run the callbacks that are ready now, but not those that they schedule."""
        ready, self.ready = self.ready, []
        for callback in ready:
            callback()

    def advance(self, to: float) -> None:
        """Advance the time to `to`, and run each timer when it is due."""
        while waiting := [timer for timer in self.timers if timer.when() <= to and not timer.cancelled]:
            self.pause(max(self.now, min(timer.when() for timer in waiting)))
        self.now = to

    def pause(self, to: float) -> None:
        """Simulate a pause of the process until `to`; then run each expired timer once."""
        self.now = to
        due = [timer for timer in self.timers if timer.when() <= to and not timer.cancelled]
        self.timers = [timer for timer in self.timers if timer not in due and not timer.cancelled]
        for timer in due:
            timer.callback()
        self.run()


class ManualDisk:
    """A state manager that completes a save when the test says so."""

    def __init__(self) -> None:
        self.saves: list[tuple[Save, OnSaved]] = []
        self.trims: list[tuple[Base, OnSaved]] = []
        self.repairs = 0
        self.syncs = 0
        self.waits = 0
        self.closed = 0

    def load(self) -> Saved | None:
        return None

    def save(self, save: Save, on_saved: OnSaved) -> None:
        self.saves.append((save, on_saved))

    def wait(self) -> None:
        self.waits += 1

    def trim(self, base: Base, on_trimmed: OnSaved) -> None:
        self.trims.append((base, on_trimmed))

    def repaired(self) -> None:
        self.repairs += 1

    def close(self) -> None:
        self.closed += 1


class ManualWriter:
    """A snapshot that gets on when the test says so."""

    def __init__(self, store: ManualSnapshotStore, base: Base) -> None:
        self._store = store
        self.base = base
        self.pieces: list[bytes] = []
        self.aborted = False
        self.expected: Snapshot | None = None
        self._on_written: OnSaved | None = None
        self._on_finished: OnSnapshot | None = None

    def write(self, data: bytes, on_written: OnSaved) -> None:
        assert self._on_written is None, "another call is in progress"
        self.pieces.append(data)
        self._on_written = on_written

    def finish(self, expected: Snapshot | None, on_finished: OnSnapshot) -> None:
        assert self._on_written is None, "another call is in progress"
        self.expected = expected
        self._on_finished = on_finished

    def abort(self) -> None:
        self.aborted = True

    @property
    def is_finishing(self) -> bool:
        """Whether all pieces are written, and `finish` has been called."""
        return self._on_finished is not None

    def written(self, error: TfRaftError | None = None) -> None:
        """Complete the write in progress."""
        on_written, self._on_written = self._on_written, None
        assert on_written is not None, "nothing is being written"
        on_written(error)

    def finished(self, outcome: TfRaftError | None = None) -> Snapshot:
        """Complete `finish`: unless there is an error, this snapshot is now the latest."""
        on_finished, self._on_finished = self._on_finished, None
        assert on_finished is not None, "the snapshot is not at its end"
        data = b"".join(self.pieces)
        snapshot = self.expected or Snapshot(self.base, len(data), 7)
        if outcome is None:
            self._store.latest, self._store.data = snapshot, data
        on_finished(outcome or snapshot)
        return snapshot


class ManualSnapshotStore:
    """A snapshot store whose writers are controlled by the test."""

    def __init__(self, latest: Snapshot | None = None, data: bytes = b"") -> None:
        self.latest = latest
        self.data = data
        self.writers: list[ManualWriter] = []
        self.closed = 0

    def load(self) -> Snapshot | None:
        return self.latest

    def create(self, base: Base) -> ManualWriter:
        self.writers.append(ManualWriter(self, base))
        return self.writers[-1]

    def read(self, snapshot: Snapshot, offset: int, size_bytes: int, on_read: OnRead) -> None:
        on_read(self.data[offset : offset + size_bytes] if snapshot == self.latest else None)

    def pieces(self, snapshot: Snapshot) -> Iterator[bytes]:
        assert snapshot == self.latest
        yield self.data

    def close(self) -> None:
        self.closed += 1


class Wire:
    """A peer connection that records the sent messages."""

    def __init__(self, sent: list[tuple[str, Message]], server_id: str, address: str) -> None:
        self.sent = sent
        self.name = f"{server_id}@{address}"
        self.closed = False

    def send(self, message: Message) -> None:
        self.sent.append((self.name, message))

    async def request(self, request: NodeRequest, timeout_s: float) -> Answer:
        raise AssertionError("a node does not ask its peers")

    async def close(self) -> None:
        self.closed = True


@dataclass
class Lab:
    """Node `a` of three, and its environment."""

    configuration: Configuration = VOTERS
    machine: StateMachine = field(default_factory=Store)
    loop: ManualLoop = field(default_factory=ManualLoop)
    disk: ManualDisk = field(default_factory=ManualDisk)
    snapshots: SnapshotStore | None = None
    settings: NodeSettings = field(default_factory=NodeSettings)
    config: RaftConfig = CONFIG
    wall_clock_s: Callable[[Lab], float] = lambda _: NOW_S
    sent: list[tuple[str, Message]] = field(default_factory=list)
    wires: list[Wire] = field(default_factory=list)
    events: list[Event] = field(default_factory=list)
    answers: list[Answer] = field(default_factory=list)
    work_clock: Callable[[], float] | None = None
    """If it is set, commands are timed by the clock of the loop."""

    def __post_init__(self) -> None:
        self.node = RaftNode(
            "a",
            Saved(base=Base(configuration=self.configuration)),
            self.disk,
            self._connect,
            Sessions(self.machine),
            self.config,
            Random(1),
            cast(asyncio.AbstractEventLoop, self.loop),
            self.events.append,
            lambda: self.wall_clock_s(self),
            settings=self.settings,
            snapshots=self.snapshots,
            work_clock=self.work_clock,
        )
        self.node.start()
        self.loop.run()

    def _connect(self, server_id: str, address: str) -> Wire:
        self.wires.append(Wire(self.sent, server_id, address))
        return self.wires[-1]

    def receive(self, *messages: Message) -> None:
        """Deliver these messages, then run the turn."""
        for message in messages:
            self.node.receive(message)
        self.loop.run()

    def ask(self, request: NodeRequest) -> None:
        """Send a request, then run the turn; its answer is appended to `answers`."""
        self.node.request(request, self.answers.append)
        self.loop.run()

    def saved(self) -> None:
        """Complete the oldest save."""
        _, on_saved = self.disk.saves.pop(0)
        on_saved(None)
        self.loop.run()

    def commit(self, last_index: int, followers: str = "b", term: int = 1) -> None:
        """Complete the save in progress, and acknowledge it for these followers, so that a leader commits up to this
        index."""
        self.saved()
        self.receive(*(AppendEntriesReply(term, server_id, True, match_index=last_index) for server_id in followers))

    def take_sent(self) -> list[tuple[str, Message]]:
        """Return the messages sent since the last call."""
        sent, self.sent[:] = list(self.sent), []
        return sent

    def time_out(self) -> None:
        """Let the election timer expire."""
        self.loop.advance(self.node.raft.deadline)

    def lead(self) -> Lab:
        """Make the node the leader of term 1 with a committed no-op at index 1, and clear recorded messages and
        events."""
        self.time_out()
        self.saved()
        self.receive(RequestVoteReply(1, "b", True))
        self.saved()
        self.receive(AppendEntriesReply(1, "b", True, match_index=1))
        self.take_sent()
        self.events.clear()
        return self

    def take_events(self) -> list[tuple[EventKind, str]]:
        """Return kind and text of the events since the last call."""
        told = [(event.kind, event.text) for event in self.events]
        self.events.clear()
        return told


def heartbeat(term: int = 1, leader: str = "b", commit: int = 0) -> AppendEntries:
    """A leader's AppendEntries without entries, from the start of the log."""
    return AppendEntries(term, leader, 0, 0, leader_commit=commit)


def asks_vote(term: int, candidate: str = "b", last_index: int = 0, last_term: int = 0) -> RequestVote:
    """A candidate's RequestVote."""
    return RequestVote(term, candidate, last_index, last_term)
