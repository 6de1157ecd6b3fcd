"""The time in which a leader computes does not count as waiting for its answer."""

import asyncio
from functools import partial
from types import SimpleNamespace

import pytest

from tests.resp.gateway_lab import follower
from tests.resp.test_order_in_a_cluster import request_of, three_nodes
from tests.support.recorder import eventually, run_virtually
from tfraft.core.requests import Answer, AnswerStatus, ClientRequest
from tfraft.resp.gateway.deadlines import RequestTimeouts
from tfraft.resp.gateway.forwarding import BATCH_BYTES, LARGE_BATCHES_AHEAD
from tfraft.resp.gateway.leader_queue import LeaderQueue


def time_of_timeout(moments, commits_others=False):
    """When a write that is never committed times out, if the event loop runs its timers only at these moments."""
    clock, timers, answers = SimpleNamespace(now=0.0), [], []
    loop = SimpleNamespace(time=lambda: clock.now, call_at=lambda when, *call: timers.append((when, *call)))

    async def scenario():
        async with three_nodes() as (_, nodes):
            nodes["b"].halt()
            nodes["c"].halt()
            queue = LeaderQueue(nodes["a"], None, loop, RequestTimeouts(1.0, 5.0, 5.0))
            queue.request(request_of("SET a 1"), lambda answer: answers.append((clock.now, answer.status)))
            raft = nodes["a"].raft.state
            committed = raft.commit_index
            for clock.now in moments:
                raft.commit_index += commits_others
                if timers and timers[0][0] <= clock.now:
                    _, callback, *arguments = timers.pop(0)
                    callback(*arguments)
            raft.commit_index = committed

    run_virtually(scenario())
    return answers[0]


def test_a_write_times_out_after_five_seconds():
    assert time_of_timeout(step / 2 for step in range(1, 30)) == (5.0, AnswerStatus.TIMEOUT)


def test_a_write_waits_a_minute_longer_while_the_leader_commits_others():
    assert time_of_timeout((step / 2 for step in range(1, 200)), commits_others=True) == (65.0, AnswerStatus.TIMEOUT)


def test_the_timeout_starts_again_after_a_long_command():
    assert time_of_timeout(step / 2 for step in range(9, 30)) == (9.5, AnswerStatus.TIMEOUT)


def test_a_write_that_waits_for_its_session_outlasts_a_long_command_of_this_leader():
    clock, timers, answers = SimpleNamespace(now=0.0), [], []
    loop = SimpleNamespace(
        time=lambda: clock.now,
        call_at=lambda when, *call: timers.append(call),
        call_soon=lambda *call: timers.append(call),
    )

    async def scenario():
        async with three_nodes() as (_, nodes):
            timeouts = RequestTimeouts(1.0, 5.0, 5.0)
            queue = LeaderQueue(
                nodes["a"], None, loop, timeouts, ordered=True, register=lambda request, on_answer: None
            )
            queue.request(request_of("SET a 1"), lambda answer: answers.append((clock.now, answer.status)))
            for clock.now in (0.0, 6.0, 6.5, 7.0):
                callback, *arguments = timers.pop(0)
                callback(*arguments)

    run_virtually(scenario())
    assert answers == [(7.0, AnswerStatus.NOT_LEADER)]


@pytest.mark.virtual_time
async def test_a_write_waits_behind_others_for_as_long_as_the_leader_answers_them(monkeypatch):
    async with follower(leader_wait_s=100.0, answer_wait_s=1_000.0) as lab:
        clock, loop = SimpleNamespace(now=0.0), asyncio.get_running_loop()
        fake = SimpleNamespace(
            time=lambda: clock.now,
            call_at=lambda when, *call: None,
            call_soon=loop.call_soon,
            create_task=loop.create_task,
        )
        queue = lab.gateway._writes
        for part in (queue, queue._forwarder, queue._alarm):
            monkeypatch.setattr(part, "_loop", fake)
        for name in "xyz":
            queue.request(ClientRequest(name.encode() * BATCH_BYTES), partial(lab.note, name))
        await lab.sent("b", 0)
        clock.now = 101.0
        queue._check(0.0)
        lab.answer("b", Answer(AnswerStatus.OK, b"done"))
        await lab.sent("b", 1)
        monkeypatch.setattr(lab.node.lag, "is_behind", True)
        clock.now = 200.0
        queue._check(0.0)
        assert "z" not in lab.answers
        clock.now = 201.0
        queue._check(0.0)
        assert lab.answers["z"].status is AnswerStatus.NOT_LEADER


@pytest.mark.virtual_time
async def test_a_follower_pauses_while_it_lacks_its_own_large_writes(monkeypatch):
    async with follower(leader_wait_s=1_000.0, answer_wait_s=1_000.0) as lab:
        queue, now = lab.gateway._writes, asyncio.get_running_loop().time()
        for number in range(LARGE_BATCHES_AHEAD):
            queue.request(ClientRequest(bytes(BATCH_BYTES)), partial(lab.note, number))
            await lab.sent("b", number)
            lab.answer("b", Answer(AnswerStatus.OK, b"done", index=100 + number), number)
        await eventually(lambda: not queue._forwarder.in_flight)
        assert queue._forwarder.next_batch_at(None, now) > now
        with monkeypatch.context() as patch:
            patch.setattr(lab.node.raft.state, "last_applied", 100)
            assert queue._forwarder.next_batch_at(None, now) == now


def test_a_batch_leaves_the_window_at_the_moment_of_its_answer():
    async def scenario():
        async with follower() as lab:
            queue = lab.gateway._writes
            counted = asyncio.Queue()
            queue.request(ClientRequest(b"write"), lambda _: counted.put_nowait(queue._forwarder._bytes_in_flight()))
            await lab.sent("b", 0)
            lab.answer("b", Answer(AnswerStatus.OK, b"done"), 0)
            return await counted.get()

    assert run_virtually(scenario()) == 0
