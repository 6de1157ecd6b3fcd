"""The CLIENT subcommands for client-side caching."""

from collections.abc import Sequence
from typing import Final

from tfraft.record import record
from tfraft.resp.commands.declaration import ConnectionCommand
from tfraft.resp.limits import MAX_SUBSCRIBED_BYTES
from tfraft.resp.state import ClientState
from tfraft.resp.tracking import OPT_IN, OPT_OUT, Tracking
from tfraft.store import replies
from tfraft.store.numbers import parse_integer
from tfraft.store.replies import NOT_AN_INTEGER, bulks

_FLAGS: Final = frozenset((b"BCAST", OPT_IN, OPT_OUT, b"NOLOOP"))

_ONE_REDIRECTION: Final = b"-ERR A client can only redirect to a single other client\r\n"
_NO_SUCH_CLIENT: Final = b"-ERR The client ID you want redirect to does not exist\r\n"
_PREFIX_WITHOUT_BCAST: Final = b"-ERR PREFIX option requires BCAST mode to be enabled\r\n"
_BCAST_AND_CHOICE: Final = b"-ERR OPTIN and OPTOUT are not compatible with BCAST\r\n"
_BOTH_CHOICES: Final = b"-ERR You can't specify both OPTIN mode and OPTOUT mode\r\n"
_SWITCH: Final = (
    b"-ERR You can't switch %b before disabling tracking for this client, and then re-enabling it with a different "
    b"mode.\r\n"
)
_OVERLAP: Final = b"ERR Prefix '%b' overlaps with %b prefix '%b'. Prefixes for a single client must not overlap."
_TOO_LONG: Final = b"-ERR the prefixes of a client may have at most %d bytes\r\n" % MAX_SUBSCRIBED_BYTES

_NOT_TRACKING: Final = (
    b"-ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled\r\n"
)
_WRONG_MODE: Final = b"ERR CLIENT CACHING %b is only valid when tracking is enabled in %b mode."


@record
class _Options:
    redirect: int
    flags: set[bytes]
    prefixes: list[bytes]


def tracking(client: ClientState, args: list[bytes]) -> bytes:
    """CLIENT TRACKING: send messages about changes to the keys that the client reads, or stop it."""
    options = _parse(client, args[3:])
    if isinstance(options, bytes):
        return options
    match args[2].upper():
        case b"ON":
            return _enable(client, options)
        case b"OFF":
            client.stop_tracking()
            return replies.OK
        case _:
            return replies.SYNTAX_ERROR


def _parse(client: ClientState, words: list[bytes]) -> _Options | bytes:
    """The options, or an error reply."""
    redirect, flags, prefixes = 0, set(), []
    rest = iter(words)
    for word in rest:
        option = word.upper()
        if option in _FLAGS:
            flags.add(option)
            continue
        value = next(rest, None)
        if value is None or option not in (b"REDIRECT", b"PREFIX"):
            return replies.SYNTAX_ERROR
        if option == b"PREFIX":
            prefixes.append(value)
            continue
        number = parse_integer(value)
        if redirect or number is None:
            return _ONE_REDIRECTION if redirect else NOT_AN_INTEGER
        if number not in client.server.clients:
            return _NO_SUCH_CLIENT
        redirect = number
    return _Options(redirect, flags, prefixes)


def _enable(client: ClientState, options: _Options) -> bytes:
    flags, before = options.flags, client.tracking
    is_broadcast, choice = b"BCAST" in flags, b"".join(flags & {OPT_IN, OPT_OUT})
    if options.prefixes and not is_broadcast:
        return _PREFIX_WITHOUT_BCAST
    if before is not None and before.is_broadcast is not is_broadcast:
        return _SWITCH % b"BCAST mode on/off"
    if is_broadcast and choice:
        return _BCAST_AND_CHOICE
    if flags >= {OPT_IN, OPT_OUT}:
        return _BOTH_CHOICES
    if before is not None and choice and before.choice and choice != before.choice:
        return _SWITCH % b"OPTIN/OPTOUT mode"
    prefixes = before.prefixes if before is not None else ()
    if overlap := _overlap(options.prefixes, prefixes):
        return overlap
    if is_broadcast:
        prefixes = tuple(dict.fromkeys((*prefixes, *(options.prefixes or [b""]))))
    if sum(map(len, prefixes)) > MAX_SUBSCRIBED_BYTES:
        return _TOO_LONG
    client.server.tracked.start(
        client, Tracking(options.redirect, choice, is_broadcast, prefixes, has_noloop=b"NOLOOP" in flags)
    )
    return replies.OK


def _overlap(prefixes: Sequence[bytes], existing: Sequence[bytes]) -> bytes:
    """The error if one of the new prefixes begins with another one, or the other way round; empty if none does."""
    for place, prefix in enumerate(prefixes):
        for which, others in ((b"an existing", existing), (b"another provided", prefixes[place + 1 :])):
            for other in others:
                if prefix.startswith(other) or other.startswith(prefix):
                    return replies.error(_OVERLAP % (prefix, which, other))
    return b""


def caching(client: ClientState, args: list[bytes]) -> bytes:
    """CLIENT CACHING: choose whether the keys of the next command are tracked."""
    if client.tracking is None:
        return _NOT_TRACKING
    client.tracking.is_chosen = False
    word = args[2].upper()
    if word not in (b"YES", b"NO"):
        return replies.SYNTAX_ERROR
    mode = OPT_IN if word == b"YES" else OPT_OUT
    if client.tracking.choice != mode:
        return replies.error(_WRONG_MODE % (word, mode))
    client.tracking.is_chosen = True
    return replies.OK


def getredir(client: ClientState, args: list[bytes]) -> bytes:
    """CLIENT GETREDIR: return the id of the client that gets the messages; 0 for this one, -1 without tracking."""
    return replies.integer(-1 if client.tracking is None else client.tracking.redirect)


def trackinginfo(client: ClientState, args: list[bytes]) -> bytes:
    """CLIENT TRACKINGINFO: return the options of CLIENT TRACKING."""
    options, flags = client.tracking, [b"off"]
    if options is not None:
        flags = [b"on", b"bcast" * options.is_broadcast, options.choice.lower(), b"noloop" * options.has_noloop]
        flags.append(b"broken_redirect" * options.is_redirect_broken)
    shown = [flag for flag in flags if flag]
    fields = (
        (b"flags", b"~" + bulks(shown)[1:]),
        (b"redirect", getredir(client, args)),
        (b"prefixes", bulks(() if options is None else options.prefixes)),
    )
    return b"%%3\r\n%b" % b"".join(replies.bulk(name) + value for name, value in fields)


COMMANDS = (
    ConnectionCommand(
        name="CLIENT|CACHING",
        usage="CLIENT CACHING (YES | NO)",
        summary="Choose whether the keys of the next command are tracked.",
        group="connection",
        run=caching,
        min_args=1,
        max_args=1,
    ),
    ConnectionCommand(
        "CLIENT|GETREDIR",
        "CLIENT GETREDIR",
        "Return the id of the client to which invalidation messages are redirected.",
        "connection",
        getredir,
    ),
    ConnectionCommand(
        name="CLIENT|TRACKING",
        usage="CLIENT TRACKING (ON | OFF) [REDIRECT id] [PREFIX prefix …] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]",
        summary="Get a message when a key that was read changes, for client-side caching.",
        group="connection",
        run=tracking,
        min_args=1,
        max_args=None,
    ),
    ConnectionCommand(
        "CLIENT|TRACKINGINFO", "CLIENT TRACKINGINFO", "Return the options of tracking.", "connection", trackinginfo
    ),
)
