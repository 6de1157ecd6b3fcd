"""HELLO and AUTH: start a connection. Without users, they work as in a Redis without a password."""

from tfraft.resp.authentication import DEFAULT_USER, WRONG_PASSWORD
from tfraft.resp.commands.declaration import ConnectionCommand
from tfraft.resp.state import ClientState
from tfraft.security.login import Login
from tfraft.store import replies

REDIS_VERSION = "7.4.0"
"""The newest Redis version whose commands are implemented, apart from those listed in docs/redis.md. Clients use it to
choose their features: redis-py needs 7.4 for its cache."""

BAD_NAME = b"-ERR Client names cannot contain spaces, newlines or special characters.\r\n"

_PROTOCOLS = {b"2": 2, b"3": 3}
_NOT_YET = (
    b"-NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> "
    b"option can be used to authenticate the client and select the RESP protocol version at the same time\r\n"
)
_NO_PASSWORD = (
    b"-ERR AUTH <password> called without any password configured for the default user. "
    b"Are you sure your configuration is correct?\r\n"
)


def hello(client: ClientState, args: list[bytes]) -> bytes:
    """HELLO: set the protocol of the connection, and return information about the server."""
    protocol = 2 if client.in_resp2 else 3
    if len(args) > 1:
        if not args[1].isdigit():
            return b"-ERR Protocol version is not an integer or out of range\r\n"
        if args[1] not in _PROTOCOLS:
            return b"-NOPROTO unsupported protocol version\r\n"
        protocol = _PROTOCOLS[args[1]]
    name = _options(client, args[2:])
    if isinstance(name, _Refusal):
        return name.reply
    if client.authentication is not None and client.authentication.user is None:
        return _NOT_YET
    if name is not None:
        client.name = name
    client.in_resp2 = protocol == 2
    fields = (
        *(_word("server"), _word("redis"), _word("version"), _word(REDIS_VERSION)),
        *(_word("proto"), replies.integer(protocol), _word("id"), replies.integer(client.connection_id)),
        *(_word("mode"), _word("standalone"), _word("role"), _word("master"), _word("modules"), replies.array([])),
    )
    return b"%%%d\r\n%b" % (len(fields) // 2, b"".join(fields))


class _Refusal:
    def __init__(self, reply: bytes) -> None:
        self.reply = reply


def _options(client: ClientState, words: list[bytes]) -> bytes | _Refusal | None:
    """The client name from SETNAME, or None. AUTH logs the client in."""
    name: bytes | None = None
    at = 0
    while at < len(words):
        option, left = words[at].upper(), len(words) - at - 1
        if option == b"AUTH" and left >= 2:
            reply = _log_in(client, _login(words[at + 1], words[at + 2]))
            if reply != replies.OK:
                return _Refusal(reply)
            at += 3
        elif option == b"SETNAME" and left >= 1:
            name = words[at + 1]
            if not is_valid_name(name):
                return _Refusal(BAD_NAME)
            at += 2
        else:
            return _Refusal(replies.error(b"ERR Syntax error in HELLO option '%b'" % words[at]))
    return name


def is_valid_name(text: bytes) -> bool:
    """Whether `text` is a valid client name: printable and without spaces, so that CLIENT LIST can be parsed."""
    return all(ord("!") <= byte <= ord("~") for byte in text)


def auth(client: ClientState, args: list[bytes]) -> bytes:
    """AUTH: log the connection in."""
    if len(args) > 3:
        return replies.SYNTAX_ERROR
    if len(args) == 2 and client.authentication is None:
        return _NO_PASSWORD
    return _log_in(client, _login(args[1] if len(args) == 3 else DEFAULT_USER.encode(), args[-1]))


def parse_login(args: list[bytes]) -> Login | None:
    """The login in `args`, if it is an AUTH command or a HELLO with AUTH."""
    name = args[0].upper()
    if name == b"AUTH" and len(args) in (2, 3):
        return _login(args[1] if len(args) == 3 else DEFAULT_USER.encode(), args[-1])
    at = 2 if name == b"HELLO" else len(args)
    while at + 1 < len(args) and args[at].upper() == b"SETNAME":
        at += 2
    return _login(args[at + 1], args[at + 2]) if at + 2 < len(args) and args[at].upper() == b"AUTH" else None


def _log_in(client: ClientState, login: Login) -> bytes:
    """Log the connection in. Without users, `default` is accepted with any password."""
    if client.authentication is not None:
        return client.authentication.log_in(login)
    return replies.OK if login.name == DEFAULT_USER else WRONG_PASSWORD


def _login(name: bytes, password: bytes) -> Login:
    return Login(name.decode(errors="backslashreplace"), password)


def _word(text: str) -> bytes:
    return replies.bulk(text.encode())


COMMANDS = (
    ConnectionCommand(
        name="HELLO",
        usage="HELLO [protover [AUTH username password] [SETNAME clientname]]",
        summary="Select the protocol version, and optionally log in and name the connection.",
        group="connection",
        run=hello,
        max_args=None,
    ),
    ConnectionCommand(
        name="AUTH",
        usage="AUTH [username] password",
        summary="Log in.",
        group="connection",
        run=auth,
        min_args=1,
        max_args=None,
    ),
)
