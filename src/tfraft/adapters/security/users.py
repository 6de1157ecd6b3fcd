"""Users who log in with a password, and their roles. They are stored in a file that `tf-raft user` writes:

    format = 1

    [users."ada"]
    role = "write"
    password = "scrypt$14$8$1$…"
    new_password = "scrypt$14$8$1$…"

`new_password` is written only while a password is being changed, because earlier releases refuse a file with it.

Changes take effect within a second, also for connected clients.
"""

import asyncio
import hashlib
import hmac
import json
import re
import secrets
import time
import tomllib
from collections.abc import Iterable
from dataclasses import field
from functools import partial
from pathlib import Path
from typing import Annotated, Final, Literal

import msgspec

from tfraft.adapters.security.login_delays import LoginQueues
from tfraft.adapters.security.passwords import HASHED_PATTERN, matches, unmatchable_hash
from tfraft.adapters.security.rank import ROLES, Rank
from tfraft.adapters.security.reloading import Reloading
from tfraft.adapters.security.secret_files import read_secret
from tfraft.errors import Overloaded, SettingError
from tfraft.support.record import prepare_decoding, record
from tfraft.support.system.futures import result_of_shared
from tfraft.support.system.threads import in_thread
from tfraft.support.user_text import text_of

NAME_PATTERN: Final = r"[A-Za-z0-9_][A-Za-z0-9_.@-]{0,62}"
NAME_RULE: Final = "1 to 63 characters of A-Z, a-z, 0-9 and _.@-, starting with a letter, a digit or _"
FORMAT: Final = 1
REFRESH_INTERVAL_S: Final = 1.0
"""Interval of checks whether the file has changed."""


@record
class User:
    """A user. While the password is being changed, both passwords are valid. `passwords.py` describes the hashes."""

    name: str
    rank: Rank
    password_hash: str = field(repr=False)
    new_password_hash: str | None = field(default=None, repr=False)

    @property
    def hashes(self) -> tuple[str, ...]:
        """The hashes of all passwords, the older one first."""
        return (self.password_hash, self.new_password_hash) if self.new_password_hash else (self.password_hash,)


class _UserFields(msgspec.Struct, forbid_unknown_fields=True):
    role: Literal["read", "write", "admin"]
    password: Annotated[str, msgspec.Meta(pattern=HASHED_PATTERN)]
    new_password: Annotated[str, msgspec.Meta(pattern=HASHED_PATTERN)] | None = None


@prepare_decoding
class _File(msgspec.Struct, forbid_unknown_fields=True):
    format: Literal[1]
    users: dict[Annotated[str, msgspec.Meta(pattern=rf"^{NAME_PATTERN}\Z")], _UserFields] = {}


def read_users(path: Path) -> dict[str, User]:
    """The users in the file at `path`, by name. Raises `SettingError`, without disclosing any of the contents."""
    text = read_secret(path)
    try:
        file = msgspec.convert(tomllib.loads(text_of(text)), _File)
    except (ValueError, RecursionError) as error:  # Errors of UTF-8, TOML and msgspec.
        raise SettingError(f"{path} is not a file of users{_position_of(error)}", remedy="tf-raft user add") from None
    return {name: User(name, ROLES[user.role], user.password, user.new_password) for name, user in file.users.items()}


def _position_of(error: Exception) -> str:
    """Where the file is wrong, if that is known. The rest of an error may quote the file, and so a password."""
    if isinstance(error, tomllib.TOMLDecodeError):
        return f": wrong in line {error.lineno}"
    where = str(error).partition(" - ")[2] if isinstance(error, msgspec.ValidationError) else ""
    return f": wrong {where}" if where else ""


def write_users(users: Iterable[User]) -> bytes:
    """The inverse of `read_users`. JSON strings are valid TOML here."""
    parts = [f"format = {FORMAT}\n"]
    for user in users:
        role = user.rank.name.lower()
        parts.append(
            f'\n[users.{json.dumps(user.name)}]\nrole = "{role}"\npassword = {json.dumps(user.password_hash)}\n'
        )
        if user.new_password_hash:
            parts.append(f"new_password = {json.dumps(user.new_password_hash)}\n")
    return "".join(parts).encode()


def checked_name(name: str) -> str:
    """Return `name` if it is valid for a user. Raises `SettingError`."""
    if not re.fullmatch(NAME_PATTERN, name):
        raise SettingError(f"{name[:200]!r} is not a user name: use {NAME_RULE}")
    return name


class Users:
    """The current users in the file at `path`. Raises `SettingError` if it cannot be read at first.

    If it becomes unreadable later, the users stay the same, and the error is logged."""

    def __init__(self, path: Path) -> None:
        self._file: Reloading[dict[str, User]] = Reloading("users", [path], lambda previous: read_users(path))
        self._digest = ""
        self._digest_version = -1
        self._refresh_at_s = time.monotonic() + REFRESH_INTERVAL_S
        self._queues = LoginQueues[User]()
        self._check_lock = asyncio.Lock()
        # Correct passwords are remembered, because clients open hundreds of connections, and scrypt is slow. Only an
        # HMAC is stored, whose key exists only in this process.
        self._key = secrets.token_bytes(32)
        self._verified: dict[tuple[str, str], bytes] = {}
        """The fingerprint (HMAC) of each verified login, by user name and password hash."""

    def names(self) -> list[str]:
        """The names of all users, sorted."""
        return sorted(self._current())

    @property
    def refusal(self) -> str:
        """Why the file was refused when it was last read; empty if it is in use."""
        return self._file.refusal

    def digest(self) -> str:
        """A digest of the users in use. It cannot confirm a guessed password, because it depends on secret salts."""
        version = self._file.version
        if self._digest_version != version:
            users = sorted(self._file.value.values(), key=lambda user: user.name)
            self._digest = hashlib.sha256(write_users(users)).hexdigest()
            self._digest_version = version
        return self._digest

    def is_current(self, user: User) -> bool:
        """Whether a user who has logged in still exists, with the same role and the password of that login."""
        current = self._current().get(user.name)
        return current is not None and current.rank is user.rank and user.password_hash in current.hashes

    def start_login(self, name: str, password: bytes, address: str) -> asyncio.Future[User | None]:
        """Like `login`, but returns a future, which is often done at once. Clients may share it, so do not cancel it.

        This is not a coroutine, because a guess must be in its queue before the next guess is compared with the
        cache."""
        self._current()  # Refreshes the users: a password that was wrong may be correct in a new file.
        queue = self._queues.of(address)
        fingerprint = self._fingerprint(name, password)
        version = self._file.version
        result: asyncio.Future[User | None] = asyncio.get_running_loop().create_future()
        if queue.is_wrong(fingerprint, version):
            result.set_result(None)
        elif queue.is_free and (user := self._cached(name, fingerprint)):
            result.set_result(user)
        else:
            try:
                return queue.add(fingerprint, version, partial(self._check, name, password, fingerprint), address)
            except Overloaded as error:
                result.set_exception(error)
        return result

    async def login(self, name: str, password: bytes, address: str) -> User | None:
        """The user if the password is correct, otherwise None. The result has only the hash of the given password.

        After wrong passwords from this `address`, which has no port, the check is delayed. Raises `Overloaded` if too
        many attempts are waiting."""
        # The check outlives a client that gives up. Otherwise, on an overloaded server, each attempt would start over.
        return await result_of_shared(self.start_login(name, password, address))

    def refresh(self) -> None:
        """Read the file again if it has changed."""
        self._refresh_at_s = time.monotonic() + REFRESH_INTERVAL_S
        self._file.refresh()

    def reload(self) -> None:
        """Read the file again in any case."""
        self._file.reload()

    async def _check(self, name: str, password: bytes, fingerprint: bytes) -> User | None:
        if user := self._cached(name, fingerprint):
            return user
        async with self._check_lock:  # One at a time, so that password attempts use at most one core.
            # Always check equally many hashes, so that the time reveals neither whether a user exists nor how many
            # passwords it has.
            count = max((len(user.hashes) for user in self._current().values()), default=1)
            padded_hashes = list(self._hashes_of(name)) + [unmatchable_hash()] * count
            for password_hash in padded_hashes[:count]:
                if user := self._cached(name, fingerprint):
                    return user
                if await in_thread(matches, password, password_hash):
                    self._verified[name, password_hash] = fingerprint
        return self._cached(name, fingerprint)

    def _cached(self, name: str, fingerprint: bytes) -> User | None:
        """The user, if this password was correct before; takes microseconds."""
        for password_hash in self._hashes_of(name):
            if hmac.compare_digest(self._verified.get((name, password_hash), b""), fingerprint):
                return User(name, self._file.value[name].rank, password_hash)
        return None

    def _hashes_of(self, name: str) -> tuple[str, ...]:
        user = self._current().get(name)
        return () if user is None else user.hashes

    def _current(self) -> dict[str, User]:
        if time.monotonic() >= self._refresh_at_s:
            self.refresh()
        return self._file.value

    def _fingerprint(self, name: str, password: bytes) -> bytes:
        return hmac.digest(self._key, ascii(name).encode() + password, hashlib.sha256)
