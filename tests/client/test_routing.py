"""The client finds the leader, follows it, and repeats only requests for which that is safe (§6.2).

The servers here answer according to a script, over a memory network.
"""

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any

import pytest

from tests.support.recorder import eventually, run_virtually
from tfraft.adapters.network.memory import MemoryNetwork, MemoryServer
from tfraft.client.sending import leader_search
from tfraft.client.sending.routing import ClusterClient
from tfraft.core.configuration import ServerId
from tfraft.core.messages import Message
from tfraft.core.requests import (
    AddServer,
    Answer,
    AnswerStatus,
    ClientQuery,
    ClientRequest,
    NodeRequest,
    RegisterClient,
)
from tfraft.errors import Cause, CommandError, OutcomeUnknown, Refused, Unavailable
from tfraft.ports import OnAnswer, OnReply, PeerConnection
from tfraft.store import codec

OK = Answer(AnswerStatus.OK, b"+OK\r\n")
TIMEOUT = Answer(AnswerStatus.TIMEOUT)
NOT_LEADER = Answer(AnswerStatus.NOT_LEADER)
SILENCE = None
SET = [b"SET", b"k", b"v"]
GET = [b"GET", b"k"]


def hint(server: str, address: str = "") -> Answer:
    return Answer(AnswerStatus.NOT_LEADER, leader_hint=server, leader_address=address)


class Scripted:
    """A server that returns scripted answers in order, repeats the last one, and records all requests.

    It opens sessions without using an answer of the script, unless the current one is that it does not lead."""

    def __init__(self, *script: Answer | None) -> None:
        self.script = list(script)
        self.asked: list[NodeRequest] = []
        self.sessions = 0

    def receive(self, message: Message, on_reply: OnReply | None = None) -> None:
        raise AssertionError("a client sends requests only")

    def request(self, request: NodeRequest, on_answer: OnAnswer) -> None:
        now = self.script[0]
        if isinstance(request, RegisterClient) and (now is SILENCE or now.status is not AnswerStatus.NOT_LEADER):
            self.sessions += 1
            on_answer(Answer(AnswerStatus.OK, b"%d" % self.sessions))
            return
        self.asked.append(request)
        answer = self.script.pop(0) if len(self.script) > 1 else self.script[0]
        if answer is not None:
            on_answer(answer)


class LateServer(Scripted):
    """A server that answers when the test decides."""

    def __init__(self) -> None:
        super().__init__(SILENCE)
        self.waiting: list[OnAnswer] = []

    def request(self, request: NodeRequest, on_answer: OnAnswer) -> None:
        self.waiting.append(on_answer)


def with_client(
    test: Callable[[ClusterClient], Coroutine[Any, Any, None]], members: str = "", **servers: Scripted
) -> None:
    """Run `test` with a client of `servers`. They are also its members, unless others are given."""

    async def main() -> None:
        network = MemoryNetwork()
        for name, script in servers.items():
            server = MemoryServer()
            network.add(name, server)
            await server.start(script)
        client = ClusterClient(network.connect, {name: name for name in members.split() or servers})
        try:
            await test(client)
        finally:
            await client.close()

    run_virtually(main())


def test_request_is_sent_to_the_leader_named_by_a_follower() -> None:
    """§6.2: a server that does not lead refuses the request and names the leader, if known."""
    follower, leader = Scripted(hint("b")), Scripted(OK)

    async def test(client: ClusterClient) -> None:
        assert await client.execute(SET) == b"+OK\r\n"
        assert await client.execute(SET) == b"+OK\r\n"

    with_client(test, a=follower, b=leader)
    assert (len(follower.asked), len(leader.asked)) == (1, 2)


def test_leader_that_is_not_a_member_is_found_at_the_address_of_the_hint() -> None:
    leader = Scripted(OK)

    async def test(client: ClusterClient) -> None:
        await client.execute(SET)

    with_client(test, members="a", a=Scripted(hint("z", "elsewhere")), elsewhere=leader)
    assert len(leader.asked) == 1


def test_connection_to_a_leader_that_is_not_a_member_lasts_until_it_answers() -> None:
    """Even if the client has dropped its address meanwhile."""
    member, leader = Scripted(hint("z", "elsewhere")), LateServer()

    async def test(client: ClusterClient) -> None:
        waiting = asyncio.create_task(client.execute(GET))
        await eventually(lambda: leader.waiting)
        client.set_members({"a": "a"})
        leader.waiting.pop()(OK)
        assert await waiting == b"+OK\r\n"
        waiting = asyncio.create_task(client.execute(GET))
        await eventually(lambda: leader.waiting)
        leader.waiting.pop()(OK)
        assert await waiting == b"+OK\r\n"

    with_client(test, members="a", a=member, elsewhere=leader)
    assert len(member.asked) == 1


def test_all_servers_are_tried_until_one_leads() -> None:
    a, b, c = Scripted(NOT_LEADER), Scripted(NOT_LEADER), Scripted(NOT_LEADER, NOT_LEADER, OK)

    async def test(client: ClusterClient) -> None:
        assert await client.execute(SET) == b"+OK\r\n"

    with_client(test, a=a, b=b, c=c)
    assert len(c.asked) == 3


def test_unreachable_server_is_skipped() -> None:
    async def test(client: ClusterClient) -> None:
        client.believe("gone")
        assert await client.execute(SET) == b"+OK\r\n"

    with_client(test, members="gone a", a=Scripted(OK))


def test_two_servers_that_name_each_other_are_retried_with_pauses() -> None:
    """Otherwise clients would keep both busy while there is no leader."""
    a, b = Scripted(hint("b")), Scripted(hint("a"))

    async def test(client: ClusterClient) -> None:
        with pytest.raises(Unavailable):
            await client.execute(SET, timeout_s=0.5)

    with_client(test, a=a, b=b)
    assert len(a.asked) + len(b.asked) < 60


def test_leader_hints_do_not_wake_other_waiting_requests() -> None:
    """Only a server that has answered a request is known to lead."""
    a, b = Scripted(hint("b")), Scripted(hint("a"))

    async def test(client: ClusterClient) -> None:
        waiting = [client.execute(GET, timeout_s=0.5) for _ in range(4)]
        ended = await asyncio.gather(*waiting, return_exceptions=True)
        assert [type(end) for end in ended] == [Unavailable] * 4

    with_client(test, a=a, b=b)
    assert len(a.asked) + len(b.asked) < 4 * 40


def test_waiting_request_is_sent_as_soon_as_the_leader_is_known(monkeypatch: pytest.MonkeyPatch) -> None:
    """With endless pauses, nothing else can wake the request."""
    monkeypatch.setattr(leader_search, "FIRST_PAUSE_S", 1000.0)
    monkeypatch.setattr(leader_search, "MAX_PAUSE_S", 1000.0)
    a, b = Scripted(NOT_LEADER, OK), Scripted(NOT_LEADER)

    async def test(client: ClusterClient) -> None:
        waiting = asyncio.create_task(client.execute(GET, timeout_s=3000.0))
        await eventually(lambda: bool(a.asked and b.asked))
        client.believe("a")
        assert await waiting == b"+OK\r\n"

    with_client(test, a=a, b=b)
    assert len(a.asked) == 2


def test_membership_change_with_unknown_outcome_is_never_retried() -> None:
    a, b = Scripted(TIMEOUT), Scripted(OK)

    async def test(client: ClusterClient) -> None:
        assert (await client.ask(AddServer("n9"), 1.0)).status is AnswerStatus.TIMEOUT

    with_client(test, a=a, b=b)
    assert (len(a.asked), len(b.asked)) == (1, 0)


def test_read_without_an_answer_is_sent_to_another_server() -> None:
    a, b = Scripted(SILENCE), Scripted(OK)

    async def test(client: ClusterClient) -> None:
        assert await client.execute(GET, timeout_s=0.5) == b"+OK\r\n"

    with_client(test, a=a, b=b)
    assert (len(a.asked), len(b.asked)) == (1, 1)


def test_write_that_times_out_has_an_unknown_outcome() -> None:
    async def test(client: ClusterClient) -> None:
        with pytest.raises(OutcomeUnknown, match=r"no answer in 0\.2 s"):
            await client.execute(SET, timeout_s=0.2)

    with_client(test, a=Scripted(SILENCE))


def test_write_that_no_server_accepted_is_unavailable_and_changed_nothing() -> None:
    async def test(client: ClusterClient) -> None:
        with pytest.raises(Unavailable, match=r"no answer in 0\.2 s: none of a b answers as the leader"):
            await client.execute(SET, timeout_s=0.2)

    with_client(test, a=Scripted(NOT_LEADER), b=Scripted(NOT_LEADER))


def test_read_without_any_answer_is_unavailable() -> None:
    async def test(client: ClusterClient) -> None:
        with pytest.raises(Unavailable, match=r"no answer in 0\.3 s"):
            await client.execute(GET, timeout_s=0.3)

    with_client(test, a=Scripted(SILENCE), b=Scripted(NOT_LEADER))


def test_refusal_is_final_and_has_the_reason_of_the_server() -> None:
    a, b = Scripted(Answer(AnswerStatus.REFUSED, reason="too long")), Scripted(OK)

    async def test(client: ClusterClient) -> None:
        with pytest.raises(Refused, match="too long"):
            await client.execute(SET)

    with_client(test, a=a, b=b)
    assert b.asked == []


@pytest.mark.parametrize("args", [[], [b"SETT", b"k", b"v"], [b"SET", b"k"], [b"SET", b"k" * 70_000, b"v"]])
def test_malformed_command_is_not_sent(args: list[bytes]) -> None:
    server = Scripted(OK)

    async def test(client: ClusterClient) -> None:
        with pytest.raises(CommandError):
            await client.execute(args)

    with_client(test, a=server)
    assert server.asked == []


def test_only_writes_are_sent_to_the_log() -> None:
    """§6.4: a read needs no log entry."""
    server = Scripted(OK)

    async def test(client: ClusterClient) -> None:
        await client.execute(SET)
        await client.execute(GET)

    with_client(test, a=server)
    assert server.asked == [ClientRequest(codec.encode(SET), 1, 1, 1), ClientQuery(codec.encode(GET))]


def test_client_is_usable_after_a_cancelled_request() -> None:
    """Ctrl-C ends only the waiting."""
    server = Scripted(SILENCE, OK)

    async def test(client: ClusterClient) -> None:
        waiting = asyncio.create_task(client.execute(SET))
        await eventually(lambda: server.asked)
        waiting.cancel()
        with pytest.raises(asyncio.CancelledError):
            await waiting
        assert await client.execute(SET) == b"+OK\r\n"

    with_client(test, a=server)
    assert len(server.asked) == 2


def test_requests_are_sent_to_the_new_address_of_a_server() -> None:
    old, new = Scripted(OK), Scripted(OK)

    async def test(client: ClusterClient) -> None:
        client.set_members({"a": "old"})
        await client.execute(SET)
        client.set_members({"a": "new"})
        await client.execute(SET)

    with_client(test, old=old, new=new)
    assert (len(old.asked), len(new.asked)) == (1, 1)


def test_stopped_server_is_not_the_leader_and_gets_a_new_connection() -> None:
    """The old connection may accept a request that no server receives."""
    connections: list[str] = []

    async def main() -> None:
        network = MemoryNetwork()

        def connect(server_id: ServerId, address: str) -> PeerConnection:
            connections.append(server_id)
            return network.connect(server_id, address)

        for name, script in {"a": Scripted(OK), "b": Scripted(hint("a"), NOT_LEADER)}.items():
            server = MemoryServer()
            network.add(name, server)
            await server.start(script)
        client = ClusterClient(connect, {"a": "a", "b": "b"})
        await client.execute(SET)
        client.drop("a")
        client.set_members({"b": "b", "a": "a"})
        await client.execute(SET)
        await client.close()

    run_virtually(main())
    assert connections == ["a", "b", "a"]


def test_removed_leader_is_no_longer_used() -> None:
    a, b = Scripted(OK), Scripted(OK)

    async def test(client: ClusterClient) -> None:
        await client.execute(SET)
        client.set_members({"b": "b"})
        await client.execute(SET)

    with_client(test, members="a b", a=a, b=b)
    assert (len(a.asked), len(b.asked)) == (1, 1)


def test_request_without_members_times_out() -> None:
    async def test(client: ClusterClient) -> None:
        client.set_members({})
        with pytest.raises(Unavailable):
            await client.execute(SET, timeout_s=0.1)

    with_client(test, a=Scripted(OK))


@pytest.mark.parametrize("command", [GET, SET])
def test_request_leaves_a_silent_leader_when_another_is_announced(command):
    old = Scripted(SILENCE)

    async def test(client):
        client.believe("a")
        reply = asyncio.create_task(client.execute(command, timeout_s=3600))
        await eventually(lambda: old.asked)
        client.believe("b")
        assert await reply == b"+OK\r\n"

    with_client(test, a=old, b=Scripted(OK))


@pytest.mark.parametrize("command", [GET, SET])
@pytest.mark.parametrize(("timeout_s", "asks_another"), [(0.01, False), (10.0, True)])
def test_announced_leader_is_doubted_only_after_a_long_silence(command, timeout_s, asks_another):
    """The other server may be a frozen one, which would delay the next call by half of its timeout."""
    other = Scripted(hint("b"))
    leader = Scripted(SILENCE)

    async def test(client):
        client.believe("b")
        with pytest.raises((Unavailable, OutcomeUnknown)):
            await client.execute(command, timeout_s=timeout_s)
        leader.script = [OK]
        await client.execute(GET)

    with_client(test, a=other, b=leader)
    assert bool(other.asked) == asks_another


@pytest.mark.parametrize(("is_announced", "most"), [(True, 1), (False, 2)])
def test_slow_read_is_not_sent_to_the_leader_again_and_again(is_announced, most):
    leader = Scripted(SILENCE)

    async def test(client):
        if is_announced:
            client.believe("a")
        with pytest.raises(Unavailable):
            await client.execute(GET, timeout_s=1.0)

    with_client(test, a=leader, b=Scripted(hint("a")))
    assert 1 <= len(leader.asked) <= most


@pytest.mark.parametrize("second", [NOT_LEADER, TIMEOUT])
def test_write_that_a_full_session_refuses_is_repeated_with_the_rest_of_its_pipeline(second):
    full = Answer(AnswerStatus.REFUSED, reason="full", cause=Cause.SESSION_FULL)
    server = Scripted(Answer(AnswerStatus.OK, answers=(full, second)), Answer(AnswerStatus.OK, answers=(OK, OK)))

    async def use(client):
        assert await client.apply_all([b"first", b"second"]) == [OK.response] * 2

    with_client(use, a=server)
