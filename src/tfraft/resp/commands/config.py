"""CONFIG: reads and changes the settings of this server. Changes are lost when it stops."""

from tfraft.resp.commands.declaration import ConnectionCommand, container
from tfraft.resp.commands.settings import ALIASES, OWN, REMEMBERED, Draft, names, value_of
from tfraft.resp.state import ClientState
from tfraft.store import replies
from tfraft.store.glob import compile_glob


def get(client: ClientState, args: list[bytes]) -> bytes:
    """CONFIG GET: return the settings whose names match one of the patterns."""
    globs = [compile_glob(pattern.lower()) for pattern in args[2:]]
    found = [name for name in names() if any(glob.matches(name.encode()) for glob in globs)]
    words = [word.encode() for name in found for word in (name, value_of(client.server, name))]
    return b"%%%d\r\n%b" % (len(found), b"".join(map(replies.bulk, words)))


def set_(client: ClientState, args: list[bytes]) -> bytes:
    """CONFIG SET: change all given settings, or none if there is an error."""
    if len(args) % 2:
        return replies.SYNTAX_ERROR
    draft = Draft(client.server)
    seen: set[str] = set()
    for word, value in zip(args[2::2], args[3::2], strict=True):
        shown = word.decode(errors="replace").lower()
        name = ALIASES.get(shown, shown)
        if name not in OWN and name not in REMEMBERED:
            return replies.error(b"ERR Unknown option or number of arguments for CONFIG SET - '%b'" % word)
        fault = "duplicate parameter" if name in seen else draft.change(name, value.decode(errors="replace"))
        if fault is not None:
            return _failed(word, fault)
        seen.add(name)
    draft.keep()
    return replies.OK


def _failed(name: bytes, reason: str) -> bytes:
    return replies.error(b"ERR CONFIG SET failed (possibly related to argument '%b') - %b" % (name, reason.encode()))


def resetstat(client: ClientState, args: list[bytes]) -> bytes:
    """CONFIG RESETSTAT: reset the counters of INFO."""
    client.server.statistics.reset()
    return replies.OK


def rewrite(client: ClientState, args: list[bytes]) -> bytes:
    """CONFIG REWRITE: refused, since changes by CONFIG SET are not saved."""
    return b"-ERR The server is running without a config file\r\n"


COMMANDS = (
    container(
        "CONFIG",
        "A container for commands about the settings of this server.",
        "server",
        (
            ConnectionCommand(
                name="CONFIG|GET",
                usage="CONFIG GET pattern [pattern …]",
                summary="Return the settings whose names match a pattern.",
                group="server",
                run=get,
                min_args=1,
                max_args=None,
            ),
            ConnectionCommand(
                name="CONFIG|SET",
                usage="CONFIG SET name value [name value …]",
                summary="Change settings of this server until it stops.",
                group="server",
                run=set_,
                min_args=2,
                max_args=None,
            ),
            ConnectionCommand(
                "CONFIG|RESETSTAT", "CONFIG RESETSTAT", "Reset the statistics of INFO.", "server", resetstat
            ),
            ConnectionCommand(
                "CONFIG|REWRITE",
                "CONFIG REWRITE",
                "Return an error, since there is no configuration file.",
                "server",
                rewrite,
            ),
        ),
    ),
)
