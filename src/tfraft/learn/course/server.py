"""A server of the course, its log, and the messages that servers send each other."""

from dataclasses import dataclass, field, replace
from typing import Any, Final

from tfraft.support.record import record

FOLLOWER: Final = "follower"
CANDIDATE: Final = "candidate"
LEADER: Final = "leader"


@record
class Entry:
    """An entry of the log: the term in which a leader created it, and the command of a client.

    `servers` is the new configuration of the cluster, if the entry contains one."""

    term: int
    command: str
    servers: tuple[str, ...] | None = None

    def __deepcopy__(self, memo: dict[int, object]) -> Entry:
        """The same entry, which never changes. Students' code often saves the whole log."""
        return self


@record
class RequestVote:
    """A candidate asks for a vote."""

    term: int
    candidate_id: str
    last_log_index: int
    last_log_term: int


@record
class RequestVoteReply:
    """The answer to a RequestVote."""

    term: int
    server_id: str
    vote_granted: bool


@record
class AppendEntries:
    """A leader sends entries, or none as a heartbeat."""

    term: int
    leader_id: str
    prev_log_index: int
    prev_log_term: int
    entries: tuple[Entry, ...]
    leader_commit: int

    def after_snapshot(self, last_index: int, last_term: int) -> AppendEntries:
        """This request without the entries that a snapshot up to this index and term covers."""
        covered = last_index - self.prev_log_index
        if covered <= 0:
            return self
        return replace(self, prev_log_index=last_index, prev_log_term=last_term, entries=self.entries[covered:])


@record
class AppendEntriesReply:
    """The answer to an AppendEntries. After a success, `match_index` is the last index that the follower confirms."""

    term: int
    server_id: str
    success: bool
    match_index: int


@record
class InstallSnapshot:
    """A leader sends its snapshot, whose last entry has this index and term. The answer is an AppendEntriesReply."""

    term: int
    leader_id: str
    last_index: int
    last_term: int
    state: dict[str, str]


@record
class OwnMessage:
    """A message of a student's own design, as it is shown. `term` is that of its sender."""

    term: int
    kind: str
    fields: dict[str, Any]
    is_routine: bool


Message = RequestVote | RequestVoteReply | AppendEntries | AppendEntriesReply | InstallSnapshot | OwnMessage


@record
class Snapshot:
    """The state machine after the entry of this index and term."""

    last_index: int
    last_term: int
    state: dict[str, str]


@dataclass(slots=True)
class Server:
    """The state of a server (Figure 3.1 of the dissertation). The first entry of the log has index 1."""

    server_id: str
    servers: tuple[str, ...]
    log: list[Entry]
    current_term: int
    role: str = FOLLOWER
    voted_for: str | None = None
    votes_granted: set[str] = field(default_factory=set)
    commit_index: int = 0
    next_index: dict[str, int] = field(default_factory=dict)
    match_index: dict[str, int] = field(default_factory=dict)
    first_servers: tuple[str, ...] = ()
    """The configuration before the first entry."""
    base_index: int = 0
    """The index of the last entry that was discarded; `log` has those after it."""
    base_term: int = 0
    snapshot: Snapshot | None = None
    state: dict[str, str] = field(default_factory=dict)
    """The state machine, up to the commit index."""
    disk: Any = None
    """The value that the student's code has saved; None if there is none."""
    disk_at_request: Any = None
    """The saved value when the server last requested votes."""
    state_at_save: dict[str, Any] = field(default_factory=dict)
    """The term, the vote and the log when the student's code last saved something."""
    own: dict[str, Any] = field(default_factory=dict)
    """The attributes that the student's code has added to `me`."""
    unknown: tuple[str, ...] = ("leader",)
    """The parts of the state that the student's code does not show. The dashboard leaves them out."""

    @property
    def last_index(self) -> int:
        """The index of the last entry, 0 for an empty log."""
        return self.base_index + len(self.log)

    def term_at(self, index: int) -> int | None:
        """The term of the entry at `index`: 0 before the first one, None after the last one or if it was discarded."""
        if index == self.base_index:
            return self.base_term
        return self.log[index - self.base_index - 1].term if self.base_index < index <= self.last_index else None

    def entry_at(self, index: int) -> Entry | None:
        """The entry at `index`; None if there is none, or if it was discarded."""
        return self.log[index - self.base_index - 1] if self.base_index < index <= self.last_index else None

    @property
    def log_end(self) -> tuple[int, int]:
        """The term of the last entry, then its index: the order in which logs are compared (§3.6.1)."""
        return (self.log[-1].term if self.log else self.base_term, self.last_index)

    @property
    def others(self) -> list[str]:
        """All servers of the cluster except this one."""
        return [server for server in self.servers if server != self.server_id]

    @property
    def majority(self) -> int:
        """The smallest number of servers that is more than half of the cluster."""
        return len(self.servers) // 2 + 1

    @property
    def others_for_majority(self) -> int:
        """The number of other servers that this one needs for a majority. It counts itself only as a member."""
        return self.majority - 1 if self.server_id in self.servers else self.majority

    def is_majority(self, count: int) -> bool:
        """Whether this number of servers is more than half of the cluster."""
        return 2 * count > len(self.servers)

    def entries_request(self, next_index: int, max_entries: int) -> AppendEntries:
        """The request with which this leader sends its entries from `next_index` on."""
        return AppendEntries(
            term=self.current_term,
            leader_id=self.server_id,
            prev_log_index=next_index - 1,
            prev_log_term=self.term_at(next_index - 1) or 0,
            entries=tuple(self.log[next_index - 1 - self.base_index :][:max_entries]),
            leader_commit=self.commit_index,
        )

    def snapshot_request(self, snapshot: Snapshot) -> InstallSnapshot:
        """The request with which this leader sends a snapshot."""
        return InstallSnapshot(
            self.current_term, self.server_id, snapshot.last_index, snapshot.last_term, snapshot.state
        )
