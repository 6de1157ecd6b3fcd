"""Clients that wait get the same replies as in a real Redis, and leave the same data."""

import asyncio
from contextlib import asynccontextmanager
from random import Random

import hiredis
import pytest

from tests.resp.resp_lab import lab, requests
from tests.support.recorder import run

WAITS = """BLPOP a b 0|BRPOP b a 0|BLPOP c c 0|BLMOVE a b LEFT RIGHT 0|BLMOVE b b RIGHT LEFT 0|BRPOPLPUSH c a 0
BLMPOP 0 2 c a RIGHT COUNT 2|BZPOPMIN z y 0|BZPOPMAX y 0|BZMPOP 0 2 y z MAX COUNT 2|XREAD BLOCK 0 STREAMS w x $ $
XREAD COUNT 1 BLOCK 0 STREAMS x 12|XREADGROUP GROUP g ann COUNT 1 BLOCK 0 STREAMS x w > >
XREADGROUP GROUP g bob BLOCK 0 NOACK STREAMS x >""".replace("\n", "|").split("|")
WRITES = """RPUSH a 1|LPUSH a 2 3|RPUSH b 4 5 6|LPUSH c 7|LPOP a|DEL a b|RENAME a c|COPY b a|LMOVE b c LEFT LEFT
SORT b STORE a|ZADD z 1 m|ZADD y 2 n 3 o|ZINCRBY z 5 n|ZUNIONSTORE y 1 z|ZPOPMIN z|XADD x # f v|XADD w # f v
EVAL redis.call('rpush','b',8);return(redis.call('llen','b')) 0
EVAL redis.call('rpush','a',9);return(redis.call('lpop','a')) 0""".replace("\n", "|").split("|")
SETUP = "FLUSHALL\nXGROUP CREATE x g 0 MKSTREAM\nXGROUP CREATE w g 0 MKSTREAM"
STATE = "LRANGE a 0 -1\nLRANGE b 0 -1\nLRANGE c 0 -1\nZRANGE z 0 -1 WITHSCORES\nZRANGE y 0 -1\nXPENDING x g"


class Client:
    def __init__(self, reader, writer):
        self.reader, self.writer, self.parser = reader, writer, hiredis.Reader(notEnoughData=self, replyError=str)

    async def reply(self):
        for _ in range(1000):
            if (answer := self.parser.gets()) is not self:
                return answer
            self.parser.feed(await asyncio.wait_for(self.reader.read(1 << 16), 10))
        raise AssertionError("the connection was closed")

    async def ask(self, lines):
        self.writer.write(requests(lines))
        return [await self.reply() for _ in lines.splitlines()]


@asynccontextmanager
async def connected(connect, protocol, count):
    clients = [Client(*await connect()) for _ in range(count)]
    try:
        for client in clients:
            await client.ask(f"HELLO {protocol}")
        yield clients
    finally:
        for client in clients:
            client.writer.close()


async def start_waiting(admin, client, command):
    """Send a command, and return the id of its client and the future reply, once it waits or has ended."""
    [number] = await client.ask("CLIENT ID")
    client.writer.write(requests(command))
    reply = asyncio.ensure_future(client.reply())
    for _ in range(10_000):
        if b" flags=b" in (await admin.ask(f"CLIENT LIST ID {number}"))[0] or reply.done():
            return number, reply
    raise AssertionError(f"{command} neither waits nor ends")


async def outcome(connect, protocol, steps):
    """All replies to `steps`: waits of further clients, and writes. Clients that are not served are unblocked."""
    async with connected(connect, protocol, 1 + sum(step in WAITS for step in steps)) as (admin, *clients):
        seen, waiting = await admin.ask(SETUP), []
        for step in steps:
            if step in WAITS:
                waiting.append(await start_waiting(admin, clients.pop(), step))
            else:
                seen += await admin.ask(step)
        seen += await admin.ask(STATE)
        for number, reply in waiting:
            await admin.ask(f"CLIENT UNBLOCK {number}")
            seen.append(await reply)
        return seen


async def compare(redis_socket, protocol, steps):
    async with lab() as one:
        theirs = await outcome(lambda: asyncio.open_unix_connection(redis_socket), protocol, steps)
        ours = await outcome(lambda: asyncio.open_connection("127.0.0.1", one.server.port), protocol, steps)
    assert ours == theirs, steps


def random_steps(seed):
    """Waits, pipelines and transactions."""
    rng, steps = Random(seed), []
    for step in range(16):
        writes = [rng.choice(WRITES).replace("#", f"{step + 1}-{place}") for place in range(rng.randint(1, 3))]
        steps.append(rng.choice([rng.choice(WAITS)] * 2 + ["\n".join(writes), "\n".join(["MULTI", *writes, "EXEC"])]))
    return steps


@pytest.mark.parametrize(
    "steps",
    [
        ["BLPOP a b 0", "RPUSH a 1\nLPOP a"],
        ["BLPOP a b 0", "MULTI\nRPUSH b 1\nRPUSH a 2\nEXEC"],
        ["BLPOP a b 0", "SET a text\nRPUSH b 1\nDEL a"],
        ["BLMOVE a b LEFT RIGHT 0", "BRPOP b a 0", "SET b text\nRPUSH a 1\nDEL b"],
        ["BLPOP a b 0", "SELECT 1\nRPUSH a 1\nSWAPDB 0 1"],
        ["BLPOP a b 0", "SELECT 1\nRPUSH a 1 2\nMOVE a 0"],
    ],
)
def test_waiting_clients_are_served_like_in_redis(redis_socket, steps):
    run(compare(redis_socket, 2, steps))


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(40))
def test_random_waits_and_writes_have_the_replies_of_redis(redis_socket, seed):
    run(compare(redis_socket, 2 + seed % 2, random_steps(seed)))


@pytest.mark.campaign(extends=test_random_waits_and_writes_have_the_replies_of_redis)
def test_a_thousand_random_waits_and_writes_have_the_replies_of_redis(redis_socket):
    for seed in range(100, 1100):
        run(compare(redis_socket, 2 + seed % 2, random_steps(seed)))
