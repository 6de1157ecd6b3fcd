"""A Redis or Valkey as a source or a target. To the other modules, all versions since 6.2 look like 7.0."""

import re
import ssl
import time
from abc import abstractmethod
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from typing import Any, Final
from urllib.parse import unquote_to_bytes

import redis
from redis import exceptions

from tfraft.errors import CommandError, DataError, MoveFailed, SettingError, Unavailable
from tfraft.tools.import_export.endpoint import Endpoint, KeyCount, Replies, is_stopping
from tfraft.tools.import_export.parts import Words, in_resp
from tfraft.tools.import_export.transfer import MoveObserver

_SCHEMES: Final = {"redis": "redis", "rediss": "rediss", "valkey": "redis", "valkeys": "rediss", "unix": "unix"}
_FORM: Final = "redis://[[USER]:PASSWORD@]HOST[:PORT], or rediss://… for TLS"
_KEYSPACE_LINE: Final = re.compile(r"db([0-9]+):keys=([1-9][0-9]*),expires=([0-9]+)")
_CODES: Final[dict[type, str]] = {
    exceptions.OutOfMemoryError: "OOM ",
    exceptions.ReadOnlyError: "READONLY ",
    exceptions.NoPermissionError: "NOPERM ",
    exceptions.ClusterDownError: "CLUSTERDOWN ",
    exceptions.MasterDownError: "MASTERDOWN ",
    exceptions.MovedError: "MOVED ",
    exceptions.AskError: "ASK ",
    exceptions.TryAgainError: "TRYAGAIN ",
}
"""redis-py removes the error code from the message of these exceptions. `_text_of` puts it back."""
_CLOSED: Final = re.compile("EOF occurred|certificate required|handshake failure|reset by peer|Broken pipe|closed by")
"""The errors with which a connection ends if a required client certificate is missing. Timing decides which one."""
_CONNECT_TIMEOUT_S: Final = 10.0
_POLL_S: Final = 0.05
_QUIET_S: Final = 0.5
"""A replica has caught up if it has received nothing for this long (see `wait_for_master`)."""
_USE_THE_MASTER: Final = (
    "import from the master, or run REPLICAOF NO ONE on the replica if its data are all that is left"
)


def parse_redis_url(url: str) -> tuple[str, dict[str, Any]]:
    """The URL without secrets, and the arguments for a connection. Raises SettingError, without quoting the URL."""
    scheme, _, rest = url.strip().partition("://")
    if scheme.lower() not in _SCHEMES:
        raise SettingError(f"the address of a Redis must have the form {_FORM}")
    scheme = _SCHEMES[scheme.lower()]
    # Parsers of URLs would take a password with a # or a / for the host, and show it in their errors.
    is_password_in_query = re.match(r"[^@]*[?&]password=", rest) is not None
    if is_password_in_query:
        login = ""
        location = rest
    else:
        login, _, location = rest.rpartition("@")
    try:
        options = dict(redis.connection.parse_url(f"{scheme}://{location}"))  # type: ignore[no-untyped-call]
    except ValueError:
        options = {}
    if "host" not in options and "path" not in options:
        raise SettingError(f"the host or the port of the Redis is invalid: use {_FORM}")
    if options.pop("db", 0):
        raise SettingError("all databases are carried, each with its own number: remove the database from the URL")
    if ":" in login:
        user, _, password = login.partition(":")
    else:  # As in redis-cli, a login without a colon is a password.
        user = ""
        password = login
    if user:
        options["username"] = unquote_to_bytes(user)
    if password:
        options["password"] = unquote_to_bytes(password)
    return url_of(options), options


def url_of(options: Mapping[str, Any]) -> str:
    """The URL without secrets, given the arguments for a connection."""
    if "path" in options:
        return f"unix://{options['path']}"
    scheme = "rediss" if options.get("connection_class") is redis.SSLConnection else "redis"
    host = f"[{options['host']}]" if ":" in options["host"] else options["host"]
    return f"{scheme}://{host}:{options.get('port', 6379)}"


class RedisSide(Endpoint):
    """A Redis, or all masters of a Redis Cluster."""

    servers: Sequence[RedisEndpoint]

    @abstractmethod
    def connect(self) -> None:
        """Open new connections, and log in. Raises SettingError if this kind of server is not supported."""

    @abstractmethod
    def close(self) -> None:
        """Close the connections."""

    @abstractmethod
    def require_whole(self) -> None:
        """Raise an error if the servers may lack data: a replica without its master, or slots that have moved."""


class RedisEndpoint(RedisSide):
    """A connection to a Redis. `options` are the arguments of a connection in redis-py."""

    def __init__(self, name: str, options: Mapping[str, Any], timeout_s: float) -> None:
        self.name = name
        self.servers = [self]
        defaults: dict[str, Any] = {
            "socket_timeout": timeout_s,
            "socket_connect_timeout": min(timeout_s, _CONNECT_TIMEOUT_S),
        }
        if options.get("connection_class") is redis.SSLConnection:
            # Before redis-py 6, the default accepts a certificate for any host.
            defaults["ssl_check_hostname"] = options.get("ssl_cert_reqs") != "none"
        self.options = {**defaults, **options, "protocol": 2}
        arguments = dict(self.options)
        connection_class = arguments.pop("connection_class", redis.Connection)
        if connection_class is redis.Connection and arguments.get("password"):
            arguments["redis_connect_func"] = _log_in_after_an_answer
        try:
            self._connection = connection_class(**arguments)
        except TypeError, exceptions.RedisError:
            raise SettingError(f"{name} has an invalid option; those for TLS need rediss://") from None
        self._uses_tls = isinstance(self._connection, redis.SSLConnection)
        self._database = 0
        self._is_redis_6 = False
        self.is_in_cluster = False
        """Whether it is a node of a Redis Cluster."""

    def connect(self) -> None:
        self.close()
        self._database = 0
        with self._as_unavailable():
            self._connection.connect()
        info = self.info(b"server")
        numbers = re.findall("[0-9]+", info.get("redis_version", "7.0"))
        version = tuple(int(number) for number in numbers[:2])
        if version < (6, 2):
            raise SettingError(f"{self.name} is Redis {info['redis_version']}, but 6.2 is needed: import its RDB file")
        mode = info.get("redis_mode") or info.get("server_mode")
        if mode == "sentinel":
            raise SettingError(f"{self.name} is a Sentinel: use the address of its master")
        self.is_in_cluster = mode == "cluster"
        self._is_redis_6 = version < (7, 0)

    def close(self) -> None:
        self._connection.disconnect()

    def require_whole(self) -> None:
        self._replication_offsets()  # It raises an error if this is a replica without its master.

    def require_writable(self, *, flushes: bool) -> None:
        info = self.info(b"default")
        if _is_replica(info):
            master = f"{info.get('master_host')}:{info.get('master_port')}"
            raise SettingError(f"{self.name} is a replica: export to its master, {master}")
        if flushes:
            self._require_allowed("FLUSHALL")
            if info.get("number_of_libraries", "0") != "0":
                self._require_allowed("FUNCTION FLUSH")

    def _require_allowed(self, command: str) -> None:
        # Redis finds the invalid option only after it has checked that it would execute the command.
        reply = self.execute(0, [*command.encode().split(), b"ONLY-A-TRIAL"], writes=True)
        if is_stopping(reply) or "unknown command" in str(reply):
            raise MoveFailed(f"{self.name} refuses {command}: {str(reply).rstrip('.')}; nothing was changed")

    def is_replica(self) -> bool:
        """Whether the server is a replica, and so may lack writes that its master has acknowledged."""
        return _is_replica(self.info(b"default"))

    def wait_for_master(self, timeout_s: float, observer: MoveObserver) -> None:
        """Wait until this replica has caught up: it has received something from its master, and then nothing more.

        The master sends a ping every 10 s. While a replica is catching up, its link is never idle between commands.

        The status of the link is not enough: it stays `up` for a minute after the network has failed, and forever if
        the master is itself a replica that has lost its master."""
        first = self._replication_offsets()
        last = first
        began_at = time.monotonic()
        changed_at = began_at
        while True:
            observer.progress("waiting for the replica to catch up with its master", 0, None)
            time.sleep(_POLL_S)
            now = time.monotonic()
            offsets = self._replication_offsets()
            if offsets != last:
                last = offsets
                changed_at = time.monotonic()
            else:
                has_received = last != first
                has_executed_all = len(set(last)) <= 1
                if has_received and has_executed_all and now - changed_at >= _QUIET_S:
                    return
            if now - began_at > timeout_s:
                state = "has received nothing from" if last == first else "has not stopped receiving writes from"
                problem = f"is a replica that {state} its master for {timeout_s:g} s, so it may lack some writes"
                raise DataError(f"{self.name} {problem}: {_USE_THE_MASTER}")

    def _replication_offsets(self) -> list[str]:
        """How many bytes a replica has received, and how many it has executed. Empty for a master.

        Raises DataError if the replica has lost the link to its master."""
        info = self.info(b"default")
        if not _is_replica(info):
            return []
        if info.get("master_link_status") != "up":
            problem = "is a replica whose link to its master is down, so it may lack writes"
            raise DataError(f"{self.name} {problem}: {_USE_THE_MASTER}")
        return [info[name] for name in ("slave_read_repl_offset", "slave_repl_offset") if name in info]

    def info(self, section: bytes) -> dict[str, str]:
        """The fields of a section of INFO."""
        text = self.require(self._database, [b"INFO", section]).decode(errors="replace")
        return dict(line.split(":", 1) for line in text.splitlines() if ":" in line)

    def key_counts(self) -> dict[int, KeyCount]:
        counts = {}
        for name, value in self.info(b"keyspace").items():
            if found := _KEYSPACE_LINE.match(f"{name}:{value}"):
                database, keys, expiring = map(int, found.groups())
                counts[database] = KeyCount(keys, expiring)
        return counts

    def send(self, database: int, commands: list[Words], *, writes: bool) -> Replies:
        if database != self._database:
            wait_for_replies = self._send([[b"SELECT", b"%d" % database]])
            [reply] = wait_for_replies()
            if isinstance(reply, CommandError):
                return lambda: [reply] * len(commands)
            self._database = database
        return self._send_to_redis_6(commands) if self._is_redis_6 else self._send(commands)

    def _send_to_redis_6(self, commands: list[Words]) -> Replies:
        """Redis 6.2 lacks PEXPIRETIME. It gets PTTL instead, and its current time is added to the replies."""
        replies = self._send([[b"TIME"], *map(_in_redis_6, commands)])

        def with_deadlines() -> list[Any]:
            now, *others = replies()
            if isinstance(now, CommandError):
                raise MoveFailed(f"{self.name} refuses TIME: {now}")
            seconds, microseconds = now
            now_ms = int(seconds) * 1000 + int(microseconds) // 1000
            converted = []
            for words, reply in zip(commands, others, strict=True):
                is_time_to_live = words[0] == b"PEXPIRETIME" and isinstance(reply, int) and reply >= 0
                converted.append(now_ms + reply if is_time_to_live else reply)
            return converted

        return with_deadlines

    def _send(self, commands: list[Words]) -> Replies:
        with self._as_unavailable():
            self._connection.send_packed_command([b"".join(map(in_resp, commands))])

        def replies() -> list[Any]:
            found = []
            read = self._connection.read_response
            with self._as_unavailable():
                for _ in commands:
                    try:
                        found.append(read())
                    except exceptions.ResponseError as error:
                        found.append(CommandError(_text_of(error)))
            return found

        return replies

    @contextmanager
    def _as_unavailable(self) -> Iterator[None]:
        try:
            yield
        except exceptions.AuthenticationError as error:
            hint = "--redis-password-file FILE, or redis://USER:PASSWORD@HOST"
            raise Unavailable(f"{self.name} refuses the login: {_text_of(error)}", remedy=hint) from None
        except (exceptions.RedisError, OSError) as error:
            if isinstance(error.__context__, ssl.SSLCertVerificationError):
                hint = "--redis-tls-ca FILE"
            elif isinstance(error.__context__, ConnectionResetError) and not self._uses_tls:
                hint = "for TLS, use rediss://"
            elif self._uses_tls and "Timeout connecting" in str(error):
                hint = "without TLS, use redis://"
            elif self._uses_tls and "ssl_certfile" not in self.options and _CLOSED.search(str(error)):
                hint = "if it requires a client certificate: --redis-tls-cert FILE"
            else:
                hint = ""
            raise Unavailable(f"no answer from {self.name}: {_text_of(error)}", remedy=hint) from None


def _log_in_after_an_answer(connection: Any) -> None:
    """Set up a connection without TLS, once the server has answered on another one that has no password.

    A server that requires TLS ends that connection, and so the password is never sent unencrypted."""
    probe = type(connection)(
        connection.host,
        connection.port,
        socket_timeout=connection.socket_timeout,
        socket_connect_timeout=connection.socket_connect_timeout,
        protocol=2,
    )
    try:
        with suppress(exceptions.AuthenticationError, exceptions.BusyLoadingError, exceptions.ResponseError):
            probe.send_command("PING")
            probe.read_response()
    finally:
        probe.disconnect()
    connection.on_connect()


def _is_replica(info: dict[str, str]) -> bool:
    """The followers of tf-raft do not count: they accept writes, and never return outdated data."""
    return info.get("role") in ("slave", "replica") and "raft_leader_addr" not in info


def _text_of(error: Exception) -> str:
    """The message of an error, without the arguments of an unknown command: they may be a password."""
    return _CODES.get(type(error), "") + str(error).partition(", with args")[0]


def _in_redis_6(words: Words) -> Words:
    """The command without what Redis 7.0 has added."""
    match words[0]:
        case b"PEXPIRETIME":
            return [b"PTTL", words[1]]
        case b"XSETID":
            return words[:3]
        case b"XGROUP" if words[1] == b"SETID":
            return words[:5]
        case _:
            return words
