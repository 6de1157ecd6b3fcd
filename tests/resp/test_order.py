"""Replies have the order of the requests, and each request sees the effects of earlier ones on its connection."""

import asyncio

import pytest

from tests.resp.resp_lab import lab, on_both_loops, request, requests
from tests.support.recorder import eventually
from tfraft.core.requests import Answer, AnswerStatus, ClientQuery, ClientRequest, Consistency
from tfraft.store import codec


@on_both_loops
async def test_replies_keep_the_order_of_the_requests() -> None:
    async with lab() as one:
        client = await one.client()
        one.gateway.holds = True
        client.send(requests("GET a\nEXISTS b\nPING\nECHO x"))
        await one.asked(2)
        one.gateway.release(last_first=True)
        await client.expect(b"$-1\r\n:0\r\n+PONG\r\n$1\r\nx\r\n")


@on_both_loops
async def test_a_read_that_has_seen_an_older_state_than_an_earlier_one_is_repeated_with_all_later_ones() -> None:
    async with lab() as one:
        client = await one.client()
        one.gateway.holds = True
        client.send(requests("GET a\nGET a\nGET a\nINCR a"))
        await one.asked(3)
        first, second, third = one.gateway.held
        one.gateway.held = [second, (ClientRequest(codec.encode([b"SET", b"a", b"1"])), lambda _: None), first, third]
        one.gateway.holds = False
        one.gateway.release()
        await client.expect(b"$1\r\n1\r\n" * 3 + b":2\r\n")


@on_both_loops
async def test_a_failed_read_does_not_hide_the_state_that_an_earlier_one_has_seen() -> None:
    async with lab() as one:
        client = await one.client()
        one.gateway.holds = True
        client.send(requests("GET a\nGET a\nGET a"))
        await one.asked(3)
        first, second, third = (on_answer for _, on_answer in one.gateway.held)
        one.gateway.holds = False
        first(Answer(AnswerStatus.OK, b"+new\r\n", index=9))
        second(Answer(AnswerStatus.OVERLOADED, reason="why"))
        third(Answer(AnswerStatus.OK, b"+old\r\n", index=8))
        await client.expect(b"+new\r\n-BUSY why\r\n$-1\r\n")


@on_both_loops
async def test_a_read_after_pending_writes_goes_through_the_log_and_sees_them() -> None:
    async with lab() as one:
        client = await one.client()
        one.gateway.holds = True
        client.send(requests("SET a 1\nGET a\nSET a 2\nGET a"))
        await one.asked(4)
        assert all(type(asked) is ClientRequest for asked in one.gateway.asked)
        one.gateway.release()
        await client.expect(b"+OK\r\n$1\r\n1\r\n+OK\r\n$1\r\n2\r\n")


@on_both_loops
async def test_a_write_and_all_later_requests_wait_for_pending_reads() -> None:
    """Otherwise a read could return a later write."""
    async with lab() as one:
        client = await one.client()
        one.gateway.holds = True
        client.send(requests("GET a\nGET a\nSET a 1\nECHO x\nGET a"))
        await one.asked(2)
        assert [type(asked) for asked in one.gateway.asked] == [ClientQuery, ClientQuery]
        one.gateway.release()
        await one.asked(4)
        assert [type(asked) for asked in one.gateway.asked[2:]] == [ClientRequest, ClientRequest]
        one.gateway.release()
        await client.expect(b"$-1\r\n$-1\r\n+OK\r\n$1\r\nx\r\n$1\r\n1\r\n")


@on_both_loops
async def test_consecutive_reads_run_concurrently_with_the_consistency_of_the_connection() -> None:
    async with lab() as one:
        client = await one.client()
        await client.ask(
            requests("READMODE stale 2.5\nGET a\nREADONLY\nGET a\nREADWRITE\nGET a"), b"+OK\r\n$-1\r\n" * 3
        )
        query = codec.encode([b"GET", b"a"])
        assert one.gateway.asked == [
            ClientQuery(query, Consistency.STALE, 2.5),
            ClientQuery(query, Consistency.FOLLOWER),
            ClientQuery(query),
        ]


@on_both_loops
async def test_hello_changes_the_protocol_of_later_replies_only() -> None:
    async with lab() as one:
        client = await one.client()
        one.gateway.holds = True
        client.send(requests("GET a\nHELLO 3\nGET a\nHELLO 2\nGET a"))
        await one.asked(3)
        one.gateway.release()
        seen = await client.replies_to(b"")
        assert seen.startswith(b"$-1\r\n%7\r\n")
        assert b"*0\r\n_\r\n*14\r\n" in seen
        assert seen.endswith(b"$-1\r\n")


@on_both_loops
async def test_pending_requests_of_a_disconnected_client_do_not_affect_other_keys() -> None:
    async with lab() as one:
        gone, stays = await one.client(), await one.client()
        one.gateway.holds = True
        gone.send(requests("GET a\nSET a 1"))
        await one.asked(1)
        await gone.close()
        stays.send(requests("SET b 2"))
        await one.asked(2)
        one.gateway.release()
        await stays.expect(b"+OK\r\n")


@on_both_loops
async def test_a_client_that_closes_its_sending_side_gets_all_replies() -> None:
    async with lab() as one:
        client = await one.client()
        one.gateway.holds = True
        client.send(requests("GET a\nSET a 1"))
        client.writer.write_eof()
        await one.asked(1)
        one.gateway.release()
        await one.asked(2)
        one.gateway.release()
        assert await client.read_until_closed() == b"$-1\r\n+OK\r\n"


@on_both_loops
async def test_quit_gets_the_last_reply_and_later_commands_are_not_executed() -> None:
    async with lab() as one:
        client = await one.client()
        one.gateway.holds = True
        client.send(requests("SET a 1\nQUIT\nSET a 2"))
        await one.asked(1)
        one.gateway.release()
        assert await client.read_until_closed() == b"+OK\r\n+OK\r\n"
        assert len(one.gateway.asked) == 1


@on_both_loops
async def test_client_that_waits_for_a_read_before_quit_does_not_count_as_gone():
    """The read of a client that is gone is not repeated at the next leader."""
    async with lab() as one:
        client = await one.client()
        reads = []
        one.gateway.read = lambda query, on_answer, caller: reads.append((caller, on_answer))
        client.send(requests("GET a\nQUIT"))
        await eventually(lambda: reads)
        [(caller, on_answer)] = reads
        has_left = caller.has_left
        on_answer(Answer(AnswerStatus.OK, b"$-1\r\n"))
        assert (has_left, await client.read_until_closed()) == (False, b"$-1\r\n+OK\r\n")


@on_both_loops
async def test_a_protocol_error_is_reported_after_earlier_replies_and_closes_the_connection() -> None:
    async with lab() as one:
        client = await one.client()
        one.gateway.holds = True
        client.send(requests("GET a\nSET a 1") + b"*x\r\n" + requests("SET a 2"))
        await one.asked(1)
        one.gateway.release()
        await one.asked(2)
        one.gateway.release()
        assert await client.read_until_closed() == b"$-1\r\n+OK\r\n-ERR Protocol error: invalid multibulk length\r\n"
        assert len(one.gateway.asked) == 2


@on_both_loops
async def test_a_refused_stale_read_shows_the_age_of_the_state() -> None:
    async with lab() as one:
        client = await one.client()
        await client.ask(request("READMODE", "stale", "1"), b"+OK\r\n")
        one.gateway.refusals = [Answer(AnswerStatus.NOT_LEADER, reason="the state of n2 is 3.2 s old")]
        await client.ask(request("GET", "a"), b"-CLUSTERDOWN the state of n2 is 3.2 s old\r\n")
        one.gateway.refusals = [Answer(AnswerStatus.NOT_LEADER)]
        await client.ask(request("GET", "a"), b"-CLUSTERDOWN No Raft leader\r\n")
        await client.ask(request("GET", "a"), b"$-1\r\n")


@on_both_loops
async def test_each_outcome_has_its_own_error_and_the_connection_stays_open() -> None:
    """A dropped connection would make clients send the write again."""
    refused = {
        AnswerStatus.NOT_LEADER: b"-CLUSTERDOWN why\r\n",
        AnswerStatus.TIMEOUT: b"-UNKNOWN outcome: the write may or may not have been executed\r\n",
        AnswerStatus.OVERLOADED: b"-BUSY why\r\n",
        AnswerStatus.SESSION_EXPIRED: b"-SESSIONEXPIRED why\r\n",
        AnswerStatus.REFUSED: b"-ERR why\r\n",
    }
    async with lab() as one:
        client = await one.client()
        for status, reply in refused.items():
            one.gateway.refusals = [Answer(status, reason="why")]
            await client.ask(request("SET", "a", "1"), reply)
        one.gateway.refusals = [Answer(AnswerStatus.TIMEOUT)]
        await client.ask(request("GET", "a"), b"-CLUSTERDOWN No Raft leader\r\n")
        await client.ask(request("PING"), b"+PONG\r\n")


@on_both_loops
async def test_client_reply_selects_the_commands_with_replies() -> None:
    async with lab() as one:
        client = await one.client()
        await client.ask(requests("CLIENT REPLY OFF\nSET a 1\nFOO\nCLIENT REPLY ON\nGET a"), b"+OK\r\n$1\r\n1\r\n")
        await client.ask(requests("CLIENT REPLY SKIP\nSET a 2\nGET a"), b"$1\r\n2\r\n")


@on_both_loops
async def test_clients_cannot_use_internal_commands() -> None:
    async with lab() as one:
        client = await one.client()
        await client.ask(request("TF.EXEC", "0"), b"-ERR unknown command 'TF.EXEC', with args beginning with: '0' \r\n")
        assert one.gateway.asked == []


@on_both_loops
async def test_a_single_pending_reply_is_written_immediately() -> None:
    """Writing it in a separate turn took a tenth of a leader's time with fifty such clients."""
    async with lab() as one:
        client = await one.client()
        one.gateway.holds = True
        client.send(requests("SET a 1"))
        await one.asked(1)
        (state,) = one.server.state.clients.values()
        one.gateway.release()
        assert not state.replies.slots
        await client.expect(b"+OK\r\n")


@on_both_loops
async def test_a_read_waits_for_an_earlier_watch() -> None:
    """Otherwise EXEC would miss a change after the read and before the WATCH (simulator seed 7 with --overlap)."""
    async with lab() as one:
        client = await one.client()
        one.gateway.holds = True
        client.send(requests("WATCH a\nGET a"))
        await one.asked(1)
        assert len(one.gateway.asked) == 1
        one.gateway.holds = False
        one.gateway.release()
        await client.expect(b"+OK\r\n$-1\r\n")


async def replies_with_delay(*pipelines: str) -> bytes:
    """The replies to the last of these pipelines, if the cluster answers nothing at once."""
    async with lab() as one:
        client = await one.client()
        loop, answer = asyncio.get_running_loop(), one.gateway.request
        one.gateway.request = lambda *args: loop.call_soon(answer, *args)
        return [await client.replies_to(requests(text.replace("; ", "\n"))) for text in pipelines][-1]


@pytest.mark.parametrize(
    ("pipelines", "last_replies"),
    [
        (["SET a 1; WATCH w; INCR w; MULTI; INCR n; EXEC"], b"*-1\r\n"),
        (["WATCH w; UNWATCH", "INCR w; MULTI; INCR n; EXEC"], b"*1\r\n:1\r\n"),
        (["SET a 1; WATCH w; MULTI; DISCARD", "INCR w; MULTI; INCR n; EXEC"], b"*1\r\n:1\r\n"),
        (["SESSION OPEN; SESSION RUN 1 INCRBY n 7"], b":7\r\n"),
        (["SESSION OPEN", "SESSION RUN 1 INCR a", "SESSION OPEN; SESSION RUN 1 INCRBY n 7"], b":7\r\n"),
        (["SESSION OPEN", "SESSION CLOSE; SESSION USE 99", "SESSION RUN 1 INCR n"], b"never opened\r\n"),
        (["WATCH w; INCR w", "MULTI; SELECT 1; EXEC; EXISTS w"], b"*-1\r\n:1\r\n"),
        (["WATCH w; INCR w", "MULTI; SELECT 1; EXEC", "EXISTS w"], b":1\r\n"),
        (["INCR w", "MULTI; SELECT 1; GET w; EXEC; EXISTS w"], b":0\r\n"),
    ],
)
@on_both_loops
async def test_a_request_runs_in_the_state_in_which_earlier_ones_leave_the_connection(pipelines, last_replies) -> None:
    assert (await replies_with_delay(*pipelines)).endswith(last_replies)


@on_both_loops
async def test_a_stale_read_goes_through_the_log_if_it_has_arrived_behind_a_write_and_then_had_to_wait() -> None:
    async with lab() as one:
        client = await one.client()
        one.gateway.holds = True
        client.send(requests("READMODE stale 5\nSET a 1\nWATCH w\nGET a"))
        await one.asked(2)
        one.gateway.holds = False
        one.gateway.release()
        await client.expect(b"+OK\r\n" * 3 + b"$1\r\n1\r\n")
        await client.ask(request("GET", "a"), b"$1\r\n1\r\n")
        assert [type(asked) for asked in one.gateway.asked[2:]] == [ClientRequest, ClientQuery]
