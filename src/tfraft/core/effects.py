"""The inputs and outputs of the core that concern I/O, above all `Effects`: what the node must do after a turn.

`Raft.take_effects` returns them after each batch of inputs (see `raft.py`).
"""

from typing import Any

from tfraft.core.base import NO_BASE, Base, Snapshot
from tfraft.core.configuration import ServerId
from tfraft.core.entry import NO_ENTRIES, Entries
from tfraft.core.messages import Message
from tfraft.core.requests import Answer
from tfraft.support.record import record

RequestHandle = Any
"""Any value that identifies a request to its caller. Raft returns it with the result and never inspects it."""

Envelope = tuple[ServerId, Message]
"""Recipient and message."""


@record
class Saved:
    """What a server finds on its disk when it starts. The default is an empty disk.

    `entries` follow `base`. CONFIGURATION entries among them replace its configuration (§4.1). If `base.index` is above
    0, the state at that point is in the snapshot with that base, or in a later one."""

    current_term: int = 0
    voted_for: ServerId | None = None
    base: Base = NO_BASE
    entries: Entries = NO_ENTRIES
    incarnation: int = 0
    """How often this disk has lost its data and was initialised again under the same name."""
    repairing: bool = False
    """The lost data have not been restored yet. Until then, the server has no vote."""


@record
class Save:
    """Data to be made durable atomically, with one write and one sync.

    Afterwards, the disk contains this term and vote. If `base` is given, the log on disk is cleared and starts after
    it. Then, if `first_index` is above 0, all entries from there on are replaced with `entries`."""

    current_term: int
    voted_for: ServerId | None
    first_index: int = 0
    entries: Entries = NO_ENTRIES
    base: Base | None = None

    @property
    def last_index(self) -> int:
        """The index of the last entry on disk after this save; 0 if the log does not change."""
        return self.first_index + len(self.entries.data) - 1 if self.first_index else 0


@record
class Committed:
    """Consecutive committed entries, to be applied once and in order. The first one has the index `first_index`.

    `handles[i]` belongs to the proposal of entry `i`, or is None. The list is empty if there are no waiting
    proposals."""

    first_index: int
    entries: Entries
    handles: list[RequestHandle]

    def first(self, count: int) -> Committed:
        """The first `count` entries."""
        return Committed(self.first_index, self.entries.first(count), self.handles[:count])

    def skip(self, count: int) -> Committed:
        """All entries except the first `count`."""
        return Committed(self.first_index + count, self.entries.skip(count), self.handles[count:])


@record
class ConfirmedReads:
    """Reads that can be answered once the state machine has applied the entries up to `read_index` (§6.4)."""

    read_index: int
    handles: list[RequestHandle]


@record
class Piece:
    """Part of a snapshot from the leader, starting at `offset`. A piece with offset 0 starts a new transfer."""

    snapshot: Snapshot
    offset: int
    data: bytes

    @property
    def is_last(self) -> bool:
        """Whether this piece completes the snapshot."""
        return self.offset + len(self.data) == self.snapshot.size_bytes


@record
class Settled:
    """The result of a request that has no entry to apply: a refusal, or the end of a membership change."""

    handle: RequestHandle
    answer: Answer


@record
class Effects:
    """The results of one turn, to be carried out in the order of the fields.

    1. `messages` do not depend on the disk. Send them at once, in parallel with the save (§10.2.1). The caller must
       fill in the data of InstallSnapshot messages.
    2. `save`: make it durable, then call `saved`. None if nothing has changed, or if a save is in progress.
    3. `replies` depend on the disk. Send them only after `save` is durable.
    4. `repaired`: the data that the disk had lost are restored. From now on the server votes, also after a restart.
    5. `pieces` of a snapshot: write them in order, and call `piece_written` for each. After the last one, make the
       snapshot durable, and call `snapshot_received`.
    6. `installed`: load this snapshot, which is durable, into the state machine, then call `snapshot_installed`. This
       may take many turns, during which nothing is applied or read.
    7. `committed`: apply these entries in order, and answer their proposals.
    8. `reads`: answer them, as the state machine has now applied all entries that they need.
    9. `settled`: return these results.
    """

    messages: list[Envelope]
    save: Save | None
    replies: list[Envelope]
    repaired: bool
    pieces: list[Piece]
    installed: Snapshot | None
    committed: Committed | None
    reads: list[ConfirmedReads]
    settled: list[Settled]
