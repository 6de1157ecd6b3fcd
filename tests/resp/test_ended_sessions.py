"""After a lost answer, a refused SESSION RUN has an unknown outcome only if its session could still execute it."""

from types import SimpleNamespace

import pytest

from tests.resp.resp_lab import requests
from tests.resp.test_order_in_a_cluster import three_nodes
from tests.resp.test_order_of_sessions import client_of
from tests.support.recorder import eventually, run
from tfraft.core.requests import Answer, AnswerStatus

REFUSALS = {
    "closed": b"-ERR request 1 was acknowledged",
    "acknowledged": b"-ERR request 1 was acknowledged",
    "expired": b"-SESSIONEXPIRED ",
}


async def reply_after_a_lost_answer(ending, *, ends_first):
    """A follower's reply to a RUN, and whether it was executed. The ending precedes or follows the first attempt."""
    async with three_nodes() as (network, nodes), client_of(nodes["a"], network.connect) as owner:
        session = int((await owner.replies_to(requests("SESSION OPEN")))[1:])
        losses = []

        async def send_and_apply(line):
            await owner.replies_to(requests(line))
            await eventually(lambda: len({node.raft.state.last_applied for node in nodes.values()}) == 1)

        async def end():
            lines = {"closed": "SESSION CLOSE", "acknowledged": "SESSION RUN 2 2 DBSIZE", "expired": "SESSION OPEN"}
            await send_and_apply(lines[ending])
            if ending == "expired":
                for node in nodes.values():
                    del node._machine._sessions[session]

        def connect(server, address):
            connection = network.connect(server, address)

            async def request(request, timeout_s):
                answer = await connection.request(request, timeout_s)
                if not losses:
                    return answer
                if not ends_first:
                    await end()
                return losses.pop()

            return SimpleNamespace(request=request, close=connection.close)

        async with client_of(nodes["b"], connect) as client:
            await client.replies_to(requests(f"SESSION USE {session}\nSESSION RUN 0 DBSIZE"))
            await send_and_apply("SESSION RUN 1000 1 DBSIZE")  # Now 1 is the lowest number that can be executed.
            if ends_first:
                await end()
            losses.append(Answer(AnswerStatus.TIMEOUT))
            reply = await client.replies_to(requests("SESSION RUN 1 INCR n"))
            assert not losses
            return reply, await owner.replies_to(requests("EXISTS n")) == b":1\r\n"


@pytest.mark.parametrize("ending", REFUSALS)
def test_session_run_that_arrives_too_late_gets_its_refusal(ending):
    reply, is_executed = run(reply_after_a_lost_answer(ending, ends_first=True))
    assert reply.startswith(REFUSALS[ending])
    assert not is_executed


@pytest.mark.parametrize("ending", REFUSALS)
def test_session_run_whose_reply_is_deleted_between_attempts_has_an_unknown_outcome(ending):
    reply, is_executed = run(reply_after_a_lost_answer(ending, ends_first=False))
    assert reply.startswith(b"-UNKNOWN ")
    assert is_executed
