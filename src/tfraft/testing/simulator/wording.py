"""Values in words, because learners read the steps of a script and the facts of a violation as captions."""

from tfraft.core.base import Snapshot
from tfraft.core.configuration import Configuration
from tfraft.core.entry import EntryKind
from tfraft.core.messages import Message
from tfraft.core.requests import (
    AddServer,
    ChangeServers,
    ClientQuery,
    ClientRequest,
    Consistency,
    NodeRequest,
    RegisterClient,
    RemoveServer,
    TransferLeadership,
    UpdateServer,
)
from tfraft.trace.core_guard import place_of
from tfraft.trace.entries import describe_entry


def request_in_words(request: NodeRequest) -> str:
    """Such as `the write “SET a 1”`."""
    match request:
        case ClientRequest():
            session = f" (request {request.sequence_num} of session {request.client_id})" if request.client_id else ""
            return f"the write “{describe_entry(EntryKind.COMMAND, request.command)}”{session}"
        case ClientQuery():
            kind = "" if request.consistency is Consistency.LINEARIZABLE else f"{request.consistency.name.lower()} "
            return f"the {kind}read “{describe_entry(EntryKind.COMMAND, request.query)}”"
        case TransferLeadership():
            return f"the request to transfer the leadership to {request.target or 'any server'}"
        case AddServer():
            return f"the request to add {request.new_server}{' as a learner' if request.learner else ''}"
        case RemoveServer():
            return f"the request to remove {request.old_server}{' by force' if request.force else ''}"
        case UpdateServer():
            return f"the request to move {request.server} to {request.address}"
        case ChangeServers():
            return f"the request to change the voters to {' '.join(server for server, _ in request.voters)}"
        case RegisterClient():
            return "the request to open a session"
        case _:
            return f"a {type(request).__name__} request"


def message_in_words(message: Message) -> str:
    """Such as `a PreVote of term 2`."""
    name = type(message).__name__
    return f"{'an' if name[0] in 'AI' else 'a'} {name} of term {message.term}"


def configuration_in_words(index: int, configuration: Configuration) -> str:
    """A configuration with the index of its entry, which is 0 for the first one."""
    if not configuration.voters:
        return "no configuration"
    if not index:
        return f"the first configuration ({configuration})"
    return f"the configuration of entry {index} ({configuration})"


def reason_of(error: Exception) -> str:
    """The text of an exception."""
    return str(error).strip() or "an exception"


def error_in_words(error: Exception) -> str:
    """The text of an exception, and then its class and place."""
    return f"{reason_of(error)} ({type(error).__name__} at {place_of(error)})"


def snapshot_in_words(snapshot: Snapshot | None) -> str:
    """Such as `a snapshot up to entry 10 (115 bytes, checksum 9b0f3d59)`."""
    if snapshot is None:
        return "no snapshot"
    return (
        f"a snapshot up to entry {snapshot.base.index} ({snapshot.size_bytes} bytes, checksum {snapshot.checksum:08x})"
    )
