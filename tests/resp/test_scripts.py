"""EVAL and SCRIPT from a client: one entry in the log, or none for scripts that only read."""

from hashlib import sha1

import pytest

from tests.resp.resp_lab import lab, on_both_loops, request, requests
from tests.support.script_lab import Leader
from tfraft.core.requests import ClientQuery, ClientRequest
from tfraft.resp.script_commands import answer_script
from tfraft.store import codec

pytestmark = pytest.mark.lua

UNLOCK = 'if redis.call("get",KEYS[1]) == ARGV[1] then return redis.call("del",KEYS[1]) else return 0 end'
NO_SCRIPT = b"-NOSCRIPT No matching script. Please use EVAL.\r\n"


def sha_of(script):
    return sha1(script.encode()).hexdigest()


@on_both_loops
async def test_evalsha_runs_a_script_that_eval_has_stored():
    async with lab() as one:
        client = await one.client()
        await client.ask(requests("SET a mine"), b"+OK\r\n")
        assert await client.replies_to(request("EVALSHA", sha_of(UNLOCK), "1", "a", "other")) == NO_SCRIPT
        assert await client.replies_to(request("eval", UNLOCK, "1", "a", "other")) == b":0\r\n"
        assert await client.replies_to(request("EVALSHA", sha_of(UNLOCK).upper(), "1", "a", "mine")) == b":1\r\n"
        assert await client.replies_to(requests("EXISTS a")) == b":0\r\n"


@on_both_loops
async def test_script_load_exists_and_flush():
    async with lab() as one:
        client = await one.client()
        sha = sha_of(UNLOCK)
        assert await client.replies_to(request("SCRIPT", "LOAD", UNLOCK)) == b"$40\r\n%b\r\n" % sha.encode()
        assert await client.replies_to(request("SCRIPT", "EXISTS", sha, "x")) == b"*2\r\n:1\r\n:0\r\n"
        assert await client.replies_to(requests("SCRIPT FLUSH SYNC\nSCRIPT FLUSH x")) == (
            b"+OK\r\n-ERR SCRIPT FLUSH only support SYNC|ASYNC option\r\n"
        )
        assert await client.replies_to(request("SCRIPT", "EXISTS", sha)) == b"*1\r\n:0\r\n"


@on_both_loops
async def test_a_script_in_a_transaction_is_executed_with_the_other_commands():
    async with lab() as one:
        client = await one.client()
        queued = [request("EVAL", "return redis.call('INCRBY', KEYS[1], 2)", "1", "n"), requests("INCR n\nEXEC")]
        reply = await client.replies_to(requests("MULTI") + b"".join(queued))
        assert reply == b"+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:2\r\n:3\r\n"


@pytest.mark.parametrize(("protocol", "reply"), [("2", b"*2\r\n$-1\r\n$3\r\n1.5\r\n"), ("3", b"*2\r\n_\r\n,1.5\r\n")])
@on_both_loops
async def test_the_reply_of_a_script_is_in_the_protocol_of_the_client(protocol, reply):
    async with lab() as one:
        client = await one.client()
        await client.replies_to(request("HELLO", protocol))
        assert await client.replies_to(request("EVAL", "return {false, {double = 1.5}}", "0")) == reply


# --- Scripts that cannot write ---

GET = "return redis.call('GET', KEYS[1])"


@pytest.mark.parametrize("call", [("EVAL", GET), ("EVALSHA", sha_of(GET))])
@on_both_loops
async def test_a_stored_script_that_cannot_write_is_a_query(call):
    async with lab() as one:
        client = await one.client()
        await client.replies_to(requests("SELECT 2\nSET a 1") + request("EVAL", GET, "1", "a"))
        assert await client.replies_to(request(*call, "1", "a")) == b"$1\r\n1\r\n"
        assert isinstance(one.gateway.asked[-1], ClientQuery)


@on_both_loops
async def test_a_script_that_cannot_write_sees_the_writes_before_it_in_a_pipeline():
    async with lab() as one:
        client = await one.client()
        await client.replies_to(request("SCRIPT", "LOAD", GET))
        one.gateway.holds, before = True, len(one.gateway.asked)
        client.send(requests("SET a 1") + request("EVAL", GET, "1", "a") * 2)
        await one.asked(before + 1)
        one.gateway.holds = False
        one.gateway.release()
        await client.expect(b"+OK\r\n$1\r\n1\r\n$1\r\n1\r\n")
        assert [type(asked) for asked in one.gateway.asked[before:]] == [ClientRequest, ClientQuery, ClientQuery]


@on_both_loops
async def test_a_script_that_cannot_write_does_not_delay_the_writes_around_it():
    async with lab() as one:
        client = await one.client()
        await client.replies_to(request("SCRIPT", "LOAD", GET))
        one.gateway.holds, before = True, len(one.gateway.asked)
        client.send(requests("SET a 1") + request("EVAL", GET, "1", "a") + requests("SET a 2"))
        await one.asked(before + 3)
        assert [type(asked) for asked in one.gateway.asked[before:]] == [ClientRequest] * 3


@pytest.mark.parametrize(("other", "reply", "kind"), [("EXISTS a", 1, ClientQuery), ("INCR a", 2, ClientRequest)])
@pytest.mark.parametrize("call", [("EVAL", GET), ("EVALSHA", sha_of(GET))])
@on_both_loops
async def test_a_transaction_with_a_script_that_cannot_write_is_a_query_if_the_rest_only_reads(
    call, other, reply, kind
):
    async with lab() as one:
        client = await one.client()
        await client.replies_to(requests("SELECT 2\nSET a 1") + request("SCRIPT", "LOAD", GET))
        seen = await client.replies_to(requests("MULTI") + request(*call, "1", "a") + requests(f"{other}\nEXEC"))
        assert seen.endswith(b"*2\r\n$1\r\n1\r\n:%d\r\n" % reply)
        assert type(one.gateway.asked[-1]) is kind


@on_both_loops
async def test_a_transaction_is_repeated_as_a_write_to_store_its_script():
    async with lab() as one:
        client = await one.client()
        seen = await client.replies_to(requests("MULTI") + request("EVAL", GET, "1", "a") + requests("EXEC"))
        assert seen.endswith(b"*1\r\n$-1\r\n")
        assert [type(asked) for asked in one.gateway.asked] == [ClientQuery, ClientRequest]


@on_both_loops
async def test_eval_stores_a_script_again_that_was_removed_through_another_server():
    async with lab() as one:
        client = await one.client()
        await client.replies_to(request("SCRIPT", "LOAD", GET))
        one.gateway.holds, before = True, len(one.gateway.asked)
        client.send(request("EVAL", GET, "1", "a") + requests("SET a 1"))
        await one.asked(before + 1)
        one.gateway.store.apply(codec.encode([b"SCRIPT", b"FLUSH"]))
        one.gateway.holds = False
        one.gateway.release()
        await client.expect(b"$-1\r\n+OK\r\n")
        assert one.gateway.store.script_text(sha_of(GET).encode()) == GET.encode()


# --- Functions ---

LIBRARY = "#!lua name=a\nredis.register_function{function_name='f', flags={%s}, callback=function() return 1 end}"


@pytest.mark.parametrize(("flags", "kind"), [("'no-writes'", ClientQuery), ("", ClientRequest)])
@on_both_loops
async def test_fcall_is_a_query_if_the_function_cannot_write(flags, kind):
    async with lab() as one:
        Leader(one.gateway.store).run("FUNCTION", "LOAD", LIBRARY % flags)
        client = await one.client()
        await client.replies_to(request("FCALL", "f", "0"))
        assert [type(asked) for asked in one.gateway.asked] == [kind]


@on_both_loops
async def test_fcall_is_sent_as_a_write_if_the_function_was_replaced_through_another_server():
    async with lab() as one:
        leader, client = Leader(one.gateway.store), await one.client()
        leader.run("FUNCTION", "LOAD", LIBRARY % "'no-writes'")
        one.gateway.holds = True
        client.send(request("FCALL", "f", "0"))
        await one.asked(1)
        leader.run("FUNCTION", "LOAD", "REPLACE", LIBRARY % "")
        one.gateway.release()
        assert one.gateway.asked[-1] == ClientRequest(codec.encode([b"FCALL", b"f", b"0"]))
        one.gateway.release()


@pytest.mark.parametrize(
    ("line", "reply"),
    [("WAIT 5 0", b":1\r\n"), ("PUBSUB NUMSUB a", b"*2\r\n$1\r\na\r\n:0\r\n"), ("INFO clients", b"="), ("WAIT", b"-")],
)
@on_both_loops
async def test_a_script_gets_answers_about_the_server_at_once(line, reply):
    async with lab() as one:
        assert answer_script(one.server.state, line.encode().split()).startswith(reply)
