"""Writes with an idempotency key (`once=`), which are executed only once, even if a restarted program sends them again.

The key is stored in the replicated store, with commands that every version supports. The write becomes a transaction
that also stores a marker, the string `tf-raft:once:KEY`, and that is executed only if there is no marker yet. The
marker contains the write's session and sequence number, so a later call can get the response from the session table
(§6.3), as if that call repeated the write. When the response has arrived, a second write stores the response in the
marker, which outlives the session. That write has no effect if another call has replaced the marker meanwhile.

The marker has one of two forms, before and after that second write:

    DIGEST?CLIENT_ID SEQUENCE_NUMBER
    DIGEST=RESPONSE

DIGEST is a 16-byte hash of the commands. It shows whether a later call with the same key has other commands.

The first form does not prove that anything was executed: a leader may refuse a script within the transaction, as for
lack of memory. So if a response is too large to store, the second write appends a line break to the first form as that
proof. Earlier releases ignore the line break.

So a new key costs three requests: the read of the marker takes about 0.4 times the CPU time of a plain write, the
transaction 1.2, and the second write 1.0. None can be left out. A transaction can require only the version of a key,
not its absence, and cannot store its own reply.
"""

import hashlib
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from math import ceil
from typing import Any, Final

from tfraft.client.conversion import LostReply, Text, of_transaction, or_raise, result_in, value_of, words_of
from tfraft.client.encoded_command import encode, prepare_transaction, transaction, values_in
from tfraft.client.retry import has_changed_nothing, runs_code
from tfraft.client.sending.leader_search import Deadline
from tfraft.client.sending.retry_unknown import Retries
from tfraft.client.sending.routing import ClusterClient
from tfraft.client.sending.write import Guard, Write
from tfraft.errors import (
    CommandError,
    ExecutionFailed,
    OutcomeUnknown,
    Overloaded,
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
_HAS_REQUEST_ID = b"?"
_HAS_RESPONSE = b"="
_WAS_EXECUTED = b"\n"


class _ClusterReplaced(Unavailable):
    """The marker was read from a cluster that has been replaced since."""


class _NeverKnown(OutcomeUnknown):
    """Only the response shows whether the write was refused, and that is lost. A retry would not help."""


class Once:
    """Executes the encoded `commands` atomically, if `key` is new, no watched key has changed, and the lock in `fence`
    is still held.

    The key is remembered for `ttl_s`. `guard` is called before the commands are sent, and can raise an error to prevent
    that."""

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
        self._marker_cluster_id = ""
        """The id of the cluster from which the marker was read."""
        self._cluster = cluster
        self._marker_key = PREFIX + words_of([key])[0]
        self._commands = list(commands)
        self._watched = list(watched)
        self._fence = fence
        self._ttl_ms = REMEMBERED_MS if ttl_s is None else ceil(1000 * ttl_s)
        self._digest = hashlib.blake2b(encode(self._commands), digest_size=_DIGEST_BYTES).digest()
        self._write: Write | None = None
        """The write that a retry continues."""
        self._own_marker_value = b""
        self._is_in_doubt = False
        """Whether the commands may have been executed, and only reading the marker can show that."""

    async def execute(self, timeout_s: float) -> list[Any]:
        """The results of the first execution, including errors.

        Raises `ResultUnknown` if they are no longer available, or `OutcomeUnknown` if they may also have been refusals.
        Raises `CommandError` if the key was used for other commands."""
        return await self._execute(self._cluster.new_retries(timeout_s), timeout_s)

    async def _execute(self, retries: Retries, timeout_s: float) -> list[Any]:
        deadline = Deadline(timeout_s)
        resume = partial(self._execute, retries)
        try:
            while True:
                with suppress(_ClusterReplaced):
                    values = await self._attempt(deadline)
                    if values is not None:
                        return values
        except ExecutionFailed, _NeverKnown:
            raise
        except OutcomeUnknown as error:
            if self._write is None or self._write.is_settled:
                self._write = None
                self._is_in_doubt = True
            retries.offer(error, resume)
            raise
        except (Unavailable, Refused) as refusal:
            if not self._is_in_doubt:
                raise
            self._write = None
            unknown = OutcomeUnknown(f"an earlier attempt may have been executed, but {refusal}")
            if isinstance(refusal, Unavailable | Overloaded):
                retries.offer(unknown, resume)
            raise unknown from None

    async def _attempt(self, deadline: Deadline) -> list[Any] | None:
        """Try once, and return the results. None means: try again, since the marker or a watched key has changed."""
        is_retry = self._write is not None
        if self._write is None:
            self._marker_cluster_id = self._cluster.cluster_id
            versions, marker = await self._read_marker(deadline)
            if marker is not None:
                return await self._earlier_result(marker, deadline)
            if not self._commands:
                return []
            marker_version, *key_versions = versions
            if key_versions != [version for _, version in self._watched]:
                self._is_in_doubt = False  # No earlier attempt was executed, and now none can be.
                raise WatchedKeyChanged("nothing was executed: a watched key has changed")
            watched = [(self._marker_key, marker_version), *self._watched]
            self._write = Write(b"".join(self._commands), make=partial(self._transaction, watched))
        write = self._write
        await self._cluster.send_writes([write], deadline, is_retry=is_retry)
        if is_retry and write.is_settled and type(write.result) is OutcomeUnknown:  # Its session has ended.
            self._is_in_doubt = True
        elif not isinstance(write.result, _ClusterReplaced):
            keep = partial(self._store_response, self._own_marker_value, deadline)
            values = values_in(await write.hand_over(keep))
            if values is not None:
                return _without_marker(values)
        self._write = None
        return None

    def _check_cluster(self) -> None:
        if self._marker_cluster_id != self._cluster.cluster_id:
            raise _ClusterReplaced

    async def _read_marker(self, deadline: Deadline) -> tuple[list[int], bytes | None]:
        """The versions of the marker and the watched keys, and the marker, read atomically."""
        keys = [self._marker_key] + [key for key, _ in self._watched]
        reads = [encode([b"TF.VERSIONS", *keys]), encode([b"GET", self._marker_key])]
        reply = await self._cluster.query(encode(transaction([], reads)), _left_s(deadline))
        versions, marker = result_in(reply)
        self._check_cluster()
        return versions, or_raise(marker)

    def _transaction(self, watched: list[tuple[bytes, int]], client_id: int, number: int) -> bytes:
        """The transaction, for this session and sequence number."""
        self._check_cluster()
        self._guard()
        self._own_marker_value = self._digest + _HAS_REQUEST_ID + b"%d %d" % (client_id, number)
        set_marker = encode([b"SET", self._marker_key, self._own_marker_value, b"PX", b"%d" % self._ttl_ms])
        words = transaction(watched, [*self._commands, set_marker], self._fence)
        return prepare_transaction(words, writes=True).encoded

    async def _store_response(self, marker: bytes, deadline: Deadline, reply: bytes) -> None:
        """Store the response in the marker, if its value is still `marker`.

        If the commands have changed nothing, the marker is deleted instead, so that the key can be used again."""
        values = value_of(reply)
        if not isinstance(values, list) or marker.endswith(_WAS_EXECUTED):
            return
        results = zip(self._commands, _without_marker(values), strict=False)
        if all(has_changed_nothing(command, value) for command, value in results):
            change = [b"DELEX", self._marker_key, b"IFEQ", marker]
        elif len(reply) > MAX_KEPT_BYTES:
            change = [b"SET", self._marker_key, marker + _WAS_EXECUTED, b"IFEQ", marker, b"KEEPTTL"]
        else:
            change = [b"SET", self._marker_key, self._digest + _HAS_RESPONSE + reply, b"IFEQ", marker, b"KEEPTTL"]
        await self._cluster.apply(encode(change), _left_s(deadline), self._check_cluster)

    async def _earlier_result(self, marker: bytes, deadline: Deadline) -> list[Any] | None:
        """The response of the first execution; None if the marker has changed since it was read."""
        digest = marker[:_DIGEST_BYTES]
        state = marker[_DIGEST_BYTES : _DIGEST_BYTES + 1]
        rest = marker[_DIGEST_BYTES + 1 :]
        if digest != self._digest and self._watched:
            # The first execution may have changed the watched keys, and so the caller has built other commands.
            raise LostReply(f"{self._name} was executed before, with other commands: do not repeat it with a new key")
        if digest != self._digest:
            raise CommandError(f"nothing was executed: {self._name} was already used for another write")
        if state == _HAS_RESPONSE:
            return _without_marker(result_in(rest))
        client_id, number = map(int, rest.split())
        # Get the response by repeating the request id. The write was executed, so the session has its response.
        # Otherwise the store would execute the command that we send, so we send a harmless read.
        harmless = encode([b"GET", self._marker_key])
        reply = await self._cluster.response_to(client_id, number, harmless, deadline)
        self._check_cluster()
        if reply is None:
            _, current_marker = await self._read_marker(deadline)
            if current_marker != marker:  # The first call has just moved its response there.
                return None
            if any(map(runs_code, self._commands)) and not marker.endswith(_WAS_EXECUTED):
                raise _NeverKnown(
                    f"{self._name} was sent earlier, but its result is no longer stored, and may have been a refusal. "
                    "Check the data, and use a new key if you repeat the write"
                )
            raise ResultUnknown(f"{self._name} was executed, but its result is no longer stored")
        values = result_in(reply)
        with suppress(TfRaftError):  # If this fails, a later call can still get the response in the same way.
            await self._store_response(marker, deadline, reply)
        return _without_marker(values)

    @property
    def _name(self) -> str:
        return f"once={self._marker_key.removeprefix(PREFIX).decode(errors='backslashreplace')!r}"


def _left_s(deadline: Deadline) -> float:
    return max(0.0, deadline.left_s)


def _without_marker(values: list[Any]) -> list[Any]:
    """The results of the caller's commands. The last value is the reply to the SET of the marker."""
    return of_transaction(values[:-1])
