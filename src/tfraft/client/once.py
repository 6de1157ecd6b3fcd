"""Writes with an idempotency key (`once=`), which are executed only once, even if a restarted program sends them again.

The key is stored in the replicated store, with commands that every version supports. The write becomes a transaction
that also stores a *marker*, the string `tf-raft:once:KEY`, and that is executed only if there is no marker yet. The
marker has the write's session and sequence number, so a later call can get the response from the session table (§6.3),
as if it repeated the write. When the response has arrived, a second write stores it in the marker, which outlives the
session.

    digest of the commands (16 bytes) · "?" · client id · " " · sequence number
    digest of the commands (16 bytes) · "=" · response
"""

import hashlib
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from math import ceil
from typing import Any, Final

import msgspec

from tfraft.client.conversion import Text, of_transaction, result_in, value_of, words_of
from tfraft.client.encoded_command import encode, prepare_transaction, transaction, values_in
from tfraft.client.leader_search import Deadline
from tfraft.client.routing import ClusterClient
from tfraft.client.session_writes import Guard
from tfraft.errors import (
    CommandError,
    OutcomeUnknown,
    Refused,
    ResultUnknown,
    TfRaftError,
    Unavailable,
    WatchedKeyChanged,
)

PREFIX: Final = b"tf-raft:once:"
REMEMBERED_MS: Final = 24 * 60 * 60 * 1000
"""How long a key is remembered by default."""
MAX_KEPT_BYTES: Final = 1024 * 1024
"""Maximum size of a response in a marker; larger ones are available only while the session exists."""

_DIGEST_BYTES: Final = 16
_SCRIPT_DID_NOT_WRITE: Final = (
    *("NOSCRIPT ", "OOM ", "BUSY ", "ERR Function not found", "ERR Error compiling script"),
    "ERR the script was stopped, and has changed nothing",
    "ERR Lua scripts need the Python package lupa",
)
_OPEN, _DONE = b"?", b"="


class _Replaced(Unavailable):
    """The marker was read from a cluster that has been replaced since."""


class Once:
    """Executes the encoded `commands` atomically, if `key` is new, no watched key has changed, and `fence` holds.

    The key is remembered for `ttl_s`. `guard` is called before the commands are sent."""

    def __init__(
        self,
        cluster: ClusterClient,
        key: Text,
        commands: Sequence[bytes],
        watched: Sequence[tuple[bytes, int]] = (),
        fence: Sequence[bytes] = (),
        ttl_s: float | None = None,
        guard: Guard = lambda: None,
    ) -> None:
        self._guard = guard
        self._read_from = ""
        self._cluster = cluster
        self._marker = PREFIX + words_of([key])[0]
        self._commands = list(commands)
        self._watched = list(watched)
        self._fence = fence
        self._ttl_ms = REMEMBERED_MS if ttl_s is None else ceil(1000 * ttl_s)
        self._digest = hashlib.blake2b(encode(self._commands), digest_size=_DIGEST_BYTES).digest()

    async def execute(self, timeout_s: float) -> list[Any]:
        """The results of the first execution, including errors.

        Raises `ResultUnknown` if they are no longer available, and `CommandError` if the key was used for other
        commands."""
        deadline = Deadline(timeout_s)
        try:
            while True:
                with suppress(_Replaced):
                    if (values := await self._attempt(deadline)) is not None:
                        return values
        except OutcomeUnknown as error:
            error.again = lambda given_s: self._again(given_s or timeout_s)
            raise

    async def _attempt(self, deadline: Deadline) -> list[Any] | None:
        """The results; None if the marker or a watched key has changed since it was read."""
        self._read_from = self._cluster.cluster_id
        versions, marker = await self._read_marker(deadline)
        self._check_cluster()
        if marker is not None:
            return await self._earlier_result(marker, deadline)
        if versions[1:] != [version for _, version in self._watched]:
            raise WatchedKeyChanged("nothing was executed: a watched key has changed")
        watched = [(self._marker, versions[0]), *self._watched]
        reply = await self._cluster.apply_numbered(
            partial(self._write, watched), lambda reply: self._keep(reply, deadline), deadline
        )
        values = values_in(reply)
        return None if values is None else _without_marker(values)

    def _check_cluster(self) -> None:
        if self._read_from != self._cluster.cluster_id:
            raise _Replaced

    async def _again(self, timeout_s: float) -> list[Any]:
        try:
            return await self.execute(timeout_s)
        except (Unavailable, Refused) as refusal:
            error = OutcomeUnknown(f"an earlier attempt may have been executed, but {refusal}")
            error.again = lambda given_s: self._again(given_s or timeout_s)
            raise error from None

    async def _read_marker(self, deadline: Deadline) -> tuple[list[int], bytes | None]:
        """The versions of the marker and the watched keys, and the marker, read atomically."""
        keys = [self._marker, *(key for key, _ in self._watched)]
        reads = [encode([b"TF.VERSIONS", *keys]), encode([b"GET", self._marker])]
        versions, marker = result_in(await self._cluster.query(encode(transaction([], reads)), _left_s(deadline)))
        if isinstance(marker, CommandError):
            raise marker
        return versions, marker

    def _write(self, watched: list[tuple[bytes, int]], client_id: int, number: int) -> bytes:
        """The transaction, for this session and sequence number."""
        self._check_cluster()
        self._guard()
        marker = self._digest + _OPEN + b"%d %d" % (client_id, number)
        marking = encode([b"SET", self._marker, marker, b"PX", b"%d" % self._ttl_ms])
        return prepare_transaction(transaction(watched, [*self._commands, marking], self._fence), writes=True).encoded

    async def _keep(self, reply: bytes, deadline: Deadline) -> None:
        """Store the response in the marker. If nothing has changed, the key can be used again."""
        values = value_of(reply)
        if not isinstance(values, list) or len(reply) > MAX_KEPT_BYTES:
            return
        if all(map(_had_no_effect, self._commands, _without_marker(values))):
            command = [b"DEL", self._marker]
        else:
            command = [b"SET", self._marker, self._digest + _DONE + reply, b"XX", b"KEEPTTL"]
        await self._cluster.apply(encode(command), _left_s(deadline), self._check_cluster)

    async def _earlier_result(self, marker: bytes, deadline: Deadline) -> list[Any]:
        """The response of the first execution."""
        digest, state, rest = marker[:_DIGEST_BYTES], marker[_DIGEST_BYTES:][:1], marker[_DIGEST_BYTES + 1 :]
        if digest != self._digest:
            raise CommandError(f"nothing was executed: {self._name} was already used for another write")
        if state == _DONE:
            return _without_marker(result_in(rest))
        client_id, number = map(int, rest.split())
        # The write was executed, so the store has the response. If it did not, it would execute this read, which does
        # no harm.
        harmless = encode([b"GET", self._marker])
        reply = await self._cluster.response_to(client_id, number, harmless, deadline)
        self._check_cluster()
        if reply is None:
            raise ResultUnknown(f"{self._name} was executed, but its result is no longer stored")
        values = result_in(reply)
        with suppress(TfRaftError):  # If this fails, a later call can still get the response in the same way.
            await self._keep(reply, deadline)
        return _without_marker(values)

    @property
    def _name(self) -> str:
        return f"once={self._marker.removeprefix(PREFIX).decode(errors='backslashreplace')!r}"


def _had_no_effect(command: bytes, value: Any) -> bool:
    """Whether `value` shows that `command` has changed nothing. A Lua script keeps the writes before its error."""
    if type(value) is not CommandError:
        return False
    is_lua = msgspec.msgpack.decode(command)[0].upper() in (b"EVAL", b"EVALSHA", b"FCALL")
    return not is_lua or str(value).startswith(_SCRIPT_DID_NOT_WRITE)


def _left_s(deadline: Deadline) -> float:
    return max(0.0, deadline.left_s)


def _without_marker(values: list[Any]) -> list[Any]:
    return of_transaction(values[:-1])
