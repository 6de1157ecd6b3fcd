"""Servers and clients over real gRPC, for the tests of that transport."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from typing import TYPE_CHECKING, Any

import grpc
import pytest
from grpc import StatusCode
from grpc_reflection.v1alpha.reflection_pb2 import ServerReflectionRequest
from grpc_reflection.v1alpha.reflection_pb2_grpc import ServerReflectionStub

from tests.support.recorder import Recorder
from tfraft.adapters.network import raft_pb2 as pb
from tfraft.adapters.network.grpc.server import GrpcServer
from tfraft.adapters.network.raft_pb2_grpc import RaftNodeStub
from tfraft.core.messages import Message, Reply
from tfraft.core.requests import Answer, AnswerStatus
from tfraft.ports import OnReply

if TYPE_CHECKING:
    from tfraft.adapters.network.raft_pb2_grpc import RaftNodeAsyncStub

type Method = "grpc.RpcMethodHandler[Any, Any]"

OK = Answer(AnswerStatus.OK, b"answer")


class Replies(Recorder):
    """A handler that replies to each unary call immediately."""

    def __init__(self, reply: Reply) -> None:
        super().__init__(answer=lambda _: OK)
        self.reply = reply

    def receive(self, message: Message, on_reply: OnReply | None = None) -> None:
        super().receive(message, on_reply)
        if on_reply is not None:
            on_reply(self.reply)


@asynccontextmanager
async def serving(handler: Recorder, server: GrpcServer | None = None) -> AsyncIterator[GrpcServer]:
    """Start this server, or a new one, and stop it at the end."""
    server = server or GrpcServer()
    await server.start(handler)
    try:
        yield server
    finally:
        await server.stop()


@asynccontextmanager
async def raw_client(address: str) -> "AsyncIterator[RaftNodeAsyncStub]":
    """A plain gRPC stub for raft.proto, without our client code."""
    async with grpc.aio.insecure_channel(address) as channel:
        yield RaftNodeStub(channel)


async def reflect(address, metadata=(), **question):
    """The server's answer to one request for reflection."""
    async with grpc.aio.insecure_channel(address) as channel:
        call = ServerReflectionStub(channel).ServerReflectionInfo(metadata=metadata)
        with suppress(grpc.aio.AioRpcError, asyncio.InvalidStateError):  # `read` reports why the call has ended.
            await call.write(ServerReflectionRequest(**question))
        return await call.read()


@asynccontextmanager
async def foreign_server(**methods: Method) -> AsyncIterator[str]:
    """The address of a gRPC server that is not ours, with these methods of our service."""
    server = grpc.aio.server()
    if methods:
        server.add_generic_rpc_handlers((grpc.method_handlers_generic_handler("tfraft.RaftNode", methods),))
    port = server.add_insecure_port("127.0.0.1:0")
    await server.start()
    try:
        yield f"127.0.0.1:{port}"
    finally:
        await server.stop(None)


def unary(answer: Callable[[bytes, Any], Awaitable[bytes]]) -> Method:
    """A unary method with a request and an answer in bytes."""
    return grpc.unary_unary_rpc_method_handler(answer)


def streaming(exchange: Callable[[AsyncIterator[pb.Batch], Any], object]) -> Method:
    """A bidirectional streaming method of batches, such as `exchange`."""
    return grpc.stream_stream_rpc_method_handler(exchange, pb.Batch.FromString, pb.Batch.SerializeToString)


async def status_of(call: Any) -> StatusCode:
    with pytest.raises(grpc.aio.AioRpcError) as failed:
        await call
    return failed.value.code()
