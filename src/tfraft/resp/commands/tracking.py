"""The CLIENT subcommands for client-side caching. `resp/tracking.py` explains the mechanism."""

from collections.abc import Sequence
from typing import Final

from tfraft.adapters.security.rank import Rank
from tfraft.resp.commands.declaration import ConnectionDeclarations
from tfraft.resp.limits import MAX_SUBSCRIBED_BYTES
from tfraft.resp.state import ClientState
from tfraft.resp.tracking import OPT_IN, OPT_OUT, Tracking
from tfraft.store import replies
from tfraft.store.arguments import to_integer
from tfraft.store.failures import BadSyntax, CommandFailed
from tfraft.store.replies import bulks
from tfraft.support.record import record

command = ConnectionDeclarations("connection", "@connection")

_FLAGS: Final = frozenset((b"BCAST", OPT_IN, OPT_OUT, b"NOLOOP"))

_ONE_REDIRECTION: Final = b"ERR A client can only redirect to a single other client"
_NO_SUCH_CLIENT: Final = b"ERR The client ID you want redirect to does not exist"
_PREFIX_WITHOUT_BCAST: Final = b"ERR PREFIX option requires BCAST mode to be enabled"
_BCAST_AND_CHOICE: Final = b"ERR OPTIN and OPTOUT are not compatible with BCAST"
_BOTH_CHOICES: Final = b"ERR You can't specify both OPTIN mode and OPTOUT mode"
_CANNOT_SWITCH: Final = (
    b"ERR You can't switch %b before disabling tracking for this client, and then re-enabling it with a different mode."
)
_OVERLAP: Final = b"ERR Prefix '%b' overlaps with %b prefix '%b'. Prefixes for a single client must not overlap."
_TOO_LONG: Final = b"ERR the prefixes of a client may have at most %d bytes" % MAX_SUBSCRIBED_BYTES

_NOT_TRACKING: Final = (
    b"ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled"
)
_WRONG_MODE: Final = b"ERR CLIENT CACHING %b is only valid when tracking is enabled in %b mode."


@record
class _Options:
    redirect: int
    flags: set[bytes]
    prefixes: list[bytes]


@command("CLIENT CACHING (YES | NO)", arity=3, flags="noscript loading stale", rank=Rank.READ)
def caching(client: ClientState, args: list[bytes]) -> bytes:
    """Choose whether the keys of the next command are tracked."""
    if client.tracking is None:
        raise CommandFailed(_NOT_TRACKING)
    word = args[2].upper()
    if word not in (b"YES", b"NO"):
        raise BadSyntax
    mode = OPT_IN if word == b"YES" else OPT_OUT
    if client.tracking.choice != mode:
        raise CommandFailed(_WRONG_MODE % (word, mode))
    client.tracking.is_chosen = True
    return replies.OK


@command("CLIENT GETREDIR", arity=2, flags="noscript loading stale", rank=Rank.READ)
def getredir(client: ClientState, args: list[bytes]) -> bytes:
    """Return the id of the client to which invalidation messages are redirected.

    It is 0 for this client, and -1 without tracking."""
    return replies.integer(-1 if client.tracking is None else client.tracking.redirect)


def _may_start_tracking(client: ClientState, args: list[bytes]) -> bool:
    """A client gets no messages about writes that were answered before its tracking began."""
    return client.tracking is not None or client.has_caught_up()


@command(
    "CLIENT TRACKING (ON | OFF) [REDIRECT id] [PREFIX prefix …] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]",
    arity=-3,
    flags="noscript loading stale",
    rank=Rank.READ,
    is_due=_may_start_tracking,
)
def tracking(client: ClientState, args: list[bytes]) -> bytes:
    """Get a message when a key that was read changes, for client-side caching."""
    options = _parse(client, args[3:])
    match args[2].upper():
        case b"ON":
            return _enable(client, options)
        case b"OFF":
            client.stop_tracking()
            return replies.OK
        case _:
            raise BadSyntax


def _parse(client: ClientState, words: list[bytes]) -> _Options:
    redirect = 0
    flags = set()
    prefixes = []
    rest = iter(words)
    for word in rest:
        option = word.upper()
        if option in _FLAGS:
            flags.add(option)
            continue
        value = next(rest, None)
        if value is None or option not in (b"REDIRECT", b"PREFIX"):
            raise BadSyntax
        if option == b"PREFIX":
            prefixes.append(value)
            continue
        if redirect:
            raise CommandFailed(_ONE_REDIRECTION)
        number = to_integer(value)
        if number not in client.server.clients:
            raise CommandFailed(_NO_SUCH_CLIENT)
        redirect = number
    return _Options(redirect, flags, prefixes)


def _enable(client: ClientState, options: _Options) -> bytes:
    flags = options.flags
    previous = client.tracking
    is_broadcast = b"BCAST" in flags
    choice = b"".join(flags & {OPT_IN, OPT_OUT})
    if options.prefixes and not is_broadcast:
        raise CommandFailed(_PREFIX_WITHOUT_BCAST)
    if previous is not None and previous.is_broadcast is not is_broadcast:
        raise CommandFailed(_CANNOT_SWITCH % b"BCAST mode on/off")
    if is_broadcast and choice:
        raise CommandFailed(_BCAST_AND_CHOICE)
    if flags >= {OPT_IN, OPT_OUT}:
        raise CommandFailed(_BOTH_CHOICES)
    if previous is not None and choice and previous.choice and choice != previous.choice:
        raise CommandFailed(_CANNOT_SWITCH % b"OPTIN/OPTOUT mode")
    prefixes = previous.prefixes if previous is not None else ()
    _check_overlap(options.prefixes, prefixes)
    if is_broadcast:
        added = options.prefixes or [b""]
        prefixes = tuple(dict.fromkeys([*prefixes, *added]))  # Without duplicates, in order.
    if sum(map(len, prefixes)) > MAX_SUBSCRIBED_BYTES:
        raise CommandFailed(_TOO_LONG)
    client.server.tracked.start(
        client, Tracking(options.redirect, choice, is_broadcast, prefixes, has_noloop=b"NOLOOP" in flags)
    )
    return replies.OK


def _check_overlap(prefixes: Sequence[bytes], existing: Sequence[bytes]) -> None:
    """Raise CommandFailed if a new prefix overlaps with another prefix, new or existing: one begins with the other."""
    for position, prefix in enumerate(prefixes):
        for which, others in ((b"an existing", existing), (b"another provided", prefixes[position + 1 :])):
            for other in others:
                if prefix.startswith(other) or other.startswith(prefix):
                    raise CommandFailed(_OVERLAP % (prefix, which, other))


@command("CLIENT TRACKINGINFO", arity=2, flags="noscript loading stale", rank=Rank.READ)
def trackinginfo(client: ClientState, args: list[bytes]) -> bytes:
    """Return the options of tracking."""
    options = client.tracking
    flags = [b"off"]
    if options is not None:
        flags = [b"on"]
        if options.is_broadcast:
            flags.append(b"bcast")
        if options.choice:
            flags.append(options.choice.lower())
        if options.is_chosen:
            flags.append(b"caching-yes" if options.choice == OPT_IN else b"caching-no")
        if options.has_noloop:
            flags.append(b"noloop")
        if options.is_redirect_broken:
            flags.append(b"broken_redirect")
    fields = (
        (b"flags", b"~" + bulks(flags)[1:]),  # A set instead of an array.
        (b"redirect", getredir(client, args)),
        (b"prefixes", bulks(() if options is None else options.prefixes)),
    )
    return b"%%3\r\n%b" % b"".join(replies.bulk(name) + value for name, value in fields)
