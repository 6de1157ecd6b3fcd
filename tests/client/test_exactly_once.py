"""A write is executed once, however often it is sent (§6.3).

If the outcome cannot be known, the client reports that. The server has a real store with sessions, and the tests decide
which messages are lost.
"""

import asyncio

import pytest

from tests.client.lab import ADD, NEW, OLD, OVERLOADED, REFUSED, Leader, with_client
from tests.support.recorder import eventually
from tests.support.systems import takes_long
from tfraft.client.retry import result_of_read, result_of_write, result_or_raise
from tfraft.client.sending.routing import ClusterClient
from tfraft.client.sending.session import IDLE_S, MAX_UNANSWERED, ClientSession
from tfraft.core.requests import (
    AddServer,
    Answer,
    AnswerStatus,
    ClientRequest,
    NodeRequest,
    TransferLeadership,
)
from tfraft.errors import OutcomeUnknown, Overloaded, Refused, SessionExpired, Unavailable
from tfraft.ports import OnAnswer
from tfraft.store import codec


@pytest.mark.parametrize("fate", ["lost", "timeout"])
def test_write_with_a_lost_reply_is_retried_and_gets_its_first_response(fate: str) -> None:
    """§6.3: after a second execution, the response would be that the member exists already."""
    leader = Leader(fate, fate)

    async def test(client: ClusterClient) -> None:
        assert await client.execute(ADD, timeout_s=2.0) == NEW
        assert await client.execute(ADD) == OLD

    with_client(test, leader)
    assert [request.sequence_num for request in leader.writes] == [1, 1, 1, 2]
    assert len(leader.registrations) == 1


def test_write_that_did_not_arrive_is_retried() -> None:
    leader = Leader("nothing")

    async def test(client: ClusterClient) -> None:
        assert await client.execute(ADD, timeout_s=1.0) == NEW

    with_client(test, leader)


def test_write_without_a_reply_before_the_timeout_has_an_unknown_outcome() -> None:
    """It was sent, so it may have been executed."""

    async def test(client: ClusterClient) -> None:
        with pytest.raises(OutcomeUnknown, match=r"no answer in 0\.3 s"):
            await client.execute(ADD, timeout_s=0.3)
        assert await client.execute(ADD) == OLD

    with_client(test, Leader("lost", "lost"))


def test_request_contains_the_lowest_unanswered_sequence_number() -> None:
    """§6.3: the server may discard the responses of all lower ones."""
    leader = Leader("nothing")

    async def test(client: ClusterClient) -> None:
        first = asyncio.create_task(client.execute(ADD, timeout_s=1.0))
        await eventually(lambda: leader.writes)
        await client.execute(ADD)
        await first
        await client.execute(ADD)

    with_client(test, leader)
    numbers = [(request.sequence_num, request.lowest_unanswered) for request in leader.writes]
    assert numbers == [(1, 1), (2, 1), (1, 1), (3, 3)]


# --- Sessions that end ---


def test_write_in_an_expired_session_is_executed_in_a_new_one() -> None:
    """It was not executed at all, so a new session is safe."""
    leader = Leader(max_sessions=1)

    async def test(client: ClusterClient) -> None:
        await client.execute(ADD)
        leader.open_session()
        assert await client.execute(ADD) == OLD

    with_client(test, leader)
    assert [request.client_id for request in leader.writes] == [1, 1, 5]


def test_write_after_a_long_pause_can_be_repeated_although_the_last_session_has_expired():
    leader = Leader("answered", Answer(AnswerStatus.TIMEOUT), max_sessions=1)

    async def test(client):
        await client.execute(ADD)
        leader.open_session()
        client.clock = lambda clock=client.clock: clock() + IDLE_S + 1
        assert await client.execute(ADD) == OLD

    with_client(test, leader)


def test_write_whose_session_expired_after_an_attempt_has_an_unknown_outcome() -> None:
    """§6.3: in a new session it would be another request, and could be executed twice."""
    leader = Leader("lost", max_sessions=1)

    async def test(client: ClusterClient) -> None:
        writing = asyncio.create_task(client.execute(ADD, timeout_s=1.0))
        await eventually(lambda: leader.writes)
        leader.open_session()
        with pytest.raises(
            OutcomeUnknown, match="an earlier attempt may have been executed, but there is no session 1"
        ):
            await writing
        # The next write is not affected.
        assert await client.execute(ADD) == OLD

    with_client(test, leader)


@takes_long
def test_session_with_too_many_open_requests_is_replaced() -> None:
    """The store keeps a limited number of responses, and no request may be refused because of that."""
    leader = Leader("nothing")

    async def test(client: ClusterClient) -> None:
        stuck = asyncio.create_task(client.execute(ADD, timeout_s=60.0))
        await eventually(lambda: leader.writes)
        for _ in range(MAX_UNANSWERED + 1):
            await client.execute(ADD)
        stuck.cancel()
        await asyncio.wait([stuck])

    with_client(test, leader)
    assert len(leader.registrations) == 2
    assert leader.writes[-1].client_id == leader.registrations[1]


def test_session_is_full_if_its_first_open_request_is_far_behind() -> None:
    session = ClientSession(7)
    stuck = session.begin(b"stuck")
    for _ in range(MAX_UNANSWERED - 1):
        assert session.has_room(1)
        session.end(session.begin(b"next"))
    assert not session.has_room(2)
    last = session.begin(b"last")
    assert not session.has_room(1)
    session.end(last)
    session.end(stuck)
    assert (last.sequence_num, last.lowest_unanswered) == (MAX_UNANSWERED + 1, 1)
    assert session.has_room(MAX_UNANSWERED)


def test_concurrent_requests_share_one_session() -> None:
    leader = Leader()

    async def test(client: ClusterClient) -> None:
        await asyncio.gather(*(client.apply(codec.encode(ADD)) for _ in range(50)))

    with_client(test, leader)
    assert len(leader.registrations) == 1
    assert sorted(request.sequence_num for request in leader.writes) == list(range(1, 51))


class SilentServer(Leader):
    """A server that never answers."""

    def request(self, request: NodeRequest, on_answer: OnAnswer) -> None:
        self.others.append(request)


def test_waiting_for_a_session_ends_with_the_timeout_of_the_request() -> None:
    """One request opens the session for all, and may have a much longer timeout than the others."""
    leader = SilentServer()

    async def test(client: ClusterClient) -> None:
        patient = asyncio.create_task(client.execute(ADD, timeout_s=60.0))
        await eventually(lambda: leader.others)
        with pytest.raises(Unavailable, match=r"no answer in 0\.2 s"):
            await client.execute(ADD, timeout_s=0.2)
        assert not patient.done()
        patient.cancel()
        await asyncio.wait([patient])

    with_client(test, leader)


def test_write_without_a_session_changed_nothing() -> None:
    """A session that may have been opened and is never used does no harm."""

    async def test(client: ClusterClient) -> None:
        with pytest.raises(Unavailable, match=r"no answer in 0\.3 s: none of n1 answers as the leader"):
            await client.execute(ADD, timeout_s=0.3)

    with_client(test, SilentServer())


# --- Refusals ---


def test_overloaded_cluster_refuses_a_write_that_is_not_retried() -> None:
    """The caller decides when to retry: automatic retries of all clients would increase the load."""
    leader = Leader(OVERLOADED)

    async def test(client: ClusterClient) -> None:
        with pytest.raises(Overloaded, match="too much to do"):
            await client.execute(ADD)
        assert await client.execute(ADD) == NEW

    with_client(test, leader, Leader())
    assert len(leader.writes) == 2


@pytest.mark.parametrize("refusal", [OVERLOADED, REFUSED])
def test_refusal_after_an_attempt_leaves_the_outcome_unknown(refusal: Answer) -> None:
    """Only the last attempt was refused."""

    async def test(client: ClusterClient) -> None:
        with pytest.raises(OutcomeUnknown, match=f"an earlier attempt may have been executed, but {refusal.reason}"):
            await client.execute(ADD)
        assert await client.execute(ADD) == OLD

    with_client(test, Leader("timeout", refusal))


def test_request_in_an_expired_session_has_an_error_of_its_own() -> None:
    """It applies to requests whose session the caller has opened."""
    assert issubclass(SessionExpired, Refused)
    leader = Leader()

    async def test(client: ClusterClient) -> None:
        answer = await client.ask(ClientRequest(codec.encode(ADD), 99, 1, 1), 1.0)
        assert answer.status is AnswerStatus.SESSION_EXPIRED

    with_client(test, leader)


@pytest.mark.parametrize("request_", [AddServer("n9"), TransferLeadership("n2"), ClientRequest(b"")])
def test_request_without_a_session_that_may_have_been_executed_is_never_retried(request_: NodeRequest) -> None:
    """§6.3: a second execution would not be detected."""
    asked: list[NodeRequest] = []

    class Lost(Leader):
        def request(self, request: NodeRequest, on_answer: OnAnswer) -> None:
            asked.append(request)
            on_answer(Answer(AnswerStatus.TIMEOUT))

    async def test(client: ClusterClient) -> None:
        answer = await client.ask(request_, 1.0)
        assert (answer.status, answer.reason) == (
            AnswerStatus.TIMEOUT,
            "the connection to the leader was lost before it answered",
        )

    with_client(test, Lost(), Lost())
    assert asked == [request_]


@pytest.mark.parametrize(
    ("status", "of_a_write", "of_a_read"),
    [
        (AnswerStatus.NOT_LEADER, Unavailable, Unavailable),
        (AnswerStatus.REFUSED, Refused, Refused),
        (AnswerStatus.TIMEOUT, OutcomeUnknown, Unavailable),
        (AnswerStatus.SESSION_EXPIRED, SessionExpired, SessionExpired),
        (AnswerStatus.OVERLOADED, Overloaded, Overloaded),
    ],
)
def test_each_status_except_ok_is_an_error_with_the_outcome_of_the_request(
    status: AnswerStatus, of_a_write: type[Exception], of_a_read: type[Exception]
) -> None:
    """Executed, refused or unknown; a read without an answer has changed nothing."""
    assert result_of_write(Answer(AnswerStatus.OK, b"done")) == result_of_read(Answer(AnswerStatus.OK, b"done"))
    for result_of, error in ((result_of_write, of_a_write), (result_of_read, of_a_read)):
        with pytest.raises(error, match="because") as raised:
            result_or_raise(result_of(Answer(status, reason="because")))
        assert type(raised.value) is error
