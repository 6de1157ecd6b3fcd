"""Servers, messages and answers as text. `NOTATION` explains it to the reader."""

from collections.abc import Iterable
from typing import Final

from tfraft.core.configuration import Configuration, ServerId
from tfraft.core.early_replies import is_early
from tfraft.core.entry import Entry, EntryKind
from tfraft.core.messages import (
    AppendEntries,
    AppendEntriesReply,
    Busy,
    InstallSnapshot,
    InstallSnapshotReply,
    Message,
    PreVote,
    PreVoteReply,
    ReadIndex,
    ReadIndexReply,
    RequestVote,
    RequestVoteReply,
    TimeoutNow,
)
from tfraft.testing.lab.disk import Machine
from tfraft.testing.lab.lab import Done, Outcome, Packet, Read
from tfraft.testing.scenes.sessions import name_of

NOTATION: Final = """\
Each line is followed by the servers that it changes, the messages that they
send, and their answers. Time counts in election timeouts. In a log, 2:x is
the write x of term 2, 2:- a no-op, 2:{a,b} a configuration, and (7) a
snapshot up to index 7. Entries before | are committed, and those with ~ are
not on disk yet. 3@2 is index 3 of term 2."""
SHOWN_ENTRIES: Final = 24
"""Of a longer log, only the end is shown. Otherwise the output would grow with the square of the writes."""


def server_text(name: ServerId, machine: Machine) -> str:
    """One server in one line. For one that is down, this is its disk."""
    if machine.raft is None:
        disk = machine.disk
        hidden_count = max(len(disk.entries) - SHOWN_ENTRIES, 0)
        rows = _base_text(disk.base.index, machine) + _hidden_text(hidden_count)
        rows += map(entry_text, disk.entries.skip(hidden_count))
        return _server_line(name, "down", _term_text(disk.current_term, disk.voted_for, machine), rows)
    state = machine.raft.state
    base_index = state.log.base_index
    last_hidden = max(base_index, state.log.last_index - SHOWN_ENTRIES)
    rows = _base_text(base_index, machine)
    if base_index <= state.commit_index <= last_hidden:
        rows += [*_hidden_text(state.commit_index - base_index), "|", *_hidden_text(last_hidden - state.commit_index)]
    else:
        rows += _hidden_text(last_hidden - base_index)
    for index in range(last_hidden + 1, state.log.last_index + 1):
        rows.append(entry_text(state.log.entry(index)) + ("" if index <= state.durable_index else "~"))
        if index == state.commit_index:
            rows.append("|")
    return _server_line(name, state.role.value, _term_text(state.current_term, state.voted_for, machine), rows)


def _server_line(name: str, role: str, term: str, log_entries: Iterable[str]) -> str:
    return f"{name}  {role:9}  {term}  log {' '.join(log_entries)}".rstrip()


def _term_text(term: int, voted_for: str | None, machine: Machine) -> str:
    vote = f", voted for {voted_for}" if voted_for else ""
    return f"term {term}{vote}" + (", under repair" if machine.disk.repairing else "")


def _base_text(base_index: int, machine: Machine) -> list[str]:
    """The symbol for compacted entries."""
    if machine.latest is not None and machine.latest.snapshot.base.index < base_index:
        return [f"({base_index}, but the snapshot ends at {machine.latest.snapshot.base.index})"]
    return [f"({base_index})"] if base_index else []


def _hidden_text(count: int) -> list[str]:
    return [f"[{count} more]"] if count else []


def _configuration_text(configuration: Configuration) -> str:
    """The members in a short notation."""
    voters, old, learners = (
        ",".join(server for server, _ in members)
        for members in (configuration.voters, configuration.old_voters, configuration.learners)
    )
    return "{" + voters + (f"<{old}" if old else "") + (f";{learners}" if learners else "") + "}"


def entry_text(entry: Entry) -> str:
    """One entry in one word."""
    match entry.kind:
        case EntryKind.NO_OP:
            return f"{entry.term}:-"
        case EntryKind.CONFIGURATION:
            return f"{entry.term}:{_configuration_text(Configuration.decode(entry.data))}"
        case EntryKind.REGISTER_CLIENT:
            return f"{entry.term}:+"
        case _:
            return f"{entry.term}:{name_of(entry.data)}"


def packet_text(packet: Packet) -> str:
    """A message with its sender and its receiver."""
    return f"{packet.sender} -> {packet.receiver}  {message_text(packet.message)}"


def message_text(message: Message) -> str:
    """A message in a few words. An entry is denoted by index@term."""
    match message:
        case PreVote():
            return f"PreVote, term {message.term}, last {message.last_log_index}@{message.last_log_term}"
        case PreVoteReply():
            answer = "would vote" if message.vote_granted else "would not vote"
            return f"{answer} in term {message.pre_vote_term}, own term {message.term}"
        case RequestVote():
            return f"RequestVote, term {message.term}, last {message.last_log_index}@{message.last_log_term}"
        case RequestVoteReply():
            return f"{'vote' if message.vote_granted else 'no vote'}, term {message.term}"
        case AppendEntries():
            entries = " ".join(map(entry_text, message.entries)) or "nothing"
            request = f"AppendEntries, term {message.term}, after {message.prev_log_index}@{message.prev_log_term}"
            return f"{request}: {entries}, commit {message.leader_commit}{_round_text(message.read_round)}"
        case AppendEntriesReply() if is_early(message):
            return f"still following, term {message.term}{_round_text(message.read_round)}"
        case AppendEntriesReply():
            return f"{_reply_text(message)}, term {message.term}{_round_text(message.read_round)}"
        case TimeoutNow():
            return f"TimeoutNow, term {message.term}"
        case InstallSnapshot():
            place = f"{message.snapshot.base.index}@{message.snapshot.base.term}"
            end = message.offset + message.size_bytes
            piece = f"bytes {message.offset} to {end} of {message.snapshot.size_bytes}"
            return f"InstallSnapshot, term {message.term}, of {place}: {piece}"
        case InstallSnapshotReply():
            return f"has {message.offset} bytes of the snapshot at {message.last_index}, term {message.term}"
        case ReadIndex():
            return f"ReadIndex number {_number_text(message.number)}, term {message.term}"
        case ReadIndexReply():
            return f"read at {message.read_index} for number {_number_text(message.number)}, term {message.term}"
        case Busy():
            return f"Busy, term {message.term}"
    return repr(message)  # type: ignore[unreachable]  # A learner has added this kind.


def _reply_text(reply: AppendEntriesReply) -> str:
    if reply.success:
        return f"success, matchIndex {reply.match_index}"
    if reply.conflict_term:
        return f"failure, conflict at {reply.conflict_index}@{reply.conflict_term}"
    if reply.conflict_index:
        return f"failure, my log ends at {reply.conflict_index - 1}"
    return "failure"


def _number_text(number: int) -> str:
    """A server begins at a random number with many digits."""
    return str(number) if number < 1000 else f"...{number % 1000:03}"


def _round_text(read_round: int) -> str:
    """The round of heartbeats, if it is not 0."""
    return f", round {read_round}" if read_round else ""


def outcome_text(outcome: Outcome) -> str:
    """The outcome of a request."""
    match outcome:
        case Done():
            return f"done at {outcome.index}"
        case Read():
            return f"read at {outcome.read_index}"
        case _:
            hint = f", the leader is {outcome.leader_hint}" if outcome.leader_hint else ""
            return f"{outcome.status.name}{hint}" + (f": {outcome.reason}" if outcome.reason else "")
