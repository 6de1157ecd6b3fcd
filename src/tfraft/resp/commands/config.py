"""CONFIG: reads and changes the settings of this server. Changes are lost when it stops."""

from tfraft.resp.commands.declaration import Declarations
from tfraft.resp.commands.settings import ALIASES, OWN, REMEMBERED, Draft, names, value_of
from tfraft.resp.state import ClientState
from tfraft.security.rank import Rank
from tfraft.store import replies
from tfraft.store.failures import BadSyntax, CommandFailed
from tfraft.store.glob import compile_glob

command = Declarations("server")
command.container("CONFIG", "A container for commands about the settings of this server.", flags="unmonitored")

_FAILED = b"ERR CONFIG SET failed (possibly related to argument '%b') - %b"


@command("CONFIG GET pattern [pattern …]", arity=-3, flags="admin noscript loading stale", rank=Rank.ADMIN)
def get(client: ClientState, args: list[bytes]) -> bytes:
    """Return the settings whose names match a pattern."""
    globs = [compile_glob(pattern.lower()) for pattern in args[2:]]
    found = [name for name in names() if any(glob.matches(name.encode()) for glob in globs)]
    words = [word.encode() for name in found for word in (name, value_of(client.server, name))]
    return b"%%%d\r\n%b" % (len(found), b"".join(map(replies.bulk, words)))


@command("CONFIG SET name value [name value …]", arity=-4, flags="admin noscript loading stale", rank=Rank.ADMIN)
def set_(client: ClientState, args: list[bytes]) -> bytes:
    """Change settings of this server until it stops.

    If there is an error, none of them changes."""
    if len(args) % 2:
        raise BadSyntax
    draft = Draft(client.server)
    seen: set[str] = set()
    for word, value in zip(args[2::2], args[3::2], strict=True):
        shown = word.decode(errors="replace").lower()
        name = ALIASES.get(shown, shown)
        if name not in OWN and name not in REMEMBERED:
            raise CommandFailed(b"ERR Unknown option or number of arguments for CONFIG SET - '%b'" % word)
        fault = "duplicate parameter" if name in seen else draft.change(name, value.decode(errors="replace"))
        if fault is not None:
            raise CommandFailed(_FAILED % (word, fault.encode()))
        seen.add(name)
    draft.keep()
    return replies.OK


@command("CONFIG RESETSTAT", arity=2, flags="admin noscript loading stale", rank=Rank.ADMIN)
def resetstat(client: ClientState, args: list[bytes]) -> bytes:
    """Reset the statistics of INFO."""
    client.server.statistics.reset()
    return replies.OK


@command("CONFIG REWRITE", arity=2, flags="admin noscript loading stale", rank=Rank.ADMIN)
def rewrite(client: ClientState, args: list[bytes]) -> bytes:
    """Return an error, since there is no configuration file."""
    raise CommandFailed(b"ERR The server is running without a config file")
