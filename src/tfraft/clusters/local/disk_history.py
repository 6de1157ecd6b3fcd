"""Records what the disks of a cluster contained at any recent moment (§3.8).

A fork is a copy of the cluster that starts from such a moment (see `fork.py`). A history ignores compaction, so
it needs a snapshot only for the entries that an earlier run of the cluster has removed.
"""

import time
from collections import deque
from collections.abc import Iterable, Mapping
from math import inf
from typing import Final

from tfraft.adapters.state.replay import Replay
from tfraft.adapters.state.state_manager_wrapper import StateManagerWrapper
from tfraft.core.base import Snapshot
from tfraft.core.configuration import ServerId
from tfraft.core.effects import Save, Saved
from tfraft.core.raft import log_reaches
from tfraft.core.state import configurations_in
from tfraft.errors import SettingError, TfRaftError
from tfraft.ports import OnSaved, SnapshotStore, StateManager
from tfraft.support.record import record
from tfraft.trace.step import Network

MAX_CHANGES: Final = 1_000


class Timeline[T]:
    """A value with the history of its latest changes."""

    def __init__(self, first: T) -> None:
        self._changes: deque[tuple[float, T]] = deque([(float("-inf"), first)], maxlen=MAX_CHANGES)

    def change(self, value: T) -> None:
        """Set the current value."""
        self._changes.append((time.time(), value))

    def at(self, moment_s: float) -> T:
        """The value at a time in seconds since 1970. For a time before the kept history, the oldest known value."""
        for at_s, value in reversed(self._changes):
            if at_s <= moment_s:
                return value
        _, oldest = self._changes[0]
        return oldest


MAX_SAVES: Final = 2_000
"""When a history has more saves than this, the older half is merged into one save."""
MAX_ENTRIES: Final = 100_000
MAX_BYTES: Final = 64 * 1024 * 1024
"""A history that has saved more entries or bytes than this is dropped. The node compacts a log of this size, so only
the history would keep it in memory."""


@record
class SnapshotCopy:
    """A snapshot with its data."""

    snapshot: Snapshot
    data: bytes


class DiskHistory:
    """The history of one disk, as a sequence of saves, and the times when its server was running."""

    def __init__(self) -> None:
        self.runs = Timeline(first=False)
        """Whether the server was running, at each time."""
        self.first_snapshot: SnapshotCopy | None = None
        self._oldest_s = -inf
        """The earliest time for which the contents are known; infinite after the history has been dropped."""
        self._oldest = Save(0, None)
        """The contents at that time."""
        self._saves: deque[tuple[float, Save]] = deque()
        self._entries = 0
        self._bytes = 0

    def started(self, saved: Saved) -> None:
        """Record a start of the server, with the state found on its disk."""
        recorded = self.at(time.time())
        if recorded is not None:
            complete = with_complete_log(saved, [recorded]) or saved
            if complete != recorded:
                self.saved(save_of(complete))
        self.runs.change(value=True)

    def keep_snapshot(self, snapshot: Snapshot | None, store: SnapshotStore) -> None:
        """Copy the snapshot with which the server has started, if it is the first, before a later one replaces it."""
        is_wanted = self.first_snapshot is None and self._oldest_s != inf
        if is_wanted and snapshot is not None and snapshot.size_bytes <= MAX_BYTES:
            self.first_snapshot = SnapshotCopy(snapshot, b"".join(store.pieces(snapshot)))

    def saved(self, save: Save) -> None:
        """Record a completed save."""
        if self._oldest_s == inf:
            return
        self._saves.append((time.time(), save))
        if save.base is not None:  # It replaces the whole log.
            self._entries = 0
            self._bytes = 0
        self._entries += len(save.entries)
        self._bytes += sum(map(len, save.entries.data))
        if self._entries > MAX_ENTRIES or self._bytes > MAX_BYTES:
            self._oldest_s = inf
            self._oldest = Save(0, None)
            self._saves.clear()
            self.first_snapshot = None
        elif len(self._saves) > MAX_SAVES:
            middle_s, _ = self._saves[MAX_SAVES // 2]
            self._forget_until(middle_s)

    def at(self, moment_s: float) -> Saved | None:
        """The contents at a time in seconds since 1970; None if that is too long ago or the history was too large."""
        return self._replayed(moment_s) if self._oldest_s <= moment_s else None

    def _forget_until(self, moment_s: float) -> None:
        self._oldest = save_of(self._replayed(moment_s))
        self._oldest_s = moment_s
        while self._saves and self._saves[0][0] <= moment_s:
            self._saves.popleft()

    def _replayed(self, until_s: float) -> Saved:
        replay = Replay()
        replay.apply(self._oldest)
        for at_s, save in self._saves:
            if at_s <= until_s:
                replay.apply(save)
        return replay.saved()


class RecordingStateManager(StateManagerWrapper):
    """A state manager that records the contents of its disk in `history`, which is one of `histories`.

    `trim` trims the disk, but not the history, which therefore needs no snapshot."""

    def __init__(self, state: StateManager, history: DiskHistory, histories: Iterable[DiskHistory]) -> None:
        super().__init__(state)
        self._history = history
        self._histories = histories

    def load(self) -> Saved | None:
        saved = self._state.load()
        self._history.started(saved or Saved())
        return saved

    def save(self, save: Save, on_saved: OnSaved) -> None:
        def on_done(error: TfRaftError | None) -> None:
            if error is None:
                self._history.saved(self._completed(save))
            on_saved(error)

        self._state.save(save, on_done)

    def _completed(self, save: Save) -> Save:
        """If `save` installs the leader's snapshot, add the entries that it replaces, while other logs have them."""
        if save.base is None or not save.base.index:
            return save
        saved = Saved(save.current_term, save.voted_for, save.base, save.entries)
        others = [history.at(time.time()) or Saved() for history in self._histories]
        return save_of(with_complete_log(saved, others) or saved)

    def close(self) -> None:
        self._history.runs.change(value=False)
        self._state.close()


def save_of(saved: Saved) -> Save:
    """A save that produces this state on any disk."""
    first = saved.base.index + 1 if saved.entries else 0
    return Save(saved.current_term, saved.voted_for, first, saved.entries, saved.base)


def with_complete_log(saved: Saved, others: Iterable[Saved]) -> Saved | None:
    """The state `saved`, with the entries that compaction has removed copied back from a log in `others`.

    Returns None if no other log has any of them. Copying is safe because two logs that agree on the term of an entry
    are equal up to that entry (§3.5)."""
    base = saved.base
    if not base.index:
        return saved
    for other in sorted(others, key=lambda other: other.base.index):
        if other.base.index < base.index and log_reaches(other, base):
            beginning = other.entries.first(base.index - other.base.index)
            replay = Replay(other.base)
            replay.apply(Save(saved.current_term, saved.voted_for, other.base.index + 1, beginning))
            replay.apply(Save(saved.current_term, saved.voted_for, base.index + 1, saved.entries))
            return replay.saved()
    return None


@record
class ClusterMoment:
    """The state of a cluster at a time in seconds since 1970: the disk of each server, the running servers, the
    network faults, and a snapshot for each log that is not complete."""

    at_s: float
    disks: Mapping[ServerId, Saved]
    running: frozenset[ServerId]
    network: Network
    snapshots: Mapping[ServerId, SnapshotCopy]


def cluster_moment(histories: Mapping[ServerId, DiskHistory], network: Network, at_s: float) -> ClusterMoment:
    """The cluster at that time: its members and running servers. Raises SettingError if it is not known."""
    saved_states: dict[ServerId, Saved] = {}
    for server_id, history in histories.items():
        saved = history.at(at_s)
        if saved is None:
            raise SettingError(
                f"the disk contents of {server_id} at that time are no longer known: it was too long ago, or "
                "too much was written"
            )
        saved_states[server_id] = saved
    running = frozenset(server_id for server_id, history in histories.items() if history.runs.at(at_s))
    present = running | latest_members(saved_states)
    if not present:
        raise SettingError("there was no cluster yet at that time")
    disks = {
        server_id: with_complete_log(saved, saved_states.values()) or saved
        for server_id, saved in saved_states.items()
        if server_id in present
    }
    copies = [history.first_snapshot for history in histories.values() if history.first_snapshot is not None]
    snapshots = {
        server_id: _snapshot_for(server_id, saved, copies) for server_id, saved in disks.items() if saved.base.index
    }
    return ClusterMoment(at_s, disks, running, network, snapshots)


def _snapshot_for(server_id: ServerId, saved: Saved, copies: Iterable[SnapshotCopy]) -> SnapshotCopy:
    """A snapshot that the log of `saved` continues. Raises SettingError if there is none."""
    for copy in copies:
        base = copy.snapshot.base
        if base.index >= saved.base.index and log_reaches(saved, base):
            return copy
    raise SettingError(f"the log of {server_id} starts after a snapshot, and earlier entries are no longer available")


def latest_members(saved_states: Mapping[ServerId, Saved]) -> frozenset[ServerId]:
    """The members, according to the most up-to-date log."""
    most_recent = max(saved_states.values(), key=_last_entry_of, default=Saved())
    configurations = configurations_in(most_recent.entries, most_recent.base.index + 1)
    if configurations:
        _, configuration = configurations[-1]
    else:
        configuration = most_recent.base.configuration
    return frozenset(configuration.members)


def _last_entry_of(saved: Saved) -> tuple[int, int]:
    """The term and index of the last entry. A higher pair means a more up-to-date log (§3.6.1)."""
    term = saved.entries.terms[-1] if saved.entries else saved.base.term
    return term, saved.base.index + len(saved.entries)
