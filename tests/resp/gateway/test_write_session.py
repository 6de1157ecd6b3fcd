"""A node sends the writes of its clients in its own session, so that it can repeat them safely (§6.3)."""

import asyncio
from functools import partial

import pytest

from tests.resp.counting import CountingClients
from tests.resp.gateway_lab import follower, three_gateways
from tests.support.recorder import eventually
from tfraft import TcpCluster
from tfraft.client.sending.session import IDLE_S, MAX_UNANSWERED
from tfraft.core.requests import Answer, AnswerStatus, ClientQuery, ClientRequest, RegisterClient
from tfraft.errors import Cause
from tfraft.resp.gateway.write_session import STORED_BYTES, PendingRequest, WriteSession

OK = Answer(AnswerStatus.OK)
FULL = Answer(
    AnswerStatus.REFUSED, reason="3 responses of 1048576 bytes are stored for the session", cause=Cause.SESSION_FULL
)


class OpenedSession:
    """A session with id 5, its registrations, and its calls of `on_resume`."""

    def __init__(self):
        self.registrations = []
        self.rests = []
        self.session = WriteSession(lambda request, on_answer: self.registrations.append(on_answer), self.on_resume)
        assert not self.session.renew()
        self.registrations[0](Answer(AnswerStatus.OK, b"5"))
        assert self.session.renew()

    def on_resume(self):
        self.rests.append(self.session.must_pause)


def write(command):
    """A write that does not come from a session."""
    return PendingRequest(0, ClientRequest(command), lambda answer: None, 0.0, 0.0, lambda pending, answer: None)


# --- The numbers ---


def test_concurrent_requests_open_one_session():
    asked = []
    session = WriteSession(lambda request, on_answer: asked.append(request), lambda: None)
    assert [session.renew(), session.renew()] == [False, False]
    assert asked == [RegisterClient()]


def test_a_refused_registration_is_not_repeated_without_a_pause():
    resumed = []
    session = WriteSession(
        lambda request, on_answer: on_answer(Answer(AnswerStatus.OVERLOADED)), lambda: resumed.append(1)
    )
    assert (session.renew(), resumed) == (False, [])


def test_the_lowest_unanswered_number_increases_only_without_a_request_in_progress():
    session = OpenedSession().session
    second = write(b"b")
    first = session.request_for(write(b"a"))
    assert session.request_for(second) == ClientRequest(b"b", 5, 2, 1, in_order=True)
    session.answered(first)
    assert session.request_for(write(b"c")) == ClientRequest(b"c", 5, 3, 1, in_order=True)
    session.renew()
    assert session.request_for(second) == ClientRequest(b"b", 5, 2, 2, in_order=True)


def test_a_session_pauses_before_too_many_responses_are_stored():
    session = OpenedSession().session
    numbered = [session.request_for(write(b"")) for _ in range(MAX_UNANSWERED)]
    assert session.must_pause
    for request in numbered:
        session.answered(request)
    assert session.renew()
    assert session.request_for(write(b"")).lowest_unanswered == MAX_UNANSWERED + 1
    assert not session.must_pause


def test_a_session_pauses_before_the_stored_responses_are_too_large():
    session = OpenedSession().session
    session.answered(session.request_for(write(b"a")), bytes(STORED_BYTES))
    assert session.must_pause


def test_an_expired_session_is_replaced():
    opened = OpenedSession()
    refused, unanswered = write(b"a"), write(b"b")
    opened.session.request_for(refused)
    request = opened.session.request_for(unanswered)
    unanswered.maybe_executed = True
    assert opened.session.expired(request)
    assert not opened.session.renew()
    opened.registrations[1](Answer(AnswerStatus.OK, b"9"))
    assert opened.session.renew()
    assert opened.session.request_for(refused) == ClientRequest(b"a", 9, 1, 1, in_order=True)
    assert opened.session.request_for(unanswered) == request


# --- On the way to a leader ---


@pytest.mark.virtual_time
async def test_writes_refused_because_the_session_is_full_are_sent_again_in_order():
    async with follower("b") as lab:
        for name in "123":
            lab.gateway._writes.request(ClientRequest(name.encode()), partial(lab.note, name))
        assert await lab.numbers("b") == [(1, 1), (2, 1), (3, 1)]
        lab.answer("b", Answer(AnswerStatus.OK, answers=(OK, FULL, FULL)))
        assert await lab.numbers("b", 1) == [(2, 2), (3, 2)]
        lab.answer("b", Answer(AnswerStatus.OK, answers=(FULL, OK)), 1)
        assert await lab.answered("1", "2", "3") == [OK, FULL, OK]


@pytest.mark.virtual_time
async def test_a_write_is_sent_in_a_new_session_when_the_old_one_has_expired():
    async with follower("b") as lab:
        lab.ask("1", ClientRequest(b"1"))
        await lab.numbers("b")
        lab.answer("b", Answer(AnswerStatus.SESSION_EXPIRED))
        assert await lab.sent("b", 1) == (RegisterClient(),)
        lab.answer("b", Answer(AnswerStatus.OK, b"77"), 1)
        assert await lab.sent("b", 2) == (ClientRequest(b"1", 77, 1, 1, in_order=True),)


@pytest.mark.virtual_time
async def test_a_write_after_a_long_pause_opens_a_new_session_first():
    async with follower("b") as lab:
        lab.gateway._writes._session_used_at = asyncio.get_running_loop().time() - IDLE_S - 1
        lab.ask("1", ClientRequest(b"1"))
        assert await lab.sent("b", 0) == (RegisterClient(),)


@pytest.mark.virtual_time
async def test_a_write_that_may_have_been_executed_in_an_expired_session_is_not_sent_in_another():
    async with follower("b") as lab:
        lab.ask("1", ClientRequest(b"1"))
        await lab.numbers("b")
        lab.answer("b", Answer(AnswerStatus.TIMEOUT))
        await lab.numbers("b", 1)
        lab.answer("b", Answer(AnswerStatus.SESSION_EXPIRED), 1)
        [answer] = await lab.answered("1")
        assert answer.status is AnswerStatus.TIMEOUT


async def leader_with_a_write(lab):
    """Let the node become leader and accept a write that is never committed, whose timeout expires now."""
    await lab.lead()
    lab.ask("1", ClientRequest(b"1"))
    await eventually(lambda: lab.commands() == [b"1"])
    lab.gateway._writes._local._requests[0].sent_at -= 20


@pytest.mark.virtual_time
async def test_a_write_accepted_as_leader_is_sent_to_the_next_leader_if_its_outcome_stays_unknown():
    async with follower("b") as lab:
        await leader_with_a_write(lab)
        lab.follow("c")
        await eventually(lambda: lab.node.raft.state.leader_id == "c")
        lab.gateway._writes._check(0.0)
        assert await lab.numbers("c") == [(1, 1)]
        lab.answer("c", Answer(AnswerStatus.OK, b"x"))
        assert await lab.answered("1") == [Answer(AnswerStatus.OK, b"x")]


@pytest.mark.virtual_time
async def test_a_paused_process_waits_again_for_answers_before_it_repeats_writes():
    async with follower("b") as lab:
        await leader_with_a_write(lab)
        lab.gateway._writes._local._requests[0].sent_at -= 5
        lab.gateway._writes._check(5.0)
        assert lab.answers == {}


# --- In a cluster ---


@pytest.mark.virtual_time
async def test_each_write_on_any_node_is_executed_once_and_answered_after_a_crash_of_the_leader():
    async with three_gateways() as nodes:
        leader = await nodes.leader()
        answers = {}

        def ask(name, number):
            key = f"{name}{number}".encode()
            nodes.gateways[name].request(ClientRequest(key), lambda answer: answers.update({key: answer.status}))

        others = [name for name in nodes.nodes if name != leader]
        for number in range(600):
            for name in others:
                ask(name, number)
            if number == 300:
                await eventually(lambda: answers)
                await nodes.kill(leader)
            if number % 10 == 9:
                await asyncio.sleep(0)
        await eventually(lambda: len(answers) == 1200)
        assert set(answers.values()) == {AnswerStatus.OK}
        seen = asyncio.get_running_loop().create_future()
        nodes.gateways[others[0]].request(ClientQuery(b"all"), seen.set_result)
        written = (await seen).response.split()
        for name in others:
            assert [one for one in written if one.startswith(name.encode())] == [
                f"{name}{number}".encode() for number in range(600)
            ]


@pytest.mark.process
async def test_clients_of_other_nodes_get_no_errors_when_the_leader_is_killed():
    async with TcpCluster(3, redis_port=0) as cluster:
        [leader, _] = cluster.leader
        clients = CountingClients([one for one in cluster.members if one.server_id != leader])
        await clients.until_counting()
        await cluster.kill_node(leader)
        await clients.until_counting()
        await clients.finish()
        assert (int(await cluster.get("n")), clients.errors) == (clients.counted, [])


@pytest.mark.parametrize("is_at_leader", [True, False])
@pytest.mark.virtual_time
async def test_the_servers_forget_a_large_response_although_no_client_writes_again(is_at_leader):
    async with three_gateways() as nodes:
        leader = await nodes.leader()
        name = next(name for name in nodes.nodes if (name == leader) is is_at_leader)
        answers = []
        nodes.gateways[name].write([b"x" * STORED_BYTES], answers.append)  # The machine returns its commands.
        await eventually(lambda: answers)
        sessions = nodes.nodes[leader]._machine._sessions
        assert answers[0].status is AnswerStatus.OK
        await eventually(lambda: all(session.stored_bytes < STORED_BYTES for session in sessions.values()))


def round_of(session, response):
    """Send writes until the session pauses, answer them all like another server, and return their number."""
    sent = []
    while not session.must_pause:
        session.request_for(pending := write(b"x"))
        sent.append(pending)
    for pending in sent:
        pending.finish(Answer(AnswerStatus.OK, response))
    session.renew()
    return len(sent)


def test_after_a_large_response_of_another_server_writes_are_sent_singly_and_then_in_growing_numbers():
    session = OpenedSession().session
    session.request_for(pending := write(b"x"))
    pending.finish(Answer(AnswerStatus.OK, b"x" * STORED_BYTES))
    session.renew()
    assert [round_of(session, response) for response in (b"x" * STORED_BYTES, b"", b"", b"")] == [1, 1, 2, 4]


@pytest.mark.virtual_time
async def test_writes_with_large_responses_enter_the_log_twice_at_most():
    async with three_gateways() as nodes:
        leader, answers = await nodes.leader(), []
        for _ in range(12):  # The machine returns its commands.
            nodes.gateways[leader].request(ClientRequest(b"x" * 2 * STORED_BYTES), answers.append)
        await eventually(lambda: len(answers) == 12)
        log = nodes.nodes[leader].raft.state.log
        assert log.size_bytes(1, log.last_index) // (2 * STORED_BYTES) <= 2 * 12
