"""A cluster of one server with a real store, and a client; the tests decide which messages are lost between them."""

import asyncio
from collections.abc import Callable, Coroutine
from random import Random
from typing import Any

from tests.support.recorder import run_virtually
from tfraft import Client
from tfraft.adapters.network.memory import MemoryNetwork, MemoryServer
from tfraft.client.fork_safe import ForkSafeConnection
from tfraft.client.sending.routing import ClusterClient
from tfraft.core.messages import Message
from tfraft.core.requests import (
    Answer,
    AnswerStatus,
    ClientBatch,
    ClientQuery,
    ClientRequest,
    NodeRequest,
    RegisterClient,
)
from tfraft.node.batch import request_all
from tfraft.ports import OnAnswer, OnReply
from tfraft.store import Store
from tfraft.store.envelope import CommandEnvelope, Registration
from tfraft.store.session import OutcomeKind
from tfraft.store.sessions import Sessions

ADD = [b"SSET", b"colours", b"red"]
"""A write whose reply shows whether it was the first one: 1, then 0."""
GET = [b"GET", b"k"]
NEW, OLD = b":1\r\n", b":0\r\n"
OVERLOADED = Answer(AnswerStatus.OVERLOADED, reason="too much to do")
REFUSED = Answer(AnswerStatus.REFUSED, reason="no room for the response")
NOT_LEADER = Answer(AnswerStatus.NOT_LEADER)
OUTCOMES = {
    OutcomeKind.DONE: AnswerStatus.OK,
    OutcomeKind.EXPIRED: AnswerStatus.SESSION_EXPIRED,
    OutcomeKind.REFUSED: AnswerStatus.REFUSED,
}


class Leader:
    """The leader of a cluster of one server. `fates` determine what happens to the next writes:

    "lost"      executed, but the reply is lost
    "timeout"   executed, but answered with an unknown outcome
    "nothing"   the request is lost
    an answer   not executed, and answered with this
    """

    def __init__(self, *fates: str | Answer, max_sessions: int = 100) -> None:
        self.fates = list(fates)
        self.sessions = Sessions(Store())
        self.index = 0
        self.registrations: list[int] = []
        self.writes: list[ClientRequest] = []
        self.others: list[NodeRequest] = []
        self.batches: list[int] = []
        self.max_sessions = max_sessions

    def receive(self, message: Message, on_reply: OnReply | None = None) -> None:
        raise AssertionError("a client sends requests only")

    def request(self, request: NodeRequest, on_answer: OnAnswer) -> None:
        match request:
            case RegisterClient():
                self.open_session()
                on_answer(Answer(AnswerStatus.OK, b"%d" % self.index))
            case ClientRequest():
                self.writes.append(request)
                self._write(request, on_answer)
            case ClientBatch():
                self.batches.append(len(request.requests))
                request_all(request, self.request, on_answer)
            case _:
                self.others.append(request)
                on_answer(Answer(AnswerStatus.OK, b"_\r\n"))

    def open_session(self) -> None:
        """Open a session; the oldest one ends if there are too many."""
        self.index += 1
        self.sessions.register(self.index, Registration(self.index, 1_000_000, self.max_sessions).encode())
        self.registrations.append(self.index)

    def _write(self, request: ClientRequest, on_answer: OnAnswer) -> None:
        fate = self.fates.pop(0) if self.fates else "answered"
        if isinstance(fate, Answer):
            on_answer(fate)
        if isinstance(fate, Answer) or fate == "nothing":
            return
        self.index += 1
        outcome = self.sessions.apply(
            CommandEnvelope(
                self.index,
                request.command,
                request.client_id,
                request.sequence_num,
                request.lowest_unanswered,
                request.in_order,
            ).encode()
        )
        if fate == "timeout":
            on_answer(Answer(AnswerStatus.TIMEOUT, reason="the leader was lost"))
        elif fate == "answered":
            on_answer(Answer(OUTCOMES[outcome.kind], outcome.response, reason=outcome.reason, cause=outcome.cause))


class ReadableLeader(Leader):
    """A leader that also answers reads from its store."""

    def request(self, request, on_answer):
        if isinstance(request, ClientQuery):
            on_answer(Answer(AnswerStatus.OK, self.sessions.query(request.query)))
        else:
            super().request(request, on_answer)


def blocking_client(leader, settings):
    """A blocking client of `leader`, which runs in its background thread."""

    async def connect(known):
        network, server = MemoryNetwork(), MemoryServer()
        network.add("n1", server)
        await server.start(leader)
        cluster = ClusterClient(network.connect, {"n1": "n1"})
        return cluster, cluster.close

    return Client(ForkSafeConnection(connect), settings)


def with_client(test: Callable[[ClusterClient], Coroutine[Any, Any, None]], *leaders: Leader) -> None:
    """Run `test` with a client of these servers, named n1, n2 and so on."""

    async def main() -> None:
        network = MemoryNetwork()
        names = [f"n{number}" for number in range(1, len(leaders) + 1)]
        for name, leader in zip(names, leaders, strict=True):
            server = MemoryServer()
            network.add(name, server)
            await server.start(leader)
        client = ClusterClient(network.connect, {name: name for name in names})
        client.clock, client.random = asyncio.get_running_loop().time, Random(1)
        try:
            await test(client)
        finally:
            await client.close()

    run_virtually(main())
