"""Dispatches requests: refuses them, queues them for a transaction, answers them, or sends them to the cluster."""

from functools import partial

from tfraft.core.requests import ClientQuery
from tfraft.resp.commands.declaration import NOTHING, ClusterReply, ConnectionCommand, Order, answer_at_once, find
from tfraft.resp.commands.declaration import resolve as resolve_connection_command
from tfraft.resp.commands.hello import parse_login
from tfraft.resp.commands.table import CONNECTION_COMMANDS
from tfraft.resp.permissions import required_rank
from tfraft.resp.pipelined_writes import execute_run
from tfraft.resp.state import QUEUED, TOO_LARGE, ClientPause, ClientState, QueuedCommand, QueuedTransaction
from tfraft.resp.store_commands import args_for_store, check, is_write
from tfraft.security.rank import Rank
from tfraft.store import codec, replies
from tfraft.store.command import Command
from tfraft.store.commands import COMMANDS, MAX_COMMAND_BYTES, SHORT_BYTES
from tfraft.store.commands import find as find_in_store
from tfraft.store.extensions import EXTENSIONS

_OF_ANOTHER_PROTOCOL = (b"POST", b"HOST:")
_WHILE_SUBSCRIBED = frozenset(
    ["SUBSCRIBE", "UNSUBSCRIBE", "PSUBSCRIBE", "PUNSUBSCRIBE", "SSUBSCRIBE", "SUNSUBSCRIBE", "PING", "QUIT", "RESET"]
)
_ONLY_THESE = (
    b"ERR Can't execute '%b': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context"
)
_GREETINGS = ("AUTH", "HELLO", "SELECT")
_NO_AUTH = b"-NOAUTH Authentication required.\r\n"
_NOT_IN_TRANSACTION = b"-ERR Command not allowed inside a transaction\r\n"


def dispatch(client: ClientState, args: list[bytes]) -> bool:
    """Execute the command `args`. Returns False, without any effect, if it has to wait, for example for open reads.

    Requests that the client has sent after it are in `client.unprocessed`, and may be executed with it."""
    pause = client.server.pause
    if pause is not None and _waits_for_end(pause, client, args):
        pause.blocked_ids.add(client.connection_id)
        return False
    if client.subscriptions.are_any and client.in_resp2 and (refusal := _refusal_while_subscribed(args)):
        _refuse(client, args, refusal)
        return True
    # Connection commands and store commands have different names: an exact match in the store needs no further search.
    known = COMMANDS.get(args[0])
    own = None if known is not None else find(CONNECTION_COMMANDS, args)
    if own is not None:
        return _dispatch_connection_command(client, own, args)
    # Most commands have only the required arguments, and need no function call to be checked.
    is_short = sum(map(len, args)) <= SHORT_BYTES
    is_plain = known is not None and is_short and len(args) == known.min_args + 1
    found = known if known is not None and is_plain else check(args)
    if isinstance(found, bytes):
        _refuse(client, args, found)
        return True
    may_be_new = found.name in EXTENSIONS or (not is_plain and found.name == "SET")
    if may_be_new and (upgrade := client.server.gateway.upgrade) is not None:
        checked = upgrade.checked(found, args)
        if isinstance(checked, bytes):
            _answer_during_upgrade(client, found, args, checked)
            return True
        found, args = checked
    if client.transaction is not None:
        _queue(client, client.transaction, args, found)
        return True
    if found.wait is not None and (found.writes or found.wait(args) is not None):
        if client.replies.open_reads:
            return False
        client.record_command(found.name, args)
        client.server.blocked_clients.start(client, found, args)
        return True
    writes = found.writes and (found.is_read is None or is_write(found, args))
    if writes and client.replies.open_reads:
        return False
    if writes and is_short and client.unprocessed and execute_run(client, args):
        return True
    if client.tracking is not None and not writes:
        client.server.tracked.note_read(client, client.tracking, found.keys_in(args))
    client.record_command(found.name, args)
    if (found.in_resp2 and len(args) > found.in_resp2_from) or client.database:
        args = args_for_store(found, args, client.in_resp2, client.database)
    encoded = codec.encode(args)
    slot = client.slot()
    if writes:
        client.replies.open_writes += 1
        client.server.gateway.write([encoded], slot.on_write)
    else:
        client.send_read(encoded, slot)
    return True


def _answer_during_upgrade(client: ClientState, found: Command, args: list[bytes], reply: bytes) -> None:
    """Reply to a command that is not executed as long as some servers run an old version."""
    if reply.startswith(b"-"):
        _refuse(client, args, reply)
    else:
        client.record_command(found.name, args)
        client.slot().fill(reply)


def dispatch_guarded(client: ClientState, args: list[bytes]) -> bool:
    """Like `dispatch`, but refuses commands that the client may not run. Also returns False while a password is being
    checked."""
    authentication = client.authentication
    assert authentication is not None, "a server with users authenticates each client"
    # The most frequent case: users who may write may run all commands of the store.
    if args[0] in COMMANDS and authentication.rank >= Rank.WRITE:
        return dispatch(client, args)
    login = parse_login(args)
    if login is not None:
        if client.transaction is not None:
            client.refuse("AUTH", _NOT_IN_TRANSACTION)
            return True
        return authentication.is_checked(login) and dispatch(client, args)
    least, name = required_rank(args)
    if authentication.rank >= least:
        return dispatch(client, args)
    if authentication.user is None:
        client.refuse(name, _NO_AUTH)
        return True
    text = f"NOPERM this user has no permissions to run the '{name.lower()}' command"
    client.refuse(name, replies.error(text.encode()))
    return True


def _waits_for_end(pause: ClientPause, client: ClientState, args: list[bytes]) -> bool:
    """Whether `pause` blocks `args`. Commands that a client needs to connect and to end the pause are not blocked, nor
    are invalid ones, which only fail."""
    rank, name = required_rank(args)
    if not name or name in _GREETINGS or name.startswith("CLIENT|"):
        return False
    is_write = rank is Rank.WRITE
    if name == "EXEC" and client.transaction is not None:
        is_write = not client.transaction.only_reads
    return is_write or not pause.only_writes


def _refusal_while_subscribed(args: list[bytes]) -> bytes:
    """The error for a RESP2 subscriber that sends a command whose reply it would take for a message; empty if
    allowed."""
    own = find(CONNECTION_COMMANDS, args)
    found = check(args) if own is None else resolve_connection_command(own, args)
    if isinstance(found, bytes):
        return found
    return b"" if found.name in _WHILE_SUBSCRIBED else replies.error(_ONLY_THESE % found.name.lower().encode())


def _dispatch_connection_command(client: ClientState, own: ConnectionCommand, args: list[bytes]) -> bool:
    command = resolve_connection_command(own, args)
    if isinstance(command, bytes):
        _refuse(client, args, command)
        return True
    transaction = client.transaction
    if transaction is not None and not command.in_transaction:
        _queue(client, transaction, args, command)
        return True
    queue = client.replies
    if queue.open_reads and command.order in (Order.WRITE, Order.LAST):
        return False
    if queue.open_writes and command.order is Order.LAST:
        return False
    if command.is_due is not None and not command.is_due(client, args):
        return False
    client.record_command(command.name, args)
    _answer(client, command, args)
    return True


def _answer(client: ClientState, command: ConnectionCommand, args: list[bytes]) -> None:
    assert command.run is not None, "a command without one has subcommands, and no other arity"
    result = command.run(client, args)
    if isinstance(result, bytes):
        if result is not NOTHING:
            client.slot().fill(result)
    elif isinstance(result, ClusterReply):
        _ask_cluster(client, command.order, result)
    else:
        result.start(client.slot().fill)


def _ask_cluster(client: ClientState, order: Order, ask: ClusterReply) -> None:
    slot = client.slot(ask.then)
    request = ask.request
    if order is Order.FREE:
        client.server.gateway.request(request, slot.on_answer)
    elif isinstance(request, ClientQuery):
        client.send_read(request.query, slot)
    else:
        client.send_write(request, slot)


def _refuse(client: ClientState, args: list[bytes], error: bytes) -> None:
    """Reply with an error. A transaction that is being queued will be discarded."""
    if args[0].upper() in _OF_ANOTHER_PROTOCOL:
        client.server.log_foreign_protocol(client.identity.address)
        client.abort()
        return
    known = find(CONNECTION_COMMANDS, args) or find_in_store(args)
    client.refuse("" if known is None else known.name, error)


def _queue(
    client: ClientState, transaction: QueuedTransaction, args: list[bytes], command: Command | ConnectionCommand
) -> None:
    if isinstance(command, ConnectionCommand):
        if command.order in (Order.READ, Order.WRITE):
            _refuse(client, args, _NOT_IN_TRANSACTION)
            return
        queued = QueuedCommand(answer=partial(answer_at_once, command, client, args))
    else:
        queued = QueuedCommand(codec.encode(args_for_store(command, args, client.in_resp2, transaction.database)))
        writes = is_write(command, args)
        transaction.only_reads = transaction.only_reads and not writes
        if client.tracking is not None and not writes:
            transaction.read_keys += command.keys_in(args)
        transaction.size_bytes += len(queued.encoded)
    if (
        len(transaction.commands) >= client.server.limits.max_queued_commands
        or transaction.size_bytes > MAX_COMMAND_BYTES
    ):
        _refuse(client, args, TOO_LARGE)
        return
    transaction.commands.append(queued)
    client.record_command(command.name, args)
    client.slot().fill(QUEUED)
