"""MULTI, EXEC, DISCARD, WATCH and UNWATCH: a transaction is one log entry, executed atomically.

WATCH reads the versions of its keys, and EXEC includes these versions in the log entry. They are compared with the
current versions when the entry is applied, so all servers get the same result.
"""

from functools import partial

from tfraft.adapters.security.rank import Rank
from tfraft.core.requests import ClientQuery, ClientRequest
from tfraft.resp.commands.declaration import ClusterReply, ConnectionDeclarations, DelayedReply, Order, Result
from tfraft.resp.commands.pubsub import may_publish
from tfraft.resp.protocol.resp2 import NIL_ARRAY, end_of_reply
from tfraft.resp.state import ClientState, QueuedTransaction
from tfraft.store import codec, replies
from tfraft.store.command import ALL_KEYS
from tfraft.store.failures import CommandFailed
from tfraft.store.selection import in_database
from tfraft.store.transactions import transaction as words_of
from tfraft.store.transactions import version_in

command = ConnectionDeclarations("transactions", "@transaction")

_ABORTED = b"EXECABORT Transaction discarded because of previous errors."
_DISCARDED = b"-EXECABORT Transaction discarded because of: "
_WRONG_ARITY = b"EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command"
_LOST = b"-ERR the transaction was executed, but this reply is lost: the replies are too large\r\n"


@command("MULTI", arity=1, flags="noscript loading stale fast allow_busy not_queued", rank=Rank.READ)
def multi(client: ClientState, args: list[bytes]) -> bytes:
    """Begin a transaction."""
    if client.transaction is not None:
        raise CommandFailed(b"ERR MULTI calls can not be nested")
    client.transaction = QueuedTransaction(client.database)
    return replies.OK


@command("DISCARD", arity=1, flags="noscript loading stale fast allow_busy not_queued", rank=Rank.READ)
def discard(client: ClientState, args: list[bytes]) -> bytes:
    """Discard the transaction.

    The watched keys are forgotten, too."""
    if client.transaction is None:
        raise CommandFailed(b"ERR DISCARD without MULTI")
    client.transaction = None
    client.unwatch()
    return replies.OK


def _has_writes(client: ClientState) -> bool:
    return client.transaction is not None and client.transaction.changes_data


@command(
    "EXEC",
    arity=1,
    flags="noscript loading stale skip_slowlog checks_arity not_queued",
    rank=Rank.READ,
    order=Order.WRITE,
    is_due=may_publish,
    is_write=_has_writes,
)
def exec_(client: ClientState, args: list[bytes]) -> Result:
    """Execute the transaction, unless a watched key has changed."""
    if len(args) > 1:
        client.transaction = None
        client.unwatch()
        raise CommandFailed(_WRONG_ARITY)
    return execute(client, ClientRequest(b""))


def execute(client: ClientState, request: ClientRequest) -> Result:
    """Execute the transaction of `client`, in the session of `request` if it has one."""
    transaction = client.transaction
    watch_failed = client.watch_failed
    watched = [(key, version_in(database, version)) for (database, key), version in client.watched.items()]
    if transaction is None:
        raise CommandFailed(b"ERR EXEC without MULTI")
    client.transaction = None
    client.unwatch()
    if transaction.is_aborted or watch_failed:
        raise CommandFailed(_ABORTED)
    tag = b""
    if client.tracking is not None:
        tracked = client.server.tracked
        reads = client.tracking.wants_reads
        tracked.add(client, transaction.read_keys if reads else ())
        writes = transaction.may_write or not transaction.only_reads
        tag = tracked.client_tag(client, writes=writes, reads=reads and transaction.has_script)
    commands = [queued.encoded for queued in transaction.commands if queued.encoded]
    then = partial(_reply, client, transaction, NIL_ARRAY if client.in_resp2 else replies.NIL)
    if not commands and not watched and not request.client_id:
        make_reply = partial(then, replies.array([]))
        # The slot for the reply must exist first. Otherwise, a message that the client publishes to itself would
        # precede the reply.
        return DelayedReply(lambda fill: fill(make_reply()), make_reply)
    # Connection commands, such as HELLO and SELECT, take effect when the transaction is answered.
    changes_connection = len(commands) < len(transaction.commands)
    encoded = codec.encode(words_of(watched, commands))
    seems_to_read = transaction.only_reads and not request.client_id and not tag
    if seems_to_read and not transaction.may_write:
        return ClusterReply(ClientQuery(encoded), then, changes_connection=changes_connection)
    write_request = ClientRequest(encoded, request.client_id, request.sequence_num, request.lowest_unanswered)
    return ClusterReply(
        write_request, then, tag=tag, seems_to_read=seems_to_read, changes_connection=changes_connection
    )


def _reply(client: ClientState, transaction: QueuedTransaction, nil: bytes, reply: bytes) -> bytes:
    """The reply to EXEC: runs the queued connection commands, and merges their replies with the store's `reply`.

    `nil` is the reply if a watched key has changed."""
    if reply == replies.NIL:
        return nil
    if reply.startswith(b"-OOM "):
        return _DISCARDED + reply[1:]
    server = client.server
    for name, database, keys in transaction.lookups:
        server.record_lookups(name, database, len(keys), server.gateway.store.missing_keys(database, keys))
    if replies.TOO_LARGE in reply and (transaction.may_write or not transaction.only_reads):
        reply = _with_lost_replies(reply)
    commands = transaction.commands
    if not reply.startswith(b"*") or all(queued.encoded for queued in commands):
        return reply
    client.database = transaction.database
    parts = []
    offset = reply.index(b"\n") + 1  # After the header of the array.
    for queued in commands:
        if queued.answer is not None:
            parts.append(queued.answer())
        elif offset < len(reply):  # In a session, the stored reply may be that of an earlier, shorter transaction.
            end = end_of_reply(reply, offset)
            parts.append(reply[offset:end])
            offset = end
    if client.connection_id not in server.clients:
        client.close()  # The client has disconnected, so end the subscriptions that the transaction has just made.
    return replies.array(parts)


def _with_lost_replies(reply: bytes) -> bytes:
    """Replace each reply that was too large with an error that says that the transaction was executed."""
    parts = []
    offset = reply.index(b"\n") + 1
    while offset < len(reply):
        end = end_of_reply(reply, offset)
        part = reply[offset:end]
        parts.append(_LOST if part == replies.TOO_LARGE else part)
        offset = end
    return replies.array(parts) if parts else reply


@command.like(multi, "WATCH key [key …]", arity=-2, order=Order.READ, keys=ALL_KEYS)
def watch(client: ClientState, args: list[bytes]) -> ClusterReply:
    """Abort the next transaction if one of these keys changes before it."""
    if client.transaction is not None:
        raise CommandFailed(b"ERR WATCH inside MULTI is not allowed")
    keys = args[1:]
    query = ClientQuery(codec.encode(in_database(client.database, [b"TF.VERSIONS", *keys])))
    return ClusterReply(query, partial(_record_versions, client, client.database, keys), changes_connection=True)


def _record_versions(client: ClientState, database: int, keys: list[bytes], reply: bytes) -> bytes:
    versions = replies.parse(reply)
    if not isinstance(versions, list):
        client.watch_failed = True  # EXEC could not check the keys.
        return reply
    for key, version in zip(keys, versions, strict=True):
        assert isinstance(version, int), "TF.VERSIONS returns numbers"
        client.watched.setdefault((database, key), version)
    return replies.OK


@command("UNWATCH", arity=1, flags="noscript loading stale fast allow_busy", rank=Rank.READ)
def unwatch(client: ClientState, args: list[bytes]) -> bytes:
    """Stop watching all keys."""
    client.unwatch()
    return replies.OK
