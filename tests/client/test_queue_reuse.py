"""Pipelines and transactions can be used again and again, with the results of redis-py."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from random import Random

import pytest
import redis.asyncio

from tests.client.lab import ReadableLeader, blocking_client, with_client
from tests.support.systems import TAKES_SECONDS
from tfraft import AsyncClient, CommandError, MemoryCluster, OutcomeUnknown, WatchedKeyChanged
from tfraft.client.sending.routing import ClusterClient
from tfraft.client.settings import CallSettings

pytestmark = TAKES_SECONDS

SETTINGS = CallSettings(60.0)
WRONG, CHANGED = (CommandError, redis.ResponseError), (WatchedKeyChanged, redis.WatchError)
COMMANDS = [("incr", "count"), ("get", "count"), ("rpush", "l", "x"), ("lpop", "l"), ("incr", "text"), ("llen", "l")]


class Abandoned(Exception):
    """The block raises."""


def draw_steps(random, *, has_blocks):
    """A command, "execute", "collect" (without `raise_on_error`), "disturb", "abandon", or the steps of a block."""
    others = ["execute", "collect", "disturb", *(["block"] * 3 if has_blocks else ["execute", "abandon"])]
    steps = random.choices([*COMMANDS, *COMMANDS, *others], k=random.randrange(12))
    return [draw_steps(random, has_blocks=False) if step == "block" else step for step in steps]


class Ours:
    """Takes steps with one queue of this client, and notes all that a program can see."""

    def __init__(self, client, kind):
        self.client, self.kind, self.seen = client, kind, []
        self.queue = self.new_queue()

    def new_queue(self):
        is_watching = self.kind == "watch"
        return self.client.transaction("count") if is_watching else self.client.pipeline(self.kind == "transaction")

    async def take(self, steps):
        for step in steps:
            match step:
                case list():
                    with suppress(Abandoned):
                        await self.note(self.block(step))
                case "execute" | "collect":
                    await self.note(self.execute(raise_on_error=step == "execute"))
                case "disturb":
                    self.seen.append(await self.client.incr("count"))
                case "abandon":
                    raise Abandoned
                case (name, *arguments):
                    getattr(self.queue, name)(*arguments)

    async def note(self, call):
        try:
            self.seen.append(["wrong" if isinstance(result, WRONG) else result for result in await call])
        except (*WRONG, *CHANGED) as error:
            self.seen.append("wrong" if isinstance(error, WRONG) else "changed")

    async def execute(self, **options):
        return await self.queue.execute(**options)

    async def block(self, steps):
        async with self.queue:
            await self.take(steps)
        return self.queue.results


class Theirs(Ours):
    """The same with redis-py, which needs calls to watch, and to execute at the end of a block."""

    def new_queue(self):
        return self.client.pipeline(self.kind != "pipeline")

    async def watch(self):
        if self.kind == "watch":
            await self.queue.watch("count")
            self.queue.multi()

    async def execute(self, **options):
        try:
            return await super().execute(**options)
        finally:
            await self.watch()

    async def block(self, steps):
        async with self.queue:
            await self.watch()
            await self.take(steps)
            return await self.queue.execute() if len(self.queue) else []


async def seen_by(user, steps):
    await user.client.flushdb()
    await user.client.set("text", "x")
    await user.take(steps)
    return user.seen, await user.client.get("count"), await user.client.llen("l")


@pytest.mark.parametrize("kind", ["pipeline", "transaction", "watch"])
async def test_random_calls_of_one_queue_have_the_results_of_redis_py(kind):
    async with MemoryCluster(1, redis_port=0) as cluster:
        host, _, port = cluster.members[0].redis.rpartition(":")
        async with redis.asyncio.Redis(host=host, port=int(port)) as theirs:
            for random in map(Random, range(40)):
                blocks = [draw_steps(random, has_blocks=False) for _ in range(2)]
                steps = blocks if kind == "watch" else [*blocks, *draw_steps(random, has_blocks=True), "execute"]
                expected = await seen_by(Theirs(theirs, kind), steps)
                assert await seen_by(Ours(cluster.as_client(), kind), steps) == expected, steps


@pytest.fixture
def client():
    with blocking_client(ReadableLeader(), SETTINGS) as client:
        yield client


@pytest.mark.parametrize("transaction", [False, True])
def test_blocking_queue_sends_each_command_once_and_none_of_a_block_that_raises(client, transaction):
    pipeline = client.pipeline(transaction)
    for letter in "abXc":
        with suppress(Abandoned), pipeline:
            pipeline.rpush("l", letter)
            if letter == "X":
                raise Abandoned
    assert (pipeline.execute(), client.lrange("l", 0, -1)) == ([], [b"a", b"b", b"c"])


def count_in_one_block(client):
    with client.transaction(watch=["n"]) as transaction:
        for _ in range(50):
            for _ in range(200):
                with suppress(WatchedKeyChanged):
                    transaction.set("n", int(client.get("n") or 0) + 1)
                    transaction.execute()
                    break


def count_with_transact(client):
    for _ in range(50):
        client.transact(lambda transaction: transaction.set("n", int(client.get("n") or 0) + 1), watch=["n"])


@pytest.mark.parametrize("count", [count_in_one_block, count_with_transact])
def test_four_threads_lose_no_increment(client, count):
    with ThreadPoolExecutor(4) as threads:
        list(threads.map(count, [client] * 4))
    assert client.get("n") == b"200"


@pytest.mark.parametrize("use", [bool, int, float, lambda result: result == 0, lambda result: result != 0])
def test_use_of_a_result_that_is_only_queued_says_what_to_do(client, use):
    with pytest.raises(RuntimeError, match="read with the client instead"):
        client.transact(lambda transaction: use(transaction.exists("missing")))


def test_condition_on_a_result_that_has_arrived_uses_its_value(client):
    with client.pipeline() as pipeline:
        exists = pipeline.exists("missing")
    assert not exists


class Distant(ReadableLeader):
    """Answers after 2 ms."""

    def request(self, request, on_answer):
        asyncio.get_running_loop().call_later(0.002, super().request, request, on_answer)


@pytest.mark.parametrize(("clients", "most_attempts"), [(1, 2), (200, 10)])
def test_200_callers_of_transact_on_one_key_need_few_attempts_each(clients, most_attempts):
    """Without a back-off, they need 100 on average."""
    leader = Distant(max_sessions=200)

    async def increment(client):
        async def change(transaction):
            transaction.set("n", int(await client.get("n") or 0) + 1)

        await client.transact(change, watch=["n"])

    async def test(first):
        clusters = [ClusterClient(first._connect, {"n1": "n1"}) for _ in range(clients)]
        for cluster in clusters:
            cluster.clock, cluster.random = first.clock, first.random
        await asyncio.gather(*(increment(AsyncClient(clusters[n % clients], CallSettings())) for n in range(200)))

    with_client(test, leader)
    assert len(leader.writes) <= 200 * most_attempts


def test_nested_transact_does_not_wait_for_the_turn_of_its_caller():
    async def test(cluster):
        async def change(transaction):
            transaction.incr("n")
            if not await client.setnx("n", 1):
                await client.transact(lambda inner: asyncio.sleep(0), watch=["n"])

        client = AsyncClient(cluster, SETTINGS)
        assert await asyncio.wait_for(client.transact(change, watch=["n"]), 10) == [2]

    with_client(test, ReadableLeader())


def test_error_of_a_write_within_transact_offers_no_retry_that_would_skip_the_transaction():
    async def test(cluster):
        client = AsyncClient(cluster, CallSettings(0.19))
        with pytest.raises(OutcomeUnknown) as raised:
            await client.transact(lambda transaction: client.incr("id"))
        assert not raised.value.can_retry

    with_client(test, ReadableLeader("lost"))


def test_blocking_transact_refuses_an_async_function(client):
    async def change(transaction):
        transaction.incr("n")

    with pytest.raises(TypeError, match="aconnect"):
        client.transact(change)


def test_commands_of_a_transaction_that_has_failed_have_its_error(client):
    with suppress(WatchedKeyChanged), client.transaction(watch=["n"]) as transaction:
        count = transaction.incr("n")
        client.incr("n")
    assert type(count.outcome) is WatchedKeyChanged
