"""The fault HOLD: a leader sends no entries from an index on, while its heartbeats and earlier entries still leave.

The obvious place for it is the link, with the other faults. But the leader would then take those entries for sent.
Each heartbeat would name one of them, the follower would refuse it, and the leader would send them again. The picture
would show entries that travel and are refused, for as long as the hold lasts. So the hold acts between the core and
its trace, and leaves the leader's record of each peer as if the entries had never been sent.
"""

from dataclasses import dataclass, replace

from tfraft.core.effects import Envelope
from tfraft.core.messages import AppendEntries, InstallSnapshot, Message
from tfraft.core.state import RaftState


@dataclass(slots=True)
class EntryHold:
    """Holds back the entries of one node from `first_index` on, unless that is 0."""

    first_index: int = 0

    def pause_peers(self, raft: RaftState) -> None:
        """Call this before a turn. A peer whose next entry is held then gets only heartbeats, as during a probe."""
        for progress in raft.progress.values():
            if progress.next_index >= self.first_index:
                progress.probing = True
                progress.awaiting_probe = True

    def take_back(self, raft: RaftState, messages: list[Envelope]) -> list[Envelope]:
        """What is left of the messages of a turn. A peer that lacked earlier entries has been sent held ones, too."""
        left = []
        for peer, message in messages:
            rest = self._without_held_entries(message)
            if rest is not None:
                left.append((peer, rest))
            if rest is not message and isinstance(message, AppendEntries) and peer in raft.progress:
                progress = raft.progress[peer]
                if not progress.probing:  # Otherwise its next index has not moved.
                    progress.record_rejection(progress.next_index - 1, self.first_index)
        return left

    def _without_held_entries(self, message: Message) -> Message | None:
        """A shorter AppendEntries is one that the leader could have sent itself."""
        if isinstance(message, InstallSnapshot) and message.snapshot.base.index >= self.first_index:
            return None
        if not isinstance(message, AppendEntries):
            return message
        allowed = max(self.first_index - 1 - message.prev_log_index, 0)
        if len(message.entries) <= allowed:
            return message
        return replace(message, entries=message.entries.first(allowed)) if allowed else None
