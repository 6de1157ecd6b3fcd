"""Detects that a node is busy: its event loop computes for a long time without running its timers.

A timer samples how much processor time the thread of the event loop has used. If that thread has used much more since
the last sample, and is still running, the node is busy. Another thread polls `notice`, and notifies the peers (see
`core/busy.py`). So the detection adds no cost to requests, and it does not matter what takes the time: a command, a
script, the conversion of a reply, or garbage collection. A node that is frozen, or whose disk hangs, uses no processor
time, and is never busy.

On a slow network, a large message also holds up the heartbeats and replies behind it. The transport reports that it is
`still_arriving`, and the receiver then treats the sender as busy. A follower asks its leader to do the same for it.

A save can take several syncs when the log gets a new segment or is trimmed. As long as the syncs finish, a leader keeps
leading, and a follower asks its leader to wait. A large save also gets extra time in proportion to its size.
"""

from collections.abc import Callable
from math import inf
from typing import Final

from tfraft.core.busy import NOT_SENT
from tfraft.core.configuration import ServerId
from tfraft.core.effects import Envelope, Save
from tfraft.core.messages import Busy
from tfraft.core.raft import Raft
from tfraft.ports import CountsSyncs, ScheduledCall, Scheduler, StateManager
from tfraft.version import OLDEST_LIVE_VERSION

SAMPLE_S: Final = 0.05
"""The interval between two samples, each of which costs about 0.1 ms. The interval is halved for short election
timeouts."""
LATE_S: Final = 0.025
"""A node is busy when its next sample is late by this much processor time. Short requests never delay it that much,
however many there are."""
REPEAT_S: Final = 0.1
"""The interval between two notices."""
SAVED_BYTES_PER_S: Final = 10_000_000
MAX_SAVE_S: Final = 5.0
"""A save does not count as hanging while it could still be writing at `SAVED_BYTES_PER_S`, for at most this time."""
_ANY_TERM: Final = 0
"""The term of a notice from `still_arriving`. `BusyWatch.received` replaces it with the current term."""


def still_arriving(sender: ServerId) -> Busy:
    """The notice that a transport passes to its node while a message from `sender` takes long to arrive."""
    return Busy(_ANY_TERM, sender, NOT_SENT)


class BusyWatch:
    """Watches the event loop of one node, from `start` to `stop`, and the saves to its `state`."""

    def __init__(
        self,
        raft: Raft,
        cluster_version: Callable[[], int],
        loop: Scheduler,
        state: StateManager,
        send: Callable[[list[Envelope]], None],
    ) -> None:
        self._raft = raft
        self._cluster_version = cluster_version
        self._loop = loop
        self._disk = state if isinstance(state, CountsSyncs) else None
        self._syncs = 0
        self._writing_until = -inf
        self._send = send
        self._interval_s = SAMPLE_S if raft.state.config.election_timeout_s >= 10 * SAMPLE_S else SAMPLE_S / 2
        self._processor_time: Callable[[], float] = lambda: 0.0
        self._timer: ScheduledCall | None = None
        self._sampled_at = 0.0
        self._used_at_sample_s = 0.0
        self._used_at_notice_s = 0.0
        self._notice_at = -inf
        self.waited_s = 0.0
        """Seconds that are added to the processor time. `MethodTimer` adds the duration of methods, since they may
        sleep."""
        self.may_notify = False
        """Whether all servers understand notices."""
        self.is_stopped = False
        self.on_busy: Callable[[float, float], None] = lambda since, until: None
        """Called after the node has been busy, with the start and the end of that period."""

    def start(self, processor_time: Callable[[], float]) -> None:
        """Start sampling. `processor_time` returns the seconds that the event loop has used, and may be called from any
        thread."""
        self._processor_time = lambda: processor_time() + self.waited_s
        self._used_at_sample_s = processor_time()
        self._sample()

    def count_all_delays(self) -> None:
        """Count any delay of the event loop as being busy, and start sampling if necessary.

        This is for nodes that share one loop: they are delayed together, so none of them has been silent."""
        self._processor_time = self._loop.time
        self._used_at_sample_s = self._loop.time()
        if self._timer is None:
            self._sample()

    def stop(self) -> None:
        """Stop the sampling and the notices."""
        self.may_notify = False
        self.is_stopped = True
        if self._timer is not None:
            self._timer.cancel()

    def catch_up(self, now: float) -> None:
        """Postpone the timeouts if the node has been busy since the last sample. Call this before they are checked."""
        used_s = self._processor_time()
        if self._until_busy_s(used_s) <= 0:
            # Some time always counts, so that timeouts also expire during a series of long commands.
            self._raft.was_busy(max(now - self._sampled_at - self._interval_s, 0.0), now)
            self.on_busy(self._sampled_at, now)
        self._sampled_at = now
        self._used_at_sample_s = used_s
        self._notice_at = -inf

    def catch_up_if_late(self, now: float) -> None:
        """Like `catch_up`, but cheap enough for every request."""
        if now - self._sampled_at >= self._interval_s + LATE_S:
            self.catch_up(now)

    def notice(self) -> Busy | None:
        """Take the notice to send to all peers now, if one is due.

        This is called in another thread, so it reads only single values of the node's state."""
        now = self._loop.time()
        used_s = self._processor_time()
        is_busy = self._until_busy_s(used_s) <= 0 and used_s > self._used_at_notice_s
        # A leader that has stepped down is still in its term. Its followers would wait for it, and elect no other.
        has_leader = self._raft.state.leader_id is not None
        if not (is_busy and self.may_notify and has_leader):
            return None
        if now - self._notice_at < REPEAT_S:
            return None
        self._notice_at = now
        self._used_at_notice_s = used_s
        return Busy(self._raft.state.current_term, self._raft.state.server_id, now)

    def ask_followers_to_wait(self) -> None:
        """Send a notice after a time slice, unless the other thread has sent one.

        On a busy machine, the slice may have used too little processor time for that."""
        raft = self._raft.state
        if self._notice_at == -inf and self._cluster_version() >= OLDEST_LIVE_VERSION:
            notice = Busy(raft.current_term, raft.server_id, self._loop.time())
            self._send([(follower, notice) for follower in raft.progress])

    def received(self, notice: Busy) -> Busy:
        """The notice to pass to the core. If a message of the leader is `still_arriving`, also ask the leader to
        wait."""
        if notice.term != _ANY_TERM:
            return notice
        raft = self._raft.state
        if notice.server_id == raft.leader_id:
            self._ask_leader_to_wait()
        return Busy(raft.current_term, notice.server_id, notice.sent_at)

    def on_save(self, save: Save) -> None:
        """Note that a save begins."""
        if self._disk is not None:
            self._syncs = self._disk.syncs
            writing_s = sum(map(len, save.entries.data)) / SAVED_BYTES_PER_S
            self._writing_until = self._loop.time() + min(writing_s, MAX_SAVE_S)

    def check_save(self, now: float) -> None:
        """Give a long save more time if it is large, or the disk has finished a sync. Call this with each heartbeat."""
        raft = self._raft.state
        if raft.save_in_progress is None or self._disk is None:
            return
        is_working = self._disk.syncs != self._syncs or now < self._writing_until
        if is_working and now - raft.save_started_at >= raft.config.heartbeat_interval_s:
            self._syncs = self._disk.syncs
            self._raft.disk_responded(now)
            self._ask_leader_to_wait()

    def _ask_leader_to_wait(self) -> None:
        raft = self._raft.state
        if raft.leader_id not in (None, raft.server_id) and self._cluster_version() >= OLDEST_LIVE_VERSION:
            self._send([(raft.leader_id, Busy(raft.current_term, raft.server_id, self._loop.time()))])

    def pause_s(self) -> float:
        """How long the other thread can wait until it calls `notice` again."""
        until_busy_s = self._until_busy_s(self._processor_time())
        return max(until_busy_s, LATE_S / 5) if until_busy_s > 0 else LATE_S

    def _until_busy_s(self, used_s: float) -> float:
        """How much more processor time the loop may use before it counts as busy; at most 0 if it is busy."""
        return self._used_at_sample_s + self._interval_s + LATE_S - used_s

    def _sample(self) -> None:
        self.catch_up(self._loop.time())
        self.may_notify = self._cluster_version() >= OLDEST_LIVE_VERSION
        self._timer = self._loop.call_at(self._sampled_at + self._interval_s, self._sample)
