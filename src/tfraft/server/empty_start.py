"""Keeps a node of `start_node` that has started without data from helping to elect a leader that lacks a write.

An empty directory does not prove that a server is new: it may have lost entries that it had acknowledged. If it voted
for a server that has never had them, a confirmed write would be gone. But whatever it has acknowledged is also in the
log of the leader, or of another voter. So these rules hold:

* It votes for a candidate with entries only after it has heard from a leader, or from all other voters.
* The most up-to-date log that it has heard of by then is the *required log*. It never votes for a log that is behind
  that one, not even for its own. A file keeps the required log, since the node may restart before it has caught up.
* A candidate without entries needs the votes of all voters. That elects the first leader of a new cluster.

The core's rule for lost disks (see `core/repair.py`) does not fit. It needs a server that knows that it has lost data,
and how often, and it takes that server's vote away until the others have a majority without it.
"""

import logging
from pathlib import Path
from typing import Final, NamedTuple

import msgspec

from tfraft.adapters.state.files import Files, as_data_error, replace_file
from tfraft.adapters.state.json_format import refuse_damaged
from tfraft.core.configuration import ServerId
from tfraft.core.messages import (
    AppendEntries,
    InstallSnapshot,
    Message,
    PreVote,
    PreVoteReply,
    RequestVote,
    RequestVoteReply,
)
from tfraft.errors import DataError
from tfraft.node.node import RaftNode
from tfraft.ports import OnReply

logger = logging.getLogger(__name__)

FILE_NAME: Final = "required-log.json"

type _Vote = PreVoteReply | RequestVoteReply


class LogEnd(NamedTuple):
    """The term and the index of the last entry of a log. The greater one is more up-to-date (§3.6.1)."""

    term: int
    last_index: int


_EMPTY: Final = LogEnd(0, 0)


class EmptyStartGuard:
    """The `Handler` of `node`, whose data are in `directory`. It drops the messages that would break the rules.

    Raises DataError if the file with the required log cannot be read."""

    def __init__(self, node: RaftNode, directory: Path) -> None:
        self._node = node
        self.request = node.request
        self._raft = node.raft.state
        self._path = directory / FILE_NAME
        self._required = _read(self._path)
        self._is_waiting = self._own_log == _EMPTY
        """Whether the node has yet to hear from a leader, or from all other voters."""
        self._others = set(self._raft.configuration.ids) - {node.server_id}
        self._unheard = set(self._others)
        self._votes: dict[ServerId, _Vote] = {}
        """The latest vote of each server for this one, while its log is empty."""
        if self._is_waiting and self._others:
            others = ", ".join(sorted(self._others))
            logger.warning("%s has no data: it waits for a leader, or until these all run: %s", node.server_id, others)

    def receive(self, message: Message, on_reply: OnReply | None = None) -> None:
        """See `Handler`."""
        try:
            if self._is_waiting:
                self._hear(message)
        except DataError as error:
            logger.error("%s cannot join its cluster: %s", self._node.server_id, error)
            return
        match message:
            case PreVote() | RequestVote():
                candidate_log = LogEnd(message.last_log_term, message.last_log_index)
                if candidate_log == _EMPTY or self._may_elect(candidate_log):
                    self._node.receive(message, on_reply)
            case PreVoteReply(vote_granted=True) | RequestVoteReply(vote_granted=True):
                if self._own_log == _EMPTY:
                    self._collect(message)
                elif self._may_elect(self._own_log):
                    self._node.receive(message, on_reply)
            case _:
                self._node.receive(message, on_reply)

    @property
    def _own_log(self) -> LogEnd:
        return LogEnd(self._raft.log.last_term, self._raft.log.last_index)

    def _may_elect(self, log: LogEnd) -> bool:
        return not self._is_waiting and log >= self._required

    def _hear(self, message: Message) -> None:
        """Note what a message says about the log of its sender. A leader sends what follows our acknowledgements."""
        match message:
            case AppendEntries() if message.term >= self._raft.current_term:
                self._require(LogEnd(message.prev_log_term, message.prev_log_index))
                self._is_waiting = False
            case InstallSnapshot() if message.term >= self._raft.current_term:
                self._require(LogEnd(message.snapshot.base.term, message.snapshot.base.index))
                self._is_waiting = False
            case PreVote() | RequestVote() if message.candidate_id in self._unheard:
                self._require(LogEnd(message.last_log_term, message.last_log_index))
                self._unheard.remove(message.candidate_id)
                self._is_waiting = bool(self._unheard)

    def _require(self, log: LogEnd) -> None:
        """Blocks for two syncs, so that the file is there before the first entry."""
        if log > self._required:
            with as_data_error(self._path, "written"):
                replace_file(Files(), self._path, msgspec.json.encode(log) + b"\n")
            self._required = log

    def _collect(self, vote: _Vote) -> None:
        """Keep a vote for our empty log, and pass on all votes of its election once there is one from each voter."""
        self._votes[vote.server_id] = vote
        votes = [other for other in self._votes.values() if _election_of(other) == _election_of(vote)]
        if {other.server_id for other in votes} >= self._others:
            self._votes.clear()
            for other in votes:
                self._node.receive(other)


def _election_of(vote: _Vote) -> tuple[type, int]:
    return type(vote), vote.pre_vote_term if isinstance(vote, PreVoteReply) else vote.term


def _read(path: Path) -> LogEnd:
    with as_data_error(path, "read"):
        text = Files().read(path)
    if text is None:
        return _EMPTY
    try:
        return msgspec.json.decode(text, type=LogEnd)
    except msgspec.DecodeError as error:
        refuse_damaged(str(path), str(error))
