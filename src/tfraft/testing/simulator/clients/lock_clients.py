"""Clients that compete for a lock, and check that the fenced writes of two holders never interleave.

They trust no clock: a holder may pause for longer than its lease lasts, and then writes as if nothing had happened.
Each write stores its token, and returns the one before, which must not be higher.
"""

from collections.abc import Callable
from functools import partial
from typing import Any, Final

from tfraft.client.conversion import result_in
from tfraft.client.encoded_command import encode, transaction, values_in
from tfraft.core.configuration import ServerId
from tfraft.core.requests import Answer, AnswerStatus, ClientQuery, ClientRequest
from tfraft.errors import LeaseLost
from tfraft.testing.simulator.clients.request_sender import RequestSender
from tfraft.testing.simulator.random_streams import RandomStreams, between, pick
from tfraft.testing.simulator.violation import Violation
from tfraft.testing.simulator.virtual_loop import VirtualLoop

FENCING: Final = "fenced writes of two holders never interleave"
TTL_S: Final = 0.8
_LOCK: Final = b"lock"
_TTL_MS: Final = b"%d" % (1000 * TTL_S)


class LockContender:
    """The requests of one contender, and the checks of their answers."""

    def __init__(self, name: str) -> None:
        self._name = name.encode()
        self.token = 0

    def acquire(self) -> ClientRequest:
        """Join the queue. Pass the response to `queued`."""
        return ClientRequest(encode([b"TF.ACQUIRE", _LOCK, self._name, _TTL_MS, b""]))

    def queued(self, response: bytes) -> None:
        """Note the token."""
        self.token = result_in(response)[0]

    def wait(self) -> ClientQuery:
        """Wait while earlier contenders own the lock."""
        return ClientQuery(encode([b"TF.OWNER", _LOCK, b"1", b"%d" % (self.token - 1), b"200"]))

    def renew(self) -> ClientRequest:
        """Renew the lease, or the place in the queue."""
        return ClientRequest(encode([b"TF.RENEW", _LOCK, self._name, _TTL_MS]))

    def release(self) -> ClientRequest:
        """Release the lock."""
        return ClientRequest(encode([b"HDEL", _LOCK, self._name]))

    def write(self) -> ClientRequest:
        """A fenced write. Pass the response to `check`."""
        command = encode([b"SET", b"fenced", b"%d %b" % (self.token, self._name), b"GET"])
        return ClientRequest(encode(transaction([], [command], (_LOCK, b"#%d" % self.token))))

    def check(self, response: bytes) -> bool:
        """Whether the write was executed. Raises Violation if it has followed that of a later holder."""
        try:
            (before,) = values_in(response) or [None]
        except LeaseLost:
            return False
        token, _, name = (before or b"0").partition(b" ")
        if int(token) >= self.token and name != self._name:
            facts = f"{self._name.decode()} wrote with token {self.token} after {name.decode()} with {int(token)}"
            raise Violation(FENCING, facts)
        return True


class LockClient:
    """Acquires the lock again and again, and writes until it is refused or releases the lock."""

    def __init__(
        self, sender: RequestSender, loop: VirtualLoop, streams: RandomStreams, servers: Callable[[], list[ServerId]]
    ) -> None:
        self._sender, self._loop, self._servers = sender, loop, servers
        self._draw = streams.stream("lock", sender.name)
        self._leader = ""
        self._contenders = 0
        self._contender: LockContender
        self._is_stopped = False
        self._acquire()

    def stop(self) -> None:
        """Send no further requests."""
        self._is_stopped = True

    def _acquire(self) -> None:
        self._contenders += 1
        self._contender = LockContender(f"{self._sender.name}.{self._contenders}")
        # Without a session, it must not be sent twice: after any failure, another contender starts.
        self._send(self._contender.acquire(), self._on_queued, self._acquire)

    def _on_queued(self, response: bytes) -> None:
        self._contender.queued(response)
        self._wait()

    def _wait(self) -> None:
        self._send(self._contender.wait(), lambda _: self._renew(), self._renew)

    def _renew(self) -> None:
        self._send(self._contender.renew(), self._on_renewed, self._renew)

    def _on_renewed(self, response: bytes) -> None:
        owner = result_in(response)
        if owner is None:
            self._acquire()
        elif owner != self._contender.token:
            self._wait()
        else:
            self._loop.call_later(between(self._draw, 0.0, 3 * TTL_S if self._draw() < 0.2 else 0.05), self._write)

    def _write(self) -> None:
        self._send(self._contender.write(), self._on_written, self._write)

    def _on_written(self, response: bytes) -> None:
        if self._contender.check(response) and self._draw() < 0.7:
            self._renew()
        else:
            self._send(self._contender.release(), lambda _: self._acquire(), self._acquire)

    def _send(
        self, request: ClientRequest | ClientQuery, on_response: Callable[[bytes], Any], on_failure: Callable[[], Any]
    ) -> None:
        def on_answer(answer: Answer) -> None:
            is_ok = answer.status is AnswerStatus.OK
            if not is_ok:
                self._leader = answer.leader_hint
            step = partial(on_response, answer.response) if is_ok else on_failure
            self._loop.call_later(between(self._draw, 0.0, 0.05), step)

        if not self._is_stopped:
            self._leader = self._leader or pick(self._draw, self._servers())
            self._sender.send(self._leader, request, on_answer)
