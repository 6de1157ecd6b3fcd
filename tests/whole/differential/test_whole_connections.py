"""Whole connections: a pipeline, waits in it, and every way to end them. At the leader and at a follower, the client
gets the same bytes as from a real Redis, and the same commands have run."""

import asyncio
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from functools import partial
from random import Random

import hiredis
import pytest

from tests.resp.gateway_lab import timeouts_of
from tests.resp.resp_lab import Client, requests
from tests.resp.test_order_in_a_cluster import three_nodes
from tests.support.recorder import run
from tests.whole.differential.real_redis import find_redis, running_redis
from tfraft.resp.gateway.gateway import NodeGateway
from tfraft.resp.server import RespServer

PLAIN = """INCR n|INCR n|GET n|RPUSH log #|RPUSH log #|LLEN log|PING|ECHO #|NOSUCH|LPUSH n 1|RESET|CLIENT GETNAME
CLIENT REPLY SKIP;INCR n|CLIENT REPLY OFF;INCR n;CLIENT REPLY ON|MULTI;INCR n;RPUSH log #;EXEC|DEBUG SLEEP 0.001
MULTI;INCR n;CLIENT SETNAME c#;EXEC;CLIENT GETNAME|MULTI;BLPOP q 0;EXEC|WATCH w|EVAL return(redis.call('incr','n')) 0
CLIENT REPLY SKIP;UNSUBSCRIBE|PUBLISH news #|BLPOP n 0|CLIENT REPLY SKIP;RESET""".replace("\n", "|").split("|")
"""Requests that do not wait. `#` is their position."""
WAITS = ["BLPOP q 0", "BRPOPLPUSH q active 0", "BLMPOP 0 1 q LEFT", "BZPOPMIN z 0", "XREAD BLOCK 0 STREAMS x $"]
SHORT_WAITS = ["BLPOP none 0.001", "BRPOPLPUSH none active 0.001", "XREAD BLOCK 1 STREAMS none $"]
REPLICA_WAIT = "WAIT 9 600000"
"""Its reply differs, as Redis has no replicas here."""
LAST = {
    "nothing": b"",
    "QUIT": requests("QUIT\nINCR n"),
    "error": b"*1\r\n:1\r\n",
    "incomplete": b"*2\r\n$4\r\nINCR\r\n",
}
WITHOUT_REPLY = ["half-close", "close", "kill"]
WITH_REPLY = ["serve", "unblock TIMEOUT", "unblock ERROR"]
STATE = "GET n\nLRANGE log 0 -1\nLRANGE q 0 -1\nLRANGE active 0 -1\nZCARD z"
SERVE = "RPUSH q item\nZADD z 1 m\nXADD x 1-1 f v"


def random_case(seed, endings):
    """The requests up to a wait, the wait, the bytes behind it, and how it ends."""
    rng = Random(seed)
    ending = endings[seed % len(endings)]

    def some(choices, start):
        lines = [rng.choice(choices).replace("#", str(start + place)) for place in range(rng.randint(0, 6))]
        return requests("\n".join(lines).replace(";", "\n"))

    # Redis ends a wait with a timeout only every 100 ms.
    before = some(PLAIN, 0) + (requests(rng.choice(SHORT_WAITS)) if rng.random() < 0.1 else b"")
    wait = rng.choice(WAITS if ending in ("serve", "unblock TIMEOUT") else [*WAITS, REPLICA_WAIT])
    silence = "CLIENT REPLY SKIP\n" if rng.random() < 0.1 else ""
    return before, silence + wait, some(PLAIN, 10) + rng.choice(list(LAST.values())), ending


async def ask(client, lines):
    parser = hiredis.Reader(replyError=str)
    parser.feed(await client.replies_to(requests(lines)))
    return [parser.gets() for _ in lines.splitlines()]


async def until_listed(admin, number, text):
    """Wait until the line of a client has this text; for None, until the client is gone."""
    async with asyncio.timeout(20):
        while True:
            [line] = await ask(admin, f"CLIENT LIST ID {number}")
            if text in line if text else not line:
                return


async def outcome(connect, case, shut_down=None):
    """All that the client receives, and the data afterwards."""
    before, wait, behind, ending = case
    admin, client = Client(*await connect()), Client(*await connect())
    try:
        await ask(admin, "FLUSHALL\nSET n 0")
        [number] = await ask(client, "CLIENT ID")
        if ending == "at once":
            client.send(before + requests(wait) + behind)
            client.writer.write_eof()
            return await client.read_until_closed(), await ask(admin, STATE)
        client.send(before + requests(f"CLIENT SETNAME ready\n{wait}") + behind)
        await until_listed(admin, number, b" name=ready ")
        await until_listed(admin, number, b" flags=b")
        if ending == "shutdown":
            state = await ask(admin, STATE)
            await admin.close()
            stopping = asyncio.create_task(shut_down())
            received = await client.read_until_closed()
            await client.close()
            return received, await stopping or state  # The data of Redis end with it.
        await end(ending, admin, client, number)
        received = b"" if ending == "close" else await client.read_until_closed()
        await until_listed(admin, number, None)
        return received, await ask(admin, f"{SERVE}\n{STATE}" if ending == "kill" else STATE)
    finally:
        await admin.close()
        await client.close()


async def end(ending, admin, client, number):
    if ending == "close":
        await client.close()
    elif ending == "kill":
        await ask(admin, f"CLIENT KILL ID {number}")
    elif ending == "half-close":
        client.writer.write_eof()
    else:
        await ask(admin, SERVE if ending == "serve" else f"CLIENT UNBLOCK {number} {ending.split()[1]}")
        # Only after the wait has ended: a client that may be gone gets no item.
        async with asyncio.timeout(20):
            while b" flags=b" in (await ask(admin, f"CLIENT LIST ID {number}"))[0]:
                pass
        with suppress(OSError):  # The server may have closed the connection.
            client.writer.write_eof()


@asynccontextmanager
async def our_servers(name):
    """A function that opens another port for Redis clients at this node of a cluster that `a` leads."""
    async with three_nodes() as (network, nodes), AsyncExitStack() as stack:

        async def open_port():
            gateway = NodeGateway(nodes[name], network.connect, timeouts_of(20.0), asyncio.get_running_loop())
            stack.push_async_callback(gateway.close)
            server = RespServer("127.0.0.1", 0, gateway, durable=False)
            await server.start()
            stack.push_async_callback(server.stop)
            return server, partial(asyncio.open_connection, "127.0.0.1", server.port)

        yield open_port


async def compare(redis_socket, name, cases):
    async with our_servers(name) as open_port:
        _, connect = await open_port()
        for case in cases:
            theirs = await outcome(partial(asyncio.open_unix_connection, redis_socket), case)
            assert await outcome(connect, case) == theirs, case


at_both = pytest.mark.parametrize("name", ["a", "b"], ids=["leader", "follower"])


@at_both
@pytest.mark.parametrize("ending", WITHOUT_REPLY + WITH_REPLY)
def test_connection_that_waits_is_like_one_to_redis(redis_socket, name, ending):
    run(compare(redis_socket, name, [random_case(seed, [ending]) for seed in range(12)]))


def sent_at_once(seed):
    """A client that closes its sending side right after its pipeline, which may or may not contain a wait."""
    before, wait, behind, ending = random_case(seed, ["at once"])
    if any(requests(short) in before for short in SHORT_WAITS):  # Its timeout would race with the end of the input.
        before = b""
    return before, wait if seed % 3 else "PING", behind, ending


@at_both
def test_pipeline_with_the_end_of_the_input_is_like_one_to_redis(redis_socket, name):
    run(compare(redis_socket, name, map(sent_at_once, range(40))))


@pytest.mark.ci
@at_both
async def test_shutdown_ends_a_connection_like_that_of_redis(name):
    async def theirs(case):
        with running_redis(find_redis()) as path:
            connect = partial(asyncio.open_unix_connection, path)

            async def shut_down():
                admin = Client(*await connect())
                admin.send(requests("SHUTDOWN NOSAVE"))
                await admin.read_until_closed()
                await admin.close()

            return await outcome(connect, case, shut_down)

    async def ours(case, open_port):
        server, connect = await open_port()

        async def shut_down():
            await server.drain(20)
            admin = Client(*await (await open_port())[1]())
            state = await ask(admin, STATE)
            await admin.close()
            return state

        return await outcome(connect, case, shut_down)

    async with our_servers(name) as open_port:
        for case in (random_case(seed, ["shutdown"]) for seed in range(6)):
            assert await ours(case, open_port) == await theirs(case), case


@pytest.mark.campaign(extends=test_connection_that_waits_is_like_one_to_redis)
@at_both
@pytest.mark.parametrize("first", range(100, 1100, 100))
def test_a_thousand_connections_are_like_those_to_redis(redis_socket, name, first):
    seeds = range(first, first + 100)
    cases = [random_case(seed, WITHOUT_REPLY + WITH_REPLY) if seed % 5 else sent_at_once(seed) for seed in seeds]
    run(compare(redis_socket, name, cases))
