"""A new cluster accepts no write until all its founders vote. A cluster with data never waits for them."""

from dataclasses import replace

import pytest

from tests.support.hosted import CALM, Hosted
from tests.support.recorder import DEADLINE_S, eventually
from tfraft import aconnect
from tfraft.core.requests import AddServer, AnswerStatus, ClientRequest, RegisterClient, RemoveServer, UpdateServer
from tfraft.errors import Unavailable
from tfraft.node.service.equipment import Equipment
from tfraft.node.service.store_service import StoreService
from tfraft.store import codec

SET = ClientRequest(codec.encode([b"SET", b"a", b"1"]))


def first_of(equipment):
    """A cluster that n1 has created. Each server is started with the current `equipment[0]`."""
    return Hosted("n1", equipment_of=lambda name: equipment[0])


def first_of_three():
    return first_of([Equipment(founders=3)])


async def answer_to(hosted, request):
    answers = []
    hosted.nodes[await hosted.leader()].request(request, answers.append)
    await eventually(lambda: answers)
    return answers[0]


async def add(hosted, name, *, learner=False):
    await hosted.start(name)
    answer = await answer_to(hosted, AddServer(name, hosted.address(name), learner))
    assert answer.status is AnswerStatus.OK


async def take_snapshot(node):
    taken = []
    node.take_snapshot(taken.append)
    await eventually(lambda: taken)


async def test_write_is_accepted_only_once_all_founders_vote():
    async with first_of_three() as hosted:
        statuses = [(await answer_to(hosted, SET)).status]
        await add(hosted, "n2")
        await add(hosted, "n3", learner=True)
        statuses.append((await answer_to(hosted, SET)).status)
        await answer_to(hosted, AddServer("n3"))
        statuses.append((await answer_to(hosted, SET)).status)
        assert statuses == [AnswerStatus.NOT_LEADER, AnswerStatus.NOT_LEADER, AnswerStatus.OK]


async def test_no_session_is_opened_until_all_founders_vote():
    async with first_of_three() as hosted:
        assert (await answer_to(hosted, RegisterClient())).status is AnswerStatus.NOT_LEADER


async def test_founder_that_was_removed_is_not_awaited():
    async with first_of_three() as hosted:
        await add(hosted, "n2")
        await add(hosted, "n3", learner=True)
        await answer_to(hosted, RemoveServer("n3"))
        assert (await answer_to(hosted, SET)).status is AnswerStatus.OK


async def test_wait_goes_on_if_a_removal_leaves_the_first_founder_alone():
    async with first_of_three() as hosted:
        await add(hosted, "n2")
        assert (await answer_to(hosted, RemoveServer("n2"))).status is AnswerStatus.OK
        assert (await answer_to(hosted, SET)).status is AnswerStatus.NOT_LEADER


async def test_compacted_log_of_a_first_founder_that_a_removal_has_left_alone_does_not_count_as_a_restore():
    config = replace(CALM, keep_entries=0)
    async with Hosted("n1", config=config, equipment_of=lambda name: Equipment(founders=3)) as hosted:
        await add(hosted, "n2")
        await answer_to(hosted, RemoveServer("n2"))
        await hosted.stop("n1")  # After a restart, it keeps no entries for n2.
        node = await hosted.start("n1")
        await hosted.leader()
        await take_snapshot(node)
        assert node.raft.state.log.base_index >= node.raft.state.configuration_index
        assert (await answer_to(hosted, SET)).status is AnswerStatus.NOT_LEADER


async def test_wait_goes_on_if_the_first_founder_gets_another_address():
    async with first_of_three() as hosted:
        moved = UpdateServer("n1", hosted.address("n1").replace("127.0.0.1", "localhost"))
        assert (await answer_to(hosted, moved)).status is AnswerStatus.OK
        assert (await answer_to(hosted, SET)).status is AnswerStatus.NOT_LEADER


async def test_python_client_learns_why_nothing_was_executed():
    async with first_of_three() as hosted, await aconnect(hosted.address("n1"), timeout_s=DEADLINE_S) as client:
        assert await client.get("a") is None
        with pytest.raises(Unavailable, match=r"not accepted in 0.3 s: the cluster is new, .* the voters are n1:"):
            await client.with_timeout(0.3).set("a", 1)


async def test_restart_does_not_end_the_wait():
    async with first_of_three() as hosted:
        await hosted.leader()
        await hosted.stop("n1")
        await hosted.start("n1")
        assert (await answer_to(hosted, SET)).status is AnswerStatus.NOT_LEADER


@pytest.mark.parametrize("has_snapshot", [False, True])
async def test_cluster_that_has_had_data_does_not_wait(has_snapshot):
    equipment = [Equipment()]
    async with first_of(equipment) as hosted:
        await answer_to(hosted, SET)
        await answer_to(hosted, ClientRequest(codec.encode([b"FLUSHALL"])))
        if has_snapshot:
            await take_snapshot(hosted.nodes["n1"])
        await hosted.stop("n1")
        equipment[0] = replace(equipment[0], founders=3)
        node = await hosted.start("n1")
        founding = StoreService.of(node.service).admission.founding
        await eventually(lambda: founding.reason() or not founding.is_pending())
        assert (await answer_to(hosted, SET)).status is AnswerStatus.OK
