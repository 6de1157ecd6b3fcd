"""A request that is only in the backlog of a working leader does not time out, and is rarely sent again."""

import asyncio

import pytest

from tests.resp.gateway_lab import follower
from tests.support.recorder import run_virtually
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.core.messages import AppendEntries
from tfraft.core.requests import Answer, AnswerStatus, ClientQuery, ClientRequest

DONE = Answer(AnswerStatus.OK, b"done")


def at_follower(scenario):
    async def run():
        async with follower("b", leader_wait_s=2.0, answer_wait_s=5.0) as lab:
            return await scenario(lab)

    return run_virtually(run(), limit_s=300)


async def commit_for(lab, seconds):
    """Let the leader commit an entry per second."""
    for _ in range(seconds):
        index = lab.node.raft.state.log.last_index
        entries = Entries.of(Entry(lab.term, EntryKind.NO_OP))
        lab.node.receive(AppendEntries(lab.term, "b", index, lab.term if index else 0, entries, index + 1))
        await asyncio.sleep(1)


@pytest.mark.parametrize(("size_bytes", "copies"), [(10, 8), (1_000_000, 1)])
def test_the_larger_a_queued_write_is_the_fewer_copies_are_sent(size_bytes, copies):
    async def scenario(lab):
        lab.ask("write", ClientRequest(bytes(size_bytes)))
        await commit_for(lab, 43)
        lab.answer("b", DONE, -1)
        return await lab.answered("write"), len(lab.leaders["b"].requests) - 1

    assert at_follower(scenario) == ([DONE], copies)


@pytest.mark.parametrize(("committing_s", "silent_s"), [(0, 11), (110, 0)], ids=["idle", "committing"])
def test_a_large_write_that_is_never_answered_times_out(committing_s, silent_s):
    async def scenario(lab):
        lab.ask("write", ClientRequest(bytes(1_000_000)))
        await commit_for(lab, committing_s)
        await asyncio.sleep(silent_s)
        return lab.answers["write"].status

    assert at_follower(scenario) is AnswerStatus.TIMEOUT


def test_a_write_from_the_backlog_of_a_deposed_leader_reaches_the_next_one():
    async def scenario(lab):
        lab.ask("write", ClientRequest(b"1"))
        await commit_for(lab, 4)
        lab.answer("b", Answer(AnswerStatus.NOT_LEADER))
        await asyncio.sleep(0.1)
        lab.follow("c")
        return await lab.numbers("c")

    assert at_follower(scenario) == [(1, 1)]


def write_without_session(lab):
    """Send a write that needs a new session. Returns the list of the callbacks that the leader gets."""
    backlog = []
    lab.leaders["b"].request = lambda request, on_answer: backlog.append(on_answer)
    lab.gateway._writes._session.abandon()
    lab.ask("write", ClientRequest(b"1"))
    return backlog


def test_a_write_waits_while_its_session_is_in_the_backlog_of_the_leader():
    async def scenario(lab):
        backlog = write_without_session(lab)
        await commit_for(lab, 4)
        assert "write" not in lab.answers
        backlog.pop()(Answer(AnswerStatus.OK, b"9"))
        await commit_for(lab, 1)
        backlog.pop()(DONE)
        return await lab.answered("write")

    assert at_follower(scenario) == [DONE]


@pytest.mark.parametrize(("committing_s", "silent_s"), [(0, 2.1), (8, 0)], ids=["idle", "committing"])
def test_a_write_whose_session_never_opens_is_refused(committing_s, silent_s):
    async def scenario(lab):
        write_without_session(lab)
        await commit_for(lab, committing_s)
        await asyncio.sleep(silent_s)
        return lab.answers["write"].status

    assert at_follower(scenario) is AnswerStatus.NOT_LEADER


def test_a_write_does_not_wait_forever_if_the_leader_refuses_each_session():
    async def scenario(lab):
        backlog = write_without_session(lab)
        for _ in range(8):
            await commit_for(lab, 1)
            if backlog:
                backlog.pop()(Answer(AnswerStatus.OVERLOADED))
        return lab.answers["write"].status

    assert at_follower(scenario) is AnswerStatus.NOT_LEADER


def test_answers_to_later_reads_do_not_keep_a_lost_read_waiting():
    async def scenario(lab):
        lab.ask("lost", ClientQuery(b"all"))
        for number in range(1, 7):
            await asyncio.sleep(1)
            lab.ask(number, ClientQuery(b"all"))
            await lab.sent("b", number)
            lab.answer("b", DONE, number)
        return lab.answers["lost"].status

    assert at_follower(scenario) is AnswerStatus.NOT_LEADER


def test_a_write_at_the_leader_waits_for_as_long_as_earlier_ones_are_answered():
    async def scenario(lab):
        await lab.lead()
        backlog = []
        lab.node.request = lambda request, on_answer: backlog.append(on_answer)
        for number in range(1, 31):
            lab.ask(number, ClientRequest(b"w", 7, number, 1))
        for on_answer in backlog:
            await asyncio.sleep(4)
            on_answer(DONE)
        return list(lab.answers.values())

    assert at_follower(scenario) == [DONE] * 30
