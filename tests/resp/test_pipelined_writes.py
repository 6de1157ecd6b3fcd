"""Consecutive writes in a pipeline are sent as one request, without a difference in the replies."""

from pathlib import Path

import pytest

from tests.resp.resp_lab import Lab, lab, on_both_loops, request, requests
from tests.support.people import cheap, password_of, users
from tfraft.adapters.network.access.guard import Guard
from tfraft.core.requests import Answer, AnswerStatus, ClientRequest
from tfraft.resp.limits import RespLimits
from tfraft.store import codec
from tfraft.store.registry import SHORT_COMMAND_BYTES
from tfraft.store.transactions import split_commands


def written(one: Lab) -> list[str]:
    """The names of the commands in each request to the log."""
    commands = [split_commands(asked.command) for asked in one.gateway.asked if isinstance(asked, ClientRequest)]
    return [" ".join(codec.decode(command)[0].decode() for command in each) for each in commands]


@on_both_loops
async def test_writes_that_arrive_together_are_one_request() -> None:
    async with lab() as one:
        client = await one.client()
        await client.ask(requests("SET a 1\nINCR a\nHSET h f v\nSET b 2"), b"+OK\r\n:2\r\n:1\r\n+OK\r\n")
        assert written(one) == ["SET INCR HSET SET"]


@on_both_loops
async def test_other_commands_split_runs_of_writes_and_the_replies_keep_their_order() -> None:
    lines = {
        "SET a 1": b"+OK\r\n",
        "SET b 2": b"+OK\r\n",
        "GET a": b"$1\r\n1\r\n",
        "set a 3": b"+OK\r\n",
        "SET a 4 XX": b"+OK\r\n",
        "INCR a": b":5\r\n",
        "SET c": b"-ERR wrong number of arguments for 'set' command\r\n",
        "PING": b"+PONG\r\n",
        "INCR b": b":3\r\n",
        "SET a 6": b"+OK\r\n",
        "GET b": b"$1\r\n3\r\n",
    }
    async with lab() as one:
        client = await one.client()
        one.gateway.holds = True
        client.send(requests("\n".join(lines)))
        await one.asked(6)
        assert written(one) == ["SET SET", "GET", "set", "SET INCR", "INCR SET", "GET"]
        one.gateway.release()
        await client.expect(b"".join(lines.values()))


@on_both_loops
async def test_a_transaction_among_writes_stays_atomic() -> None:
    async with lab() as one:
        client = await one.client()
        lines = "SET a 1\nSET b 2\nMULTI\nINCR a\nINCR b\nEXEC\nINCR a\nINCR b"
        replies = b"+OK\r\n+OK\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:2\r\n:3\r\n:3\r\n:4\r\n"
        await client.ask(requests(lines), replies)
        assert written(one) == ["SET SET", "TF.EXEC", "INCR INCR"]


@on_both_loops
async def test_an_error_in_a_run_affects_only_its_command() -> None:
    async with lab() as one:
        client = await one.client()
        wrong_type = b"-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"
        lines = "SET a x\nHSET a f v\nSADD a m\nSET b 2"
        await client.ask(requests(lines), b"+OK\r\n" + 2 * wrong_type + b"+OK\r\n")
        assert written(one) == ["SET HSET SADD SET"]
        statistics = one.server.state.statistics
        assert statistics.calls == {"SET": 2, "HSET": 1, "SADD": 1}
        assert statistics.failed == {"HSET": 1, "SADD": 1}
        assert statistics.errors == {"WRONGTYPE": 2}


@pytest.mark.parametrize(
    ("status", "reply"),
    [
        (AnswerStatus.TIMEOUT, b"-UNKNOWN outcome: the write may or may not have been executed\r\n"),
        (AnswerStatus.NOT_LEADER, b"-CLUSTERDOWN No Raft leader\r\n"),
    ],
)
@on_both_loops
async def test_a_failed_run_is_reported_to_each_command(status: AnswerStatus, reply: bytes) -> None:
    async with lab() as one:
        client = await one.client()
        one.gateway.refusals = [Answer(status)]
        await client.ask(requests("SET a 1\nSET b 2\nINCR c"), 3 * reply)
        assert one.server.state.statistics.failed == {"SET": 2, "INCR": 1}
        await client.ask(requests("SET a 1\nSET b 2"), b"+OK\r\n+OK\r\n")


@on_both_loops
async def test_replies_of_a_run_are_converted_to_the_protocol_of_the_client() -> None:
    odd = b"a\r\n-ERR\r\n_\r\n"
    lines = request("SET", "a", odd) + requests("GETSET a 1\nGETSET b 2\nINCRBYFLOAT a 0.5")
    async with lab() as one:
        for greeting, nil in ((b"", b"$-1\r\n"), (request("HELLO", "3"), b"_\r\n")):
            client = await one.client()
            await client.replies_to(greeting + request("FLUSHALL"))
            await client.ask(lines, b"+OK\r\n$12\r\n%b\r\n%b$3\r\n1.5\r\n" % (odd, nil))
        assert not one.server.state.statistics.errors


@on_both_loops
async def test_commands_that_free_memory_are_sent_with_the_others() -> None:
    """A leader that is out of memory refuses only the others (see `Shortage.admit`)."""
    async with lab() as one:
        client = await one.client()
        await client.ask(requests("SET a 1\nSET b 2\nDEL a\nDEL b\nSET a 1"), b"+OK\r\n+OK\r\n:1\r\n:1\r\n+OK\r\n")
        assert written(one) == ["SET SET DEL DEL SET"]


@on_both_loops
async def test_a_run_is_limited_in_bytes() -> None:
    async with lab() as one:
        client = await one.client()
        await client.ask(request("SET", "a", bytes(SHORT_COMMAND_BYTES // 3)) * 8, b"+OK\r\n" * 8)
        assert max(map(len, written(one))) <= len("SET SET SET SET")
        assert " ".join(written(one)) == " ".join(["SET"] * 8)


@on_both_loops
async def test_each_write_of_a_run_counts_as_pending() -> None:
    async with lab(RespLimits(max_waiting_commands=10)) as one:
        client, other = await one.client(), await one.client()
        one.gateway.holds = True
        client.send(requests("SET a 1") * 20)
        await one.asked(1)
        assert b" oll=20 " in await other.replies_to(requests("CLIENT LIST"))
        client.send(requests("SET a 1"))
        await other.ask(requests("PING"), b"+PONG\r\n")
        assert len(one.gateway.asked) == 1, "the server has stopped reading from the client"
        one.gateway.release()
        await one.asked(2)
        one.gateway.release()
        await client.expect(b"+OK\r\n" * 21)


@on_both_loops
async def test_monitor_and_client_reply_apply_to_each_write_of_a_run() -> None:
    async with lab() as one:
        client, monitor = await one.client(), await one.client()
        await client.ask(requests("CLIENT REPLY SKIP\nSET a 1\nINCR a\nINCR a"), b":2\r\n:3\r\n")
        await client.ask(requests("CLIENT REPLY OFF\nSET a 1\nINCR a\nCLIENT REPLY ON"), b"+OK\r\n")
        await monitor.ask(requests("MONITOR"), b"+OK\r\n")
        await client.ask(requests("SET a 1\nSET b 2"), b"+OK\r\n+OK\r\n")
        told = await monitor.reader.readuntil(b'"b" "2"\r\n')
        assert told.count(b'"SET"') == 2


@on_both_loops
async def test_the_run_of_a_disconnected_client_does_not_affect_others() -> None:
    async with lab() as one:
        gone, stays = await one.client(), await one.client()
        one.gateway.holds = True
        gone.send(requests("SET a 1\nSET a 2"))
        await one.asked(1)
        await gone.close()
        stays.send(requests("INCR a"))
        await one.asked(2)
        one.gateway.release()
        await stays.expect(b":3\r\n")


def test_each_write_of_a_run_needs_permission(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    cheap(monkeypatch)

    @on_both_loops
    async def ask() -> None:
        async with lab(guard=Guard(users=users(tmp_path))) as one:
            client = await one.client()
            refusal = b"-NOPERM this user has no permissions to run the 'set' command\r\n"
            writes = requests("SET a 1\nSET b 2")
            for name, reply in (("will", b"+OK\r\n"), ("rita", refusal), ("will", b"+OK\r\n")):
                await client.ask(request("AUTH", name, password_of(name)) + writes, b"+OK\r\n" + 2 * reply)
            assert written(one) == ["SET SET", "SET SET"]

    ask()
