"""`watch` of the Python clients, with real clusters."""

import asyncio
import threading

import pytest

import tfraft
from tests.support.cluster_lab import leader_after, leader_of, make, others, run
from tfraft import Consistency, SettingError
from tfraft.client.settings import CallSettings
from tfraft.node.settings import NodeSettings
from tfraft.store import watching


def story(test, nodes=1, **settings):
    """Run `test` with a cluster in memory and its client."""

    async def whole():
        async with make("memory", nodes, settings=NodeSettings(**settings)) as cluster:
            return await test(cluster, cluster.as_client())

    return run(whole())


async def take(changes, count):
    return [await anext(changes) for _ in range(count)]


def shown(changes):
    return [(change.kind, change.key, change.value) for change in changes]


def test_watch_reports_changes_deletion_and_expiry_from_its_start():
    async def test(cluster, client):
        await client.set("flags:old", "1")
        async with client.watch("flags:*") as changes:
            await client.set("other", "1")
            await client.delete("flags:old")
            await client.set("flags:a", "on", px=1)
            return shown(await take(changes, 3))

    assert story(test) == [
        ("deleted", b"flags:old", None),
        ("changed", b"flags:a", b"on"),
        ("expired", b"flags:a", None),
    ]


@pytest.mark.parametrize(("arguments", "keys"), [({"key": "a[1]"}, [b"a[1]"]), ({"prefix": "a["}, [b"a[1]", b"a[2]"])])
def test_key_and_prefix_are_not_patterns(arguments, keys):
    async def test(cluster, client):
        await client.mset({"a1": 1, "a[1]": 1, "a[2]": 1})
        async with client.watch(**arguments, since=0) as changes:
            return [change.key for change in await anext(changes.groups())]

    assert story(test) == keys


@pytest.mark.lua
def test_script_is_one_group():
    async def test(cluster, client):
        await client.execute("EVAL", "redis.call('SET', 'a', 1) redis.call('SET', 'b', 2)", 0)
        await client.set("c", 3)
        return [[change.key for change in group] for group in await take(client.watch("*", since=0).groups(), 2)]

    assert story(test) == [[b"a", b"b"], [b"c"]]


def test_cursor_continues_within_a_transaction():
    async def test(cluster, client):
        await client.mset({"a": 1, "b": 2})
        changes = client.watch("*", since=0)
        first = await anext(changes)
        assert (first.is_last, changes.cursor) == (False, first.cursor)
        return shown(await take(client.watch("*", since=first.cursor + "\r\n"), 1))

    assert story(test) == [("changed", b"b", b"2")]


def test_client_that_is_too_far_behind_gets_the_current_contents():
    async def test(cluster, client):
        await client.mset({"k:gone": 1, "k:kept": 1})
        await client.delete("k:gone")
        for _ in range(3):
            await client.mset({f"other:{number}": 1 for number in range(300)})
        changes = client.watch("k:*", since=0)
        reset = await anext(changes)
        await client.set("k:new", 2)
        return reset.kind, reset.contents, shown(await take(changes, 1))

    assert story(test, watch_history_bytes=1) == ("reset", {b"k:kept": b"1"}, [("changed", b"k:new", b"2")])


def test_initial_contents_are_one_state_although_they_are_read_in_pages(monkeypatch):
    monkeypatch.setattr(watching, "SEARCHED_AT_ONCE", 20)

    async def test(cluster, client):
        keys = [f"k{number}" for number in range(200)]
        await client.mset(dict.fromkeys(keys, 0))
        reset = asyncio.ensure_future(anext(client.watch("k*", initial=True)))
        for value in range(1, 6):
            await client.mset(dict.fromkeys(keys, value))
        change = await reset
        assert change.contents == dict.fromkeys(map(str.encode, keys), b"%d" % (change.revision // 200 - 1))

    story(test)


@pytest.mark.parametrize("consistency", [Consistency.LINEARIZABLE, Consistency.FOLLOWER])
def test_no_change_is_lost_or_repeated_when_leaders_fail(consistency):
    async def test(cluster, client):
        async with client.reading(consistency).watch("n") as changes:
            taken = asyncio.create_task(take(changes, 15))
            for _ in range(3):
                for _ in range(5):
                    await client.incr("n")
                leader, term = leader_of(cluster)
                await cluster.partition([[leader], others(cluster)])
                await leader_after(cluster, term)
                await cluster.heal()
            return [int(change.value) for change in await taken]

    assert story(test, nodes=3) == list(range(1, 16))


def test_timeout_and_cancellation_lose_nothing():
    async def test(cluster, client):
        async with client.watch("a") as changes:
            assert await changes.get(0.01) is None
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(anext(changes), 0.01)
            await client.set("a", 1)
            return shown(await take(changes, 1))

    assert story(test) == [("changed", b"a", b"1")]


def test_iteration_ends_at_the_deadline_of_the_client():
    async def test(cluster, client):
        async with client.watch("a") as started, client.with_deadline(0.01).watch("a", since=started.cursor) as changes:
            return [change async for change in changes]

    assert story(test) == []


def test_binary_value_does_not_end_a_watch_that_decodes():
    async def test(cluster, client):
        await client.mset({"a": b"\xff", "b": "é"})
        return shown(await take(client.using(CallSettings(decode_responses=True)).watch("*", since=0), 2))

    assert story(test) == [("changed", "a", "\udcff"), ("changed", "b", "é")]


@pytest.mark.parametrize(
    "arguments", [{}, {"key": "a", "prefix": "a"}, {"key": "a", "since": "x"}, {"key": "a", "since": -1}]
)
def test_invalid_arguments_are_refused(arguments):
    with pytest.raises(SettingError):
        tfraft.AsyncClient(None, CallSettings(), close=print).watch(**arguments)


@pytest.mark.process
@pytest.mark.parametrize("closed", ["watcher", "client"])
async def test_is_closed_distinguishes_a_closed_blocking_watch_from_a_timeout(closed):
    def use(address):
        with tfraft.connect(address) as client:
            changes = client.watch("a")
            assert (changes.get(0.01), changes.is_closed) == (None, False)
            (changes if closed == "watcher" else client).close()
            assert (changes.get(0.01), changes.is_closed) == (None, True)

    async with make("tcp", 1) as cluster:
        await asyncio.to_thread(use, cluster.members[0].address)


@pytest.mark.process
@pytest.mark.parametrize("closed", ["watcher", "client"])
async def test_blocking_watch_ends_when_another_thread_closes_it(closed):
    def use(address):
        with tfraft.connect(address) as client:
            changes = client.watch("a")
            client.set("a", 1)
            assert shown(next(changes.groups())) == [("changed", b"a", b"1")]
            closer = threading.Timer(0.05, (changes if closed == "watcher" else client).close)
            closer.start()
            assert list(changes) == []
            closer.join()

    async with make("tcp", 1) as cluster:
        await asyncio.to_thread(use, cluster.members[0].address)
