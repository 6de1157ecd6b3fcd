"""CLIENT: reads and changes the properties of a connection."""

from tfraft.resp.commands.clients import COMMANDS as OF_OTHERS
from tfraft.resp.commands.declaration import NOTHING, ConnectionCommand, container
from tfraft.resp.commands.hello import BAD_NAME, is_valid_name
from tfraft.resp.commands.tracking import COMMANDS as OF_TRACKING
from tfraft.resp.state import ClientState, ReplyMode
from tfraft.store import replies
from tfraft.store.numbers import parse_integer

_LIBRARY = (b"LIB-NAME", b"LIB-VER")
_ONLY_WRITES = {b"WRITE": True, b"ALL": False}


def get_id(client: ClientState, args: list[bytes]) -> bytes:
    """CLIENT ID: return the id of this connection, which is never used again."""
    return replies.integer(client.connection_id)


def getname(client: ClientState, args: list[bytes]) -> bytes:
    """CLIENT GETNAME: return the name, or nil."""
    return replies.bulk(client.name) if client.name else replies.NIL


def setname(client: ClientState, args: list[bytes]) -> bytes:
    """CLIENT SETNAME: set the name shown in CLIENT LIST; an empty one removes it."""
    if not is_valid_name(args[2]):
        return BAD_NAME
    client.name = args[2]
    return replies.OK


def setinfo(client: ClientState, args: list[bytes]) -> bytes:
    """CLIENT SETINFO: set the name or version of the client library shown in CLIENT LIST."""
    option = args[2].upper()
    if option not in _LIBRARY:
        return replies.error(b"ERR Unrecognized option '%b'" % args[2])
    if not is_valid_name(args[3]):
        return replies.error(b"ERR %b cannot contain spaces, newlines or special characters." % option.lower())
    client.identity.library[option] = args[3]
    return replies.OK


def reply(client: ClientState, args: list[bytes]) -> bytes:
    """CLIENT REPLY: turn replies on or off, or skip the next one."""
    match args[2].upper():
        case b"ON":
            client.reply_mode = ReplyMode.ON
            return replies.OK
        case b"OFF":
            client.reply_mode = ReplyMode.OFF
        case b"SKIP":
            if client.reply_mode is ReplyMode.ON:
                client.reply_mode = ReplyMode.SKIP_NEXT
        case _:
            return replies.SYNTAX_ERROR
    return NOTHING


def on_or_off(client: ClientState, args: list[bytes]) -> bytes:
    """CLIENT NO-EVICT, CLIENT NO-TOUCH: accepted without effect, since clients and keys are never evicted."""
    return replies.OK if args[2].upper() in (b"ON", b"OFF") else replies.SYNTAX_ERROR


def pause(client: ClientState, args: list[bytes]) -> bytes:
    """CLIENT PAUSE: delay all commands of clients, or only writes, for the given number of milliseconds."""
    only_writes = _ONLY_WRITES.get(args[3].upper()) if len(args) > 3 else False
    if only_writes is None:
        return b"-ERR CLIENT PAUSE mode must be WRITE or ALL\r\n"
    timeout_ms = parse_integer(args[2])
    if timeout_ms is None:
        return b"-ERR timeout is not an integer or out of range\r\n"
    if timeout_ms < 0:
        return b"-ERR timeout is negative\r\n"
    client.server.pause_clients(timeout_ms / 1000, only_writes=only_writes)
    return replies.OK


def unpause(client: ClientState, args: list[bytes]) -> bytes:
    """CLIENT UNPAUSE: end the pause."""
    client.server.resume_clients()
    return replies.OK


COMMANDS = (
    container(
        "CLIENT",
        "A container for commands about client connections.",
        "connection",
        (
            ConnectionCommand("CLIENT|ID", "CLIENT ID", "Return the id of this connection.", "connection", get_id),
            ConnectionCommand(
                "CLIENT|GETNAME", "CLIENT GETNAME", "Return the name of this connection.", "connection", getname
            ),
            ConnectionCommand(
                "CLIENT|SETNAME", "CLIENT SETNAME name", "Set the name of this connection.", "connection", setname, 1, 1
            ),
            ConnectionCommand(
                name="CLIENT|SETINFO",
                usage="CLIENT SETINFO (LIB-NAME name | LIB-VER version)",
                summary="Set the name or the version of the client library.",
                group="connection",
                run=setinfo,
                min_args=2,
                max_args=2,
            ),
            ConnectionCommand(
                name="CLIENT|REPLY",
                usage="CLIENT REPLY (ON | OFF | SKIP)",
                summary="Choose which commands get a reply.",
                group="connection",
                run=reply,
                min_args=1,
                max_args=1,
            ),
            ConnectionCommand(
                name="CLIENT|NO-EVICT",
                usage="CLIENT NO-EVICT (ON | OFF)",
                summary="No effect: clients are never evicted.",
                group="connection",
                run=on_or_off,
                min_args=1,
                max_args=1,
            ),
            ConnectionCommand(
                name="CLIENT|NO-TOUCH",
                usage="CLIENT NO-TOUCH (ON | OFF)",
                summary="No effect: keys are never evicted.",
                group="connection",
                run=on_or_off,
                min_args=1,
                max_args=1,
            ),
            *OF_OTHERS,
            ConnectionCommand(
                name="CLIENT|PAUSE",
                usage="CLIENT PAUSE milliseconds [WRITE | ALL]",
                summary="Delay all commands of clients, or only writes.",
                group="connection",
                run=pause,
                min_args=1,
                max_args=2,
            ),
            ConnectionCommand("CLIENT|UNPAUSE", "CLIENT UNPAUSE", "End CLIENT PAUSE.", "connection", unpause),
            *OF_TRACKING,
        ),
    ),
)
