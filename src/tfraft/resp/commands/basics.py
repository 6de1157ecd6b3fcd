"""Simple commands that only concern the connection: PING, ECHO, SELECT, QUIT, RESET, TIME."""

from tfraft.resp.commands.declaration import ConnectionCommand
from tfraft.resp.state import QUEUED, TOO_LARGE, ClientState, QueuedCommand
from tfraft.store import replies
from tfraft.store.failures import CommandFailed
from tfraft.store.selection import DATABASES, parse_database


def ping(client: ClientState, args: list[bytes]) -> bytes:
    """PING: return PONG or the argument; to a RESP2 subscriber, in the form of a message."""
    if client.subscriptions.are_any and client.in_resp2:
        return replies.array([replies.bulk(b"pong"), replies.bulk(args[1] if len(args) > 1 else b"")])
    return replies.bulk(args[1]) if len(args) > 1 else b"+PONG\r\n"


def echo(client: ClientState, args: list[bytes]) -> bytes:
    """ECHO: return the argument."""
    return replies.bulk(args[1])


def select(client: ClientState, args: list[bytes]) -> bytes:
    """SELECT: use another database. Within a transaction, it applies to the commands queued after it."""
    number: int | bytes
    try:
        number = parse_database(args[1])
    except CommandFailed as failure:
        number = failure.reply
    upgrade = client.server.gateway.upgrade
    if number in range(1, DATABASES) and upgrade is not None:
        number = replies.error(b"ERR " + upgrade.reason("SELECT").encode())
    transaction = client.transaction
    if transaction is None:
        if isinstance(number, bytes):
            return number
        client.database = number
        return replies.OK
    if len(transaction.commands) >= client.server.limits.max_queued_commands:
        transaction.is_aborted = True
        return TOO_LARGE
    reply = number if isinstance(number, bytes) else replies.OK
    transaction.commands.append(QueuedCommand(answer=lambda: reply))
    if isinstance(number, int):
        transaction.database = number
    return QUEUED


def quit_(client: ClientState, args: list[bytes]) -> bytes:
    """QUIT: execute no further requests, and close the connection when all replies are sent."""
    client.close()
    return replies.OK


def reset(client: ClientState, args: list[bytes]) -> bytes:
    """RESET: reset the connection to its initial state."""
    client.reset()
    if client.authentication is not None:
        client.authentication.log_out()
    return b"+RESET\r\n"


def time(client: ClientState, args: list[bytes]) -> bytes:
    """TIME: return the clock of this server, as seconds since 1970 and microseconds."""
    seconds, microseconds = divmod(client.server.wall_clock_us(), 1_000_000)
    return replies.array([replies.bulk(b"%d" % seconds), replies.bulk(b"%d" % microseconds)])


COMMANDS = (
    ConnectionCommand("PING", "PING [message]", "Return PONG, or the message.", "connection", ping, max_args=1),
    ConnectionCommand("ECHO", "ECHO message", "Return the message.", "connection", echo, min_args=1, max_args=1),
    ConnectionCommand(
        name="SELECT",
        usage="SELECT index",
        summary="Use the database with this number, from 0 to 15.",
        group="connection",
        run=select,
        min_args=1,
        max_args=1,
        in_transaction=True,
    ),
    ConnectionCommand("QUIT", "QUIT", "Close the connection.", "connection", quit_, max_args=None, in_transaction=True),
    ConnectionCommand(
        "RESET", "RESET", "Reset the connection to its initial state.", "connection", reset, in_transaction=True
    ),
    ConnectionCommand("TIME", "TIME", "Return the time of this server.", "server", time),
)
