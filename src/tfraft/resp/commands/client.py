"""CLIENT: reads and changes the properties of a connection."""

from tfraft.adapters.security.rank import Rank
from tfraft.resp.commands.declaration import NOTHING, ConnectionDeclarations
from tfraft.resp.commands.login import check_name
from tfraft.resp.state import ClientState, ReplyMode
from tfraft.store import replies
from tfraft.store.failures import BadSyntax, CommandFailed

command = ConnectionDeclarations("connection", "@connection")
command.container("CLIENT", "A container for commands about client connections.", flags="during_pause", categories="")

_LIBRARY_OPTIONS = (b"LIB-NAME", b"LIB-VER")


@command("CLIENT ID", arity=2, flags="noscript loading stale", rank=Rank.READ)
def get_id(client: ClientState, args: list[bytes]) -> bytes:
    """Return the id of this connection.

    It is never used again."""
    return replies.integer(client.connection_id)


@command("CLIENT GETNAME", arity=2, flags="noscript loading stale", rank=Rank.READ)
def getname(client: ClientState, args: list[bytes]) -> bytes:
    """Return the name of this connection."""
    return replies.bulk(client.name) if client.name else replies.NIL


@command("CLIENT SETNAME name", arity=3, flags="noscript loading stale", rank=Rank.READ)
def setname(client: ClientState, args: list[bytes]) -> bytes:
    """Set the name of this connection.

    CLIENT LIST shows it. An empty one removes it."""
    check_name(args[2])
    client.name = args[2]
    return replies.OK


@command("CLIENT SETINFO (LIB-NAME name | LIB-VER version)", arity=4, flags="noscript loading stale", rank=Rank.READ)
def setinfo(client: ClientState, args: list[bytes]) -> bytes:
    """Set the name or the version of the client library."""
    option = args[2].upper()
    if option not in _LIBRARY_OPTIONS:
        raise CommandFailed(b"ERR Unrecognized option '%b'" % args[2])
    check_name(args[3], option.lower())
    client.identity.library[option] = args[3]
    return replies.OK


@command("CLIENT REPLY (ON | OFF | SKIP)", arity=3, flags="noscript loading stale", rank=Rank.READ)
def reply(client: ClientState, args: list[bytes]) -> bytes:
    """Choose which commands get a reply."""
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
            raise BadSyntax
    return NOTHING


@command("CLIENT NO-EVICT (ON | OFF)", arity=3, flags="admin noscript loading stale", rank=Rank.READ)
def no_evict(client: ClientState, args: list[bytes]) -> bytes:
    """No effect: clients are never evicted."""
    return _on_or_off(args[2])


@command("CLIENT NO-TOUCH (ON | OFF)", arity=3, flags="noscript loading stale", rank=Rank.READ)
def no_touch(client: ClientState, args: list[bytes]) -> bytes:
    """No effect: keys are never evicted."""
    return _on_or_off(args[2])


def _on_or_off(word: bytes) -> bytes:
    if word.upper() not in (b"ON", b"OFF"):
        raise BadSyntax
    return replies.OK
