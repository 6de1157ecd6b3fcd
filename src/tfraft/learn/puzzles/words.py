"""Messages, entries and answers in words that need no legend."""

from typing import Final

from tfraft.core.configuration import Configuration
from tfraft.core.early_replies import is_early
from tfraft.core.entry import Entry, EntryKind
from tfraft.core.messages import (
    AppendEntries,
    AppendEntriesReply,
    Message,
    PreVote,
    PreVoteReply,
    RequestVote,
    RequestVoteReply,
)
from tfraft.core.requests import AnswerStatus, TransferLeadership
from tfraft.support.sentences import join_names
from tfraft.testing.lab.harm import Judge, is_write
from tfraft.testing.lab.lab import Done, Outcome, Read
from tfraft.testing.scenes.notation import message_text
from tfraft.testing.scenes.sessions import name_of, reply_at

MAX_SEEN_WRITES: Final = 8


def entry_words(entry: Entry) -> str:
    """What an entry contains."""
    match entry.kind:
        case EntryKind.NO_OP:
            return "no-op"
        case EntryKind.CONFIGURATION:
            return f"members {Configuration.decode(entry.data)}"
        case EntryKind.REGISTER_CLIENT:
            return "session"
    name = name_of(entry.data)
    return "write" if name.isdigit() else name  # Those on a disk at the start have only their index.


def message_words(message: Message) -> tuple[str, str]:
    """The title of a message, and what else it says besides its term and its entries."""
    match message:
        case RequestVote() | PreVote():
            end = f"ends with entry {message.last_log_index} of term {message.last_log_term}"
            return type(message).__name__, f"my log {end if message.last_log_index else 'is empty'}"
        case RequestVoteReply():
            return "Vote" if message.vote_granted else "No vote", ""
        case PreVoteReply():
            return "Pre-vote" if message.vote_granted else "No pre-vote", f"for term {message.pre_vote_term}"
        case AppendEntries():
            return "AppendEntries" if message.entries else "Heartbeat", _place_words(message)
        case AppendEntriesReply() if is_early(message):
            return "Confirmation", "I still follow you"
        case AppendEntriesReply() if message.success:
            return "Success", f"my log equals yours up to entry {message.match_index}" if message.match_index else ""
        case AppendEntriesReply():
            return "Refusal", _refusal_words(message)
    return type(message).__name__, message_text(message).replace(f", term {message.term}", "", 1)


def _place_words(message: AppendEntries) -> str:
    after = f"after entry {message.prev_log_index} of term {message.prev_log_term}"
    committed = f"committed up to entry {message.leader_commit}" if message.leader_commit else "nothing committed"
    return f"{after if message.prev_log_index else 'at the start of the log'}; {committed}"


def _refusal_words(reply: AppendEntriesReply) -> str:
    if reply.conflict_term:
        return f"my log has term {reply.conflict_term} there"
    if reply.conflict_index > 1:
        return f"my log ends with entry {reply.conflict_index - 1}"
    return "my log is empty" if reply.conflict_index else "your term is over"


def request_words(handle: str, judge: Judge) -> str:
    """Such as `the write w1`."""
    match judge.calls[handle].request:
        case None:
            return f"the read {handle}"
        case bytes():
            return f"the write {handle}"
        case TransferLeadership():
            return f"the {handle}"
    return f"the request “{handle}”"


def outcome_words(outcome: Outcome, judge: Judge) -> str:
    """What a client is told."""
    match outcome:
        case Done():
            return f"OK{reply_at(outcome.index, judge.committed)}"
        case Read():
            writes = [entry for entry in judge.committed[: outcome.read_index] if is_write(entry)]
            names = [entry_words(entry) for entry in writes[-MAX_SEEN_WRITES:]]
            if len(writes) > len(names):
                names.insert(0, f"{len(writes) - len(names)} earlier writes")
            return f"the data contain {join_names(names) if names else 'no write'}"
    match outcome.status:
        case AnswerStatus.OK:
            return "OK"
        case AnswerStatus.NOT_LEADER:
            return "refused, ask " + (f"the leader {outcome.leader_hint}" if outcome.leader_hint else "a leader")
    status = outcome.status.name.lower().replace("_", " ")
    return f"{status}: {outcome.reason}" if outcome.reason else status
