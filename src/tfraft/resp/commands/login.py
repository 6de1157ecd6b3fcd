"""HELLO, AUTH and ACL: set up a connection, log in, and list the users.

Users are created with `tf-raft user`. On a server without users, these commands work as in a Redis without a password.
"""

from tfraft.adapters.security.login import Login
from tfraft.adapters.security.rank import Rank
from tfraft.resp.authentication import DEFAULT_USER, WRONG_PASSWORD
from tfraft.resp.commands.declaration import ConnectionDeclarations
from tfraft.resp.commands.texts import text
from tfraft.resp.state import ClientState, ServerState
from tfraft.store import replies
from tfraft.store.failures import BadSyntax, CommandFailed

command = ConnectionDeclarations("connection", "@connection")
command.container("ACL", "A container for commands about users.", flags="unmonitored", group="server", categories="")

REDIS_VERSION = "7.4.0"
"""The newest Redis version whose commands are implemented, apart from those listed in docs/redis.md.

Clients use this version to choose their features: redis-py needs 7.4 for its cache."""

_PROTOCOLS = {b"2": 2, b"3": 3}
_NOT_AUTHENTICATED = (
    b"NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> "
    b"option can be used to authenticate the client and select the RESP protocol version at the same time"
)
_NO_PASSWORD = (
    b"ERR AUTH <password> called without any password configured for the default user. "
    b"Are you sure your configuration is correct?"
)


def _login_of_auth(args: list[bytes]) -> Login | None:
    if len(args) > 3:
        return None
    name = args[1] if len(args) == 3 else DEFAULT_USER.encode()
    return _login(name, args[-1])


def _login_of_hello(args: list[bytes]) -> Login | None:
    """The login in a HELLO, if any. As in Redis, only the last AUTH option counts."""
    login = None
    position = 2
    while position + 1 < len(args):
        if args[position].upper() == b"AUTH" and position + 2 < len(args):
            login = _login(args[position + 1], args[position + 2])
            position += 3
        else:
            position += 2
    return login


def _without_password(args: list[bytes]) -> list[bytes]:
    """`args` with all arguments of AUTH redacted, and in HELLO the two words after each AUTH.

    HELLO is not parsed here, because an invalid one is shown, too, and may still contain a password."""
    shown = args[:1]
    for position in range(1, len(args)):
        earlier = (args[0], args[max(position - 2, 0)], args[position - 1])
        is_secret = any(word.upper() == b"AUTH" for word in earlier)
        shown.append(b"(redacted)" if is_secret else args[position])
    return shown


@command(
    "HELLO [protover [AUTH username password] [SETNAME clientname]]",
    arity=-1,
    flags="noscript loading stale fast no_auth allow_busy during_pause",
    rank=Rank.UNAUTHENTICATED,
    login=_login_of_hello,
    redact=_without_password,
)
def hello(client: ClientState, args: list[bytes]) -> bytes:
    """Select the protocol version, and optionally log in and name the connection."""
    protocol = 2 if client.in_resp2 else 3
    if len(args) > 1:
        if not args[1].isdigit():
            raise CommandFailed(b"ERR Protocol version is not an integer or out of range")
        if args[1] not in _PROTOCOLS:
            raise CommandFailed(b"NOPROTO unsupported protocol version")
        protocol = _PROTOCOLS[args[1]]
    name = _name_in(args[2:])
    if login := _login_of_hello(args):
        _log_in(client, login)
    if client.authentication is not None and client.authentication.user is None:
        raise CommandFailed(_NOT_AUTHENTICATED)
    if name is not None:
        client.name = name
    client.in_resp2 = protocol == 2
    fields = {
        b"server": text("redis"),
        b"version": text(REDIS_VERSION),
        b"proto": replies.integer(protocol),
        b"id": replies.integer(client.connection_id),
        b"mode": text("standalone"),
        b"role": text("master"),
        b"modules": replies.array([]),
    }
    return replies.named_map(fields)


def _name_in(words: list[bytes]) -> bytes | None:
    """The client name from SETNAME, or None. Raises CommandFailed for an invalid option."""
    name: bytes | None = None
    position = 0
    while position < len(words):
        option = words[position].upper()
        words_left = len(words) - position - 1
        if option == b"AUTH" and words_left >= 2:
            position += 3
        elif option == b"SETNAME" and words_left >= 1:
            name = words[position + 1]
            check_name(name)
            position += 2
        else:
            raise CommandFailed(b"ERR Syntax error in HELLO option '%b'" % words[position])
    return name


def check_name(name: bytes, what: bytes = b"Client names") -> None:
    """Raise CommandFailed unless `name` is printable and has no spaces, so that CLIENT LIST can be parsed."""
    if not all(ord("!") <= byte <= ord("~") for byte in name):
        raise CommandFailed(b"ERR %b cannot contain spaces, newlines or special characters." % what)


@command.like(hello, "AUTH [username] password", arity=-2, login=_login_of_auth)
def auth(client: ClientState, args: list[bytes]) -> bytes:
    """Log in."""
    login = _login_of_auth(args)
    if login is None:
        raise BadSyntax
    if len(args) == 2 and client.authentication is None:
        raise CommandFailed(_NO_PASSWORD)
    _log_in(client, login)
    return replies.OK


def _log_in(client: ClientState, login: Login) -> None:
    """Log the connection in. A server without users accepts the name `default` with any password."""
    if client.authentication is not None:
        client.authentication.log_in(login)
    elif login.name != DEFAULT_USER:
        raise CommandFailed(WRONG_PASSWORD)


def _login(name: bytes, password: bytes) -> Login:
    return Login(name.decode(errors="backslashreplace"), password)


@command("ACL WHOAMI", arity=2, flags="noscript loading stale", rank=Rank.READ, group="server", categories="")
def whoami(client: ClientState, args: list[bytes]) -> bytes:
    """Return the user of this connection."""
    return replies.bulk(client.user_name.encode())


@command("ACL USERS", arity=2, flags="admin noscript loading stale", rank=Rank.ADMIN, group="server", categories="")
def users(client: ClientState, args: list[bytes]) -> bytes:
    """Return the names of all users."""
    return replies.array([replies.bulk(name.encode()) for name in names_of_users(client.server)])


def names_of_users(server: ServerState) -> list[str]:
    """The names of the users that may log in, in order. Without users, only `default`."""
    return [DEFAULT_USER] if server.users is None else server.users.names()
