"""The client of the admin service (`admin.py`), and the JSON bodies that both sides use."""

import asyncio
from collections.abc import AsyncGenerator, Iterator
from contextlib import aclosing, contextmanager
from typing import TYPE_CHECKING, Final

import grpc
import msgspec
from grpc import StatusCode

from tfraft.adapters.network import raft_pb2 as pb
from tfraft.adapters.network.absence import (
    NameNotFound,
    NotJoined,
    StillStarting,
    assembled_node_error,
    error_at,
    read_absence,
)
from tfraft.adapters.network.access.credentials import NO_CREDENTIALS, Credentials
from tfraft.adapters.network.backups import PART_TIMEOUT_S, receive_backup
from tfraft.adapters.network.grpc.channel import GrpcChannel, cancelled_from_outside
from tfraft.adapters.network.grpc.refusals import refusal_in
from tfraft.adapters.network.lookups import wait_for_name, why_unresolved
from tfraft.adapters.network.tls_probe import tls_problem
from tfraft.adapters.network.wire.messages import MalformedMessage
from tfraft.adapters.network.wrong_port import identify_service
from tfraft.core.base import Snapshot
from tfraft.errors import NotLetIn, RoleMissing, Unavailable
from tfraft.node.reporting.status import Event, LogEntry, NodeStatus
from tfraft.support.record import prepare_decoding, record
from tfraft.trace.step import Network, Step

if TYPE_CHECKING:
    from tfraft.adapters.network.raft_pb2_grpc import AdminAsyncStub


_ENDED_CONNECTION: Final = ("handshake", "Handshake", "Verification", "Socket closed", "reset", "Broken pipe", "SSL")
"""Parts of gRPC's error texts for a connection that was accepted and then ended."""


def _may_be_tls(error: grpc.aio.AioRpcError) -> bool:
    """Whether the call failed although something accepts connections at the address."""
    details = error.details() or ""
    return error.code() is StatusCode.UNAVAILABLE and any(text in details for text in _ENDED_CONNECTION)


MAX_EVENTS: Final = 256
"""Number of recent events sent to a new watcher, and maximum number queued for a slow one; the oldest are dropped."""

Method = grpc.aio.UnaryUnaryMultiCallable[pb.Json, pb.Json]


@prepare_decoding
@record
class LogRange:
    first: int
    last: int


class AdminClient:
    """Calls the admin service of the node at `address`. Its permissions depend on `credentials`.

    The connection stays open while the node is too busy to answer pings, for at least `patience_s`."""

    def __init__(self, address: str, credentials: Credentials = NO_CREDENTIALS, patience_s: float = 0.0) -> None:
        self._address = address
        self._credentials = credentials
        self._metadata = credentials.metadata()
        self._connection = GrpcChannel.waiting(address, credentials, patience_s)
        self._has_answered = False

    async def status(self, timeout_s: float = 1.0) -> NodeStatus:
        """The current status. Raises `Unavailable` if the node does not run or does not answer in time; if the reason
        is known, the error is its subclass `NotLetIn`, `StillStarting` or `NotJoined`."""
        try:
            status = await self._ask("status", None, NodeStatus, timeout_s)
        except StillStarting, NotJoined:
            raise
        except Unavailable:
            if not self._has_answered:
                other_service = await identify_service(self._address, self._credentials, needs_grpc=True)
                if other_service:
                    raise error_at(NotLetIn, self._address, other_service) from None
            raise
        self._has_answered = True
        return status

    async def log(self, first: int, last: int, timeout_s: float = 5.0) -> list[LogEntry]:
        """The existing log entries from `first` to `last`, fetched in pages.

        Each page may take `timeout_s`. Raises `Unavailable` like `status`."""
        entries: list[LogEntry] = []
        while first <= last:
            page = await self._ask("log", LogRange(first, last), list[LogEntry], timeout_s)
            if not page:
                break
            entries += page
            first = page[-1].index + 1
        return entries

    async def links(self, faults: Network, timeout_s: float = 1.0) -> None:
        """Replace the simulated faults of the node's links by `faults`. Raises `Unavailable` like `status`."""
        await self._ask("links", faults, type(None), timeout_s)

    async def watch(self) -> AsyncGenerator[Event]:
        """The latest events, then new ones as they happen. A second call repeats the latest events.

        Ends with `Unavailable` when the connection is lost."""
        stub = await self._stub()
        events = stub.watch(pb.Json(), metadata=self._metadata)
        with self._convert_errors():
            try:
                async for event in events:
                    yield read_json(event, Event)
            finally:
                events.cancel()
        raise Unavailable(f"the node at {self._address} has stopped")

    async def steps(self) -> AsyncGenerator[Step]:
        """The current state of the node as a step, then each new step. Ends like `watch`."""
        stub = await self._stub()
        batches = stub.steps(pb.Json(), metadata=self._metadata)
        with self._convert_errors():
            try:
                async for batch in batches:
                    for step in read_json(batch, list[Step]):
                        yield step
            finally:
                batches.cancel()
        raise Unavailable(f"the node at {self._address} has stopped")

    async def backup(self, timeout_s: float = PART_TIMEOUT_S) -> AsyncGenerator[Snapshot | bytes]:
        """A snapshot of the current state (see `RaftNode.take_snapshot`): first its description, then its bytes.

        Raises `Unavailable` like `status`, if nothing arrives for `timeout_s`, or if the bytes do not match the
        description."""
        stub = await self._stub(timeout_s)
        parts = stub.backup(pb.Json(), metadata=self._metadata)
        with self._convert_errors():
            try:
                async with aclosing(receive_backup(aiter(parts), timeout_s)) as pieces:
                    async for piece in pieces:
                        yield piece
            finally:
                parts.cancel()

    async def close(self) -> None:
        """Close the connection; active calls end with `Unavailable`."""
        await self._connection.close()

    def doubt_address(self) -> None:
        """See `GrpcChannel.doubt_address`."""
        self._connection.doubt_address()

    async def _stub(self, timeout_s: float | None = None) -> "AdminAsyncStub":
        await wait_for_name(self._address)
        try:
            async with asyncio.timeout(timeout_s):
                await self._connection.look_up()
                await self._connection.renew()
        except TimeoutError:
            raise self._no_answer(Unavailable, "its name is not resolved yet") from None
        return self._connection.admin_stub

    async def _ask[T](self, name: str, body: object, kind: type[T], timeout_s: float) -> T:
        with self._convert_errors():
            method: Method = getattr(await self._stub(timeout_s), name)
            try:
                answer = await method(write_json(body), timeout=timeout_s, metadata=self._metadata)
                return read_json(answer, kind)
            except grpc.aio.AioRpcError as error:
                if error.code() is StatusCode.UNIMPLEMENTED:
                    # This fails, too, if the server is not ours.
                    await self._connection.stub.identify(pb.Identify(), timeout=timeout_s, metadata=self._metadata)
                    raise assembled_node_error(self._address) from None
                if _may_be_tls(error):
                    # No variable may hold our error, as in `peer.identify`.
                    raise await tls_problem(self._address, self._credentials) or self._explain(error) from None
                raise

    @contextmanager
    def _convert_errors(self) -> Iterator[None]:
        try:
            yield
        except grpc.aio.AioRpcError as error:
            raise self._explain(error) from None
        except (msgspec.MsgspecError, MalformedMessage) as error:
            finding = f"the node at {self._address} uses another version of the protocol"
            raise error_at(Unavailable, finding, str(error)) from None
        except asyncio.CancelledError, grpc.aio.UsageError:
            if cancelled_from_outside():
                raise
            raise Unavailable(f"the connection to {self._address} was closed") from None

    def _explain(self, error: grpc.aio.AioRpcError) -> Unavailable:
        details = error.details() or ""
        if absence := read_absence(self._address, details):
            return absence
        if refusal := refusal_in(error, self._address, self._credentials):
            if not isinstance(refusal, RoleMissing):
                self.doubt_address()
            return refusal
        if why := why_unresolved(self._address):
            return self._no_answer(NameNotFound, why)
        return self._no_answer(Unavailable, details)

    def _no_answer(self, kind: type[Unavailable], why: str) -> Unavailable:
        return error_at(kind, f"the node at {self._address} does not answer", why)


def write_json(body: object) -> pb.Json:
    return pb.Json(body=msgspec.json.encode(body))


def read_json[T](message: pb.Json, kind: type[T]) -> T:
    return msgspec.json.decode(message.body, type=kind)
