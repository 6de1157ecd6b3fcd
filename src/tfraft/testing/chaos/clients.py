"""The clients of a cluster under test: they keep sending requests during faults, and record the answers.

Half of the clients stay with their node as long as the connection lasts; the others switch now and then. Some have a
short timeout. Some allow any node to answer their reads (§6.4). Some write in sessions: they retry a write at any node
until its outcome is known (§6.3).
"""

import asyncio
from collections.abc import Mapping
from dataclasses import dataclass
from random import Random
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.errors import Unavailable
from tfraft.support.record import record
from tfraft.testing.chaos.operations import SIZES, ChaosOperation, random_operation
from tfraft.testing.chaos.reply_outcome import NO_REPLY, Execution, ReplyOutcome, outcome_of
from tfraft.testing.chaos.run_recorder import RunRecorder
from tfraft.tools.bench.redis_connection import RedisConnection, connect
from tfraft.tools.bench.workload import pack_request

RETRY_PAUSE_S: Final = 0.05
"""The pause after a request that failed."""
LONG_TIMEOUT_S: Final = 15.0
"""Within this time, a node reports the outcome of a request (docs/reference/redis.md)."""
SHORT_TIMEOUT_S: Final = 0.4

Words = tuple[str | bytes, ...]


@record
class ClientBehaviour:
    """The behaviour of a client. After `requests_per_node` requests, or when the connection is lost, it switches to
    another node with the probability `switch_probability`. It waits up to `timeout_s` for an answer, and then about
    `think_s` before the next request. `read_mode` is one of the modes in which reads miss no earlier write."""

    requests_per_node: int
    switch_probability: float
    timeout_s: float
    think_s: float
    read_mode: str


class ChaosClient:
    """One client of the nodes at `addresses`, which may change while it runs."""

    def __init__(
        self,
        name: str,
        behaviour: ClientBehaviour,
        addresses: Mapping[ServerId, str],
        recorder: RunRecorder,
        rng: Random,
    ) -> None:
        self.name = name
        self._behaviour = behaviour
        self._addresses = addresses
        self._recorder = recorder
        self._rng = rng
        self._operations = 0

    async def run(self) -> None:
        """Send one request after the other, until cancelled."""
        server_id = ""
        while True:
            if server_id not in self._addresses or self._rng.random() < self._behaviour.switch_probability:
                server_id = self._rng.choice(list(self._addresses))
            try:
                async with connect(self._addresses[server_id]) as connection:
                    for _ in range(self._behaviour.requests_per_node):
                        await self._next(connection)
                        await asyncio.sleep(self._behaviour.think_s * 2 * self._rng.random())
            except Unavailable:
                await asyncio.sleep(RETRY_PAUSE_S)

    async def _next(self, connection: RedisConnection) -> None:
        """Send the next request. Raises Unavailable if the connection cannot be used any more."""
        self._operations += 1
        operation = random_operation(self._rng, self._recorder.epoch, f"{self.name}.{self._operations}".encode())
        await self._execute(connection, operation, operation.words(self._rng.choice(SIZES)))

    async def _execute(self, connection: RedisConnection, operation: ChaosOperation, words: Words) -> None:
        number = self._recorder.invoke(self.name, operation)
        outcome = await self._send(connection, pack_request(*words))
        self._recorder.complete(number, operation, outcome)
        await self._pause_after(outcome)

    async def _send(self, connection: RedisConnection, requests: bytes, count: int = 1) -> ReplyOutcome:
        """Send `count` encoded requests, and return the outcome of the last; `NO_REPLY` if there was no reply."""
        # READMODE goes with every request, and we do not wait for its reply first: a paused node must find requests in
        # its socket when it continues.
        mode = pack_request("READMODE", self._behaviour.read_mode)
        try:
            async with asyncio.timeout(self._behaviour.timeout_s):
                replies = await connection.execute(mode + requests, 1 + count)
                return outcome_of(replies[-1])
        except TimeoutError, Unavailable:
            return NO_REPLY

    async def _pause_after(self, outcome: ReplyOutcome) -> None:
        """Pause after a failed request. Raises Unavailable if there was no reply, so that `run` reconnects."""
        if outcome is NO_REPLY:
            raise Unavailable("no reply")
        if outcome.execution is not Execution.DONE:
            await asyncio.sleep(RETRY_PAUSE_S)


@dataclass(slots=True)
class PendingWrite:
    """A write that is retried until its outcome is known, and its number in the history."""

    operation: ChaosOperation
    request: bytes
    number: int
    may_have_been_executed: bool = False
    """Whether an attempt had no answer."""


class ChaosSessionClient(ChaosClient):
    """Reads like any client, but sends each write in a session and retries it until the outcome is known."""

    _session = 0
    _sequence_num = 0
    _pending_write: PendingWrite | None = None

    async def _next(self, connection: RedisConnection) -> None:
        if self._pending_write is None:
            await super()._next(connection)
        else:
            await self._attempt(connection, self._pending_write)

    async def _execute(self, connection: RedisConnection, operation: ChaosOperation, words: Words) -> None:
        if operation.is_read:
            await super()._execute(connection, operation, words)
        elif self._session:
            self._sequence_num += 1
            # Our sequence number acknowledges all earlier replies, so the cluster may forget them.
            sequence_num = str(self._sequence_num)
            lowest_unanswered = sequence_num
            request = pack_request("SESSION", "RUN", sequence_num, lowest_unanswered, *words)
            self._pending_write = PendingWrite(operation, request, self._recorder.invoke(self.name, operation))
            await self._attempt(connection, self._pending_write)
        else:
            opened = await self._send(connection, pack_request("SESSION", "OPEN"))
            if opened.execution is Execution.DONE:
                self._session = opened.reply
                self._sequence_num = 0
            await self._pause_after(opened)

    async def _attempt(self, connection: RedisConnection, pending: PendingWrite) -> None:
        use = pack_request("SESSION", "USE", str(self._session))
        outcome = await self._send(connection, use + pending.request, count=2)
        if outcome.execution is Execution.UNKNOWN:
            pending.may_have_been_executed = True
        elif outcome.execution is not Execution.REFUSED:
            if outcome.execution is Execution.EXPIRED:
                self._session = 0
                if pending.may_have_been_executed:
                    outcome = NO_REPLY
            self._recorder.complete(pending.number, pending.operation, outcome)
            self._pending_write = None
        await self._pause_after(outcome)


def client_of(
    number: int, addresses: Mapping[ServerId, str], recorder: RunRecorder, rng: Random, think_s: float
) -> ChaosClient:
    """Create the client with this number. Any eight consecutive numbers include all kinds of behaviour."""
    is_sticky = number % 2 == 1
    has_short_timeout = number % 8 in (1, 3, 6)
    reads_at_followers = number % 8 in (1, 2, 5)
    has_session = number % 8 in (0, 1, 4)
    behaviour = ClientBehaviour(
        requests_per_node=1_000_000 if is_sticky else 30,
        switch_probability=0.2 if is_sticky else 1.0,
        timeout_s=SHORT_TIMEOUT_S if has_short_timeout else LONG_TIMEOUT_S,
        think_s=think_s,
        read_mode="follower" if reads_at_followers else "linearizable",
    )
    kind = ChaosSessionClient if has_session else ChaosClient
    return kind(f"c{number}", behaviour, addresses, recorder, Random(rng.getrandbits(64)))
