"""Simple commands that only concern the connection: PING, ECHO, SELECT, QUIT, RESET, TIME."""

from tfraft.adapters.security.rank import Rank
from tfraft.resp.commands.declaration import ConnectionDeclarations, Order
from tfraft.resp.state import QUEUED, TOO_LARGE, ClientState, QueuedCommand, ReplyMode
from tfraft.store import replies
from tfraft.store.failures import CommandFailed
from tfraft.store.selection import parse_database

command = ConnectionDeclarations("connection", "@connection")


@command("PING [message]", arity=-1, max_args=1, flags="fast while_subscribed", rank=Rank.READ)
def ping(client: ClientState, args: list[bytes]) -> bytes:
    """Return PONG, or the message.

    A RESP2 subscriber gets it in the form of a message."""
    if client.subscriptions.are_any and client.in_resp2:
        return replies.array([replies.bulk(b"pong"), replies.bulk(args[1] if len(args) > 1 else b"")])
    return replies.bulk(args[1]) if len(args) > 1 else b"+PONG\r\n"


@command("ECHO message", arity=2, flags="loading stale fast", rank=Rank.READ)
def echo(client: ClientState, args: list[bytes]) -> bytes:
    """Return the message."""
    return replies.bulk(args[1])


@command("SELECT index", arity=2, flags="loading stale fast during_pause not_queued", rank=Rank.READ)
def select(client: ClientState, args: list[bytes]) -> bytes:
    """Use the database with this number, from 0 to 15.

    Within a transaction, it applies to the commands queued after it."""
    transaction = client.transaction
    if transaction is None:
        client.database = parse_database(args[1])
        return replies.OK
    if len(transaction.commands) >= client.server.limits.max_queued_commands:
        transaction.is_aborted = True
        return TOO_LARGE
    try:
        transaction.database = parse_database(args[1])
        reply = replies.OK
    except CommandFailed as failure:  # As in Redis, the error is part of the reply to EXEC.
        reply = failure.reply
    transaction.commands.append(QueuedCommand(answer=lambda: reply))
    return QUEUED


@command(
    "QUIT",
    arity=-1,
    flags="noscript loading stale fast no_auth allow_busy while_subscribed not_queued",
    rank=Rank.UNAUTHENTICATED,
)
def quit_(client: ClientState, args: list[bytes]) -> bytes:
    """Close the connection.

    No further requests are executed, and all replies are sent first."""
    client.close()
    return replies.OK


@command(
    "RESET",
    arity=1,
    flags="noscript loading stale fast no_auth allow_busy while_subscribed not_queued unmonitored",
    rank=Rank.UNAUTHENTICATED,
    order=Order.LAST,
)
def reset(client: ClientState, args: list[bytes]) -> bytes:
    """Reset the connection to its initial state."""
    # If CLIENT REPLY SKIP came just before, the reply to RESET is skipped, although `reset` turns replies on.
    is_skipped = client.reply_mode is ReplyMode.SKIP_NEXT
    client.reset()
    if is_skipped:
        client.reply_mode = ReplyMode.SKIP_NEXT
    if client.authentication is not None:
        client.authentication.log_out()
    return b"+RESET\r\n"


@command("TIME", arity=1, flags="loading stale fast", rank=Rank.READ, group="server", categories="")
def time(client: ClientState, args: list[bytes]) -> bytes:
    """Return the time of this server."""
    seconds, microseconds = divmod(client.server.wall_clock_us(), 1_000_000)
    return replies.array([replies.bulk(b"%d" % seconds), replies.bulk(b"%d" % microseconds)])
