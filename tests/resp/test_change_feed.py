"""Client tracking and keyspace notifications in a cluster, with clients at a follower."""

import asyncio
from contextlib import asynccontextmanager

import pytest

from tests.resp.resp_lab import Client, request, requests
from tests.resp.test_tracking import ALL_KEYS, invalid
from tests.support.cluster_lab import caught_up, leader_of, make, others, until
from tests.support.overdue import BALLAST, slow_removal  # noqa: F401
from tests.support.systems import TAKES_SECONDS
from tfraft.resp.notifications import normal_classes
from tfraft.resp.pubsub import push
from tfraft.store.replies import bulk

pytestmark = TAKES_SECONDS

READ_K = "return redis.call('GET', 'k')"
LIBRARY = f"""#!lua name=reads
redis.register_function{{function_name='read', flags={{'no-writes'}}, callback=function() {READ_K} end}}"""
GET_CLASSES = request("CONFIG", "GET", "notify-keyspace-events")


class Scene:
    def __init__(self, cluster):
        self.cluster, self.clients, self.follower = cluster, [], others(cluster)[0]

    async def client(self, lines="", server_id=None):
        """A client with RESP3, by default at the follower, that has sent these commands."""
        (member,) = (one for one in self.cluster.members if one.server_id == (server_id or self.follower))
        client = Client(*await asyncio.open_connection(*member.redis.rsplit(":", 1)))
        self.clients.append(client)
        await client.replies_to(requests(f"HELLO 3\n{lines}".strip()))
        return client

    async def messages(self, client, *lines):
        """What `client` is sent when these commands are executed at the leader."""
        for line in lines:
            await self.cluster.execute(line.encode().split())
        await caught_up(self.cluster)
        return await client.replies_to(b"")


@asynccontextmanager
async def scene(**arguments):
    async with make("memory", 3, redis_port=0, **arguments) as cluster:
        await caught_up(cluster)
        one = Scene(cluster)
        try:
            yield one
        finally:
            for client in one.clients:
                await client.close()


def event(name, key):
    return push([bulk(word) for word in (b"pmessage", b"__keyevent*", b"__keyevent@0__:" + name, key)])


# --- Tracking ---

READS = [
    request("EVAL", READ_K, "1", "other"),
    request("EVAL_RO", READ_K, "0"),
    request("EVAL", "redis.call('SET', 'other', 1) redis.call('GET', 'k') redis.call('GET', 'k')", "0"),
    request("EVAL", "redis.call('GET', 'k') redis.call('DEL', 'none') redis.call('MGET', 'k', 'k')", "0"),
    request("MULTI") + request("EVAL_RO", READ_K, "0") + request("EXEC"),
    request("FCALL", "read", "0"),
    request("FCALL_RO", "read", "1", "other"),
    requests("MULTI\nGET k\nEXEC"),
    requests("SINTERCARD 1 k LIMIT 1"),
    requests("XREAD BLOCK 1 STREAMS k 0"),
    requests("SESSION OPEN") + requests("SESSION RUN 1 GET k"),
]


@pytest.mark.lua
async def test_each_way_of_reading_tracks_exactly_the_keys_that_were_read():
    async with scene() as one:
        await one.cluster.execute([b"FUNCTION", b"LOAD", LIBRARY.encode()])
        await caught_up(one.cluster)
        for read in READS:
            client = await one.client("CLIENT TRACKING ON" + "\nSESSION OPEN" * (b"SESSION" in read))
            await client.replies_to(read)
            assert await one.messages(client, "MSET other 2 LIMIT 2 k 1", "DEL k") == invalid("k"), read


@pytest.mark.lua
async def test_scripts_follow_the_choice_of_optin_and_optout():
    async with scene() as one:
        for mode, choice, is_tracked in [
            ("OPTIN", "", False),
            ("OPTIN", "CLIENT CACHING YES", True),
            ("OPTIN", "CLIENT CACHING YES\nMULTI", True),
            ("OPTIN", "MULTI\nCLIENT CACHING YES", True),
            ("OPTIN", "CLIENT CACHING YES\nGET none\nMULTI", False),
            ("OPTOUT", "", True),
            ("OPTOUT", "CLIENT CACHING NO", False),
            ("OPTOUT", "CLIENT CACHING NO\nMULTI", False),
        ]:
            client = await one.client(f"CLIENT TRACKING ON {mode}")
            reads = request("EVAL", READ_K, "0") + requests("GET k\nEXEC") * ("MULTI" in choice)
            await client.replies_to((requests(choice) if choice else b"") + reads)
            assert await one.messages(client, "SET k 1") == invalid("k") * is_tracked, (mode, choice)


@pytest.mark.lua
@pytest.mark.parametrize("mode", ["", "BCAST"])
async def test_noloop_hides_only_the_own_changes_of_a_client(mode):
    async with scene() as one:
        client, other = await one.client(f"CLIENT TRACKING ON NOLOOP {mode}\nGET k"), await one.client()
        writes = requests("SET k 1\nINCR k\nMULTI\nINCR k\nEXEC") + request("EVAL", "redis.call('DEL', 'k')", "0")
        assert await client.replies_to(writes) == b"+OK\r\n:2\r\n+OK\r\n+QUEUED\r\n*1\r\n:3\r\n_\r\n"
        assert await one.messages(client) == b""
        await other.replies_to(requests("SET k 1"))
        assert await one.messages(client) == invalid("k")


@pytest.mark.usefixtures("slow_removal")
async def test_noloop_reports_the_expiry_of_an_overdue_key_that_an_own_write_removes():
    """The client may still have the old value: its DEL has reported no change."""
    async with scene() as one:
        client = await one.client("CLIENT TRACKING ON NOLOOP BCAST PREFIX own")
        commands = [("MULTI",), *BALLAST, ("SET", "own", 1, "PX", 2), ("EXEC",)]
        await client.replies_to(b"".join(request(*map(str, command)) for command in commands))

        async def has_expired():
            return await one.cluster.execute([b"EXISTS", b"own"]) == b":0\r\n"

        await until(has_expired)
        assert await client.replies_to(requests("DEL own")) + await one.messages(client) == b":0\r\n" + invalid("own")


OWN_WRITES = [
    ("DEL k", b":1\r\n" + invalid("k")),
    ("BLPOP k 0", b"*2\r\n$1\r\nk\r\n$1\r\na\r\n" + invalid("k")),
    ("SESSION RUN 1 LPOP k", bulk(b"a") + invalid("k")),
    ("EXEC", b"*1\r\n:1\r\n" + invalid("k")),
    ("FLUSHDB", b"+OK\r\n" + ALL_KEYS),
]


@pytest.mark.parametrize("is_at_leader", [False, True])
async def test_invalidation_of_an_own_write_arrives_together_with_its_reply(is_at_leader):
    async with scene(calm=True) as one:
        server_id = leader_of(one.cluster)[0] if is_at_leader else None
        for write, expected in OWN_WRITES:
            client = await one.client("RPUSH k a\nSESSION OPEN\nCLIENT TRACKING ON", server_id)
            await client.replies_to(requests("LLEN k"))
            if write == "EXEC":
                await client.ask(requests("MULTI\nDEL k"), b"+OK\r\n+QUEUED\r\n")
            client.send(requests(write))
            assert await client.reader.read(1000) == expected


async def test_invalidation_of_an_answered_write_of_another_client_precedes_the_next_reply():
    async with scene(calm=True) as one:
        client, other = await one.client("CLIENT TRACKING ON\nGET k"), await one.client()
        await other.replies_to(requests("SET k 1"))
        assert await client.replies_to(b"") == invalid("k")


async def test_write_that_was_answered_before_tracking_began_invalidates_nothing():
    async with scene(calm=True) as one:
        client = await one.client("SET k 1")
        await client.ask(requests("CLIENT TRACKING ON BCAST"), b"+OK\r\n")
        assert await one.messages(client) == b""


async def test_noloop_does_not_hide_what_a_waiting_client_takes():
    async with scene() as one:
        client, waiter = await one.client("CLIENT TRACKING ON NOLOOP\nLLEN q"), await one.client()
        waiter.send(requests("BLPOP q 0"))
        while b"blocked_clients:1" not in await client.replies_to(requests("INFO clients")):
            await caught_up(one.cluster)
        await caught_up(one.cluster)
        assert await client.replies_to(requests("RPUSH q job")) + await one.messages(client) == b":1\r\n" + invalid("q")


@pytest.mark.parametrize("waits", [False, True])
async def test_noloop_hides_the_own_changes_of_a_blocking_command(waits):
    async with scene() as one:
        client = await one.client("CLIENT TRACKING ON NOLOOP\nLLEN active")
        if not waits:
            await one.cluster.execute([b"RPUSH", b"q", b"job"])
        client.send(requests("BLMOVE q active LEFT LEFT 0"))
        if waits:
            other = await one.client()
            while b"blocked_clients:1" not in await other.replies_to(requests("INFO clients")):
                await caught_up(one.cluster)
            await one.cluster.execute([b"RPUSH", b"q", b"job"])
        await client.expect(bulk(b"job"))
        assert await one.messages(client) == b""
        assert await one.messages(client, "DEL active") == invalid("active")


async def test_noloop_hides_a_write_in_a_session_which_can_be_repeated_without_tracking():
    async with scene() as one:
        client = await one.client("CLIENT TRACKING ON NOLOOP\nGET k\nSESSION OPEN")
        writes = requests("SESSION RUN 1 INCR k\nMULTI\nINCR k\nSESSION RUN 2 EXEC")
        expected = b":1\r\n+OK\r\n+QUEUED\r\n*1\r\n:2\r\n"
        assert await client.replies_to(writes) + await one.messages(client) == expected
        assert await client.replies_to(requests("CLIENT TRACKING OFF") + writes) == b"+OK\r\n" + expected


@pytest.mark.lua
async def test_script_in_a_session_tracks_the_keys_that_it_reads():
    async with scene() as one:
        client = await one.client("CLIENT TRACKING ON\nSESSION OPEN")
        assert await client.replies_to(request("SESSION", "RUN", "1", "EVAL", READ_K, "0")) == b"_\r\n"
        assert await one.messages(client, "SET k 1") == invalid("k")


async def test_changes_of_consumer_groups_invalidate_a_stream():
    async with scene() as one:
        client = await one.client("XADD x 1 f v\nXGROUP CREATE x g 0")
        await caught_up(one.cluster)
        await client.replies_to(requests("CLIENT TRACKING ON\nXPENDING x g"))
        assert await one.messages(client, "XREADGROUP GROUP g c STREAMS x >") == invalid("x")


async def test_follower_that_catches_up_by_a_snapshot_invalidates_all_keys_and_takes_over_the_classes():
    async with scene(keep_entries=0) as one:
        client, leader = await one.client("CLIENT TRACKING ON\nGET k"), leader_of(one.cluster)[0]
        await one.cluster.cut(leader, one.follower)
        await one.client("CONFIG SET notify-keyspace-events Ex" + "\nSET k 1\nGET k" * 5, leader)
        await one.cluster.take_snapshot(leader)
        await one.cluster.heal()

        async def has_loaded_it():
            status = await one.cluster.status(one.follower)
            return status.snapshot_index > 0 and not status.catching_up

        await until(has_loaded_it)
        assert await one.messages(client) in (ALL_KEYS, 2 * ALL_KEYS)  # It may also have lost the leader.
        assert (await client.replies_to(GET_CLASSES)).endswith(bulk(b"xE"))


# --- Notifications ---


@pytest.mark.parametrize(
    ("text", "shown"), [("", ""), ("Egx", "gxE"), ("KEA", "AKE"), ("$lshzxetdgK", "AK"), ("AnmE", "AnEm"), ("k", None)]
)
def test_classes_are_shown_in_the_order_of_redis(text, shown):
    assert normal_classes(text) == shown


async def test_config_set_at_one_server_turns_notifications_on_and_off_at_all():
    async with scene() as one:
        subscribers = [await one.client("PSUBSCRIBE __keyevent*", name) for name in others(one.cluster)]
        client = await one.client()
        reply = await client.replies_to(requests("CONFIG SET notify-keyspace-events Egx") + GET_CLASSES)
        assert reply == b"+OK\r\n%1\r\n" + bulk(b"notify-keyspace-events") + bulk(b"gxE")
        await one.cluster.set("session", 1, px=1)
        for subscriber in subscribers:
            await subscriber.expect(event(b"expire", b"session") + event(b"expired", b"session"))
        await client.replies_to(requests("MULTI\nCONFIG SET notify-keyspace-events K\nEXEC"))
        await client.replies_to(requests("SET k 1"))
        assert await one.messages(subscribers[0], "DEL k") == b""


async def test_restarted_server_keeps_the_classes_and_repeats_no_notifications():
    async with scene() as one:
        await one.client("CONFIG SET notify-keyspace-events EA\nSET old 1")
        await caught_up(one.cluster)
        await one.cluster.stop_node(one.follower)
        await one.cluster.partition(
            [[one.follower], [m.server_id for m in one.cluster.members if m.server_id != one.follower]]
        )
        await one.cluster.start_node(one.follower)
        subscriber = await one.client("PSUBSCRIBE __keyevent*")
        await one.cluster.heal()
        await caught_up(one.cluster)
        assert await one.messages(subscriber, "SET new 1") == event(b"set", b"new")


@pytest.mark.lua
@pytest.mark.parametrize(
    "read",
    [
        requests("GET none\nGET k"),
        requests("GETDEL none\nSET other 1"),
        requests("MGET k none"),
        requests("HGETALL none\nSTRLEN k"),
        requests("MULTI\nGET none\nGET k\nEXEC"),
        request("EVAL", "redis.call('GET', 'none') redis.call('GET', 'k')", "0"),
    ],
)
async def test_read_of_a_missing_key_is_published_at_other_servers(read):
    async with scene() as one:
        client = await one.client("CONFIG SET notify-keyspace-events Em\nSET k 1")
        subscriber = await one.client("PSUBSCRIBE __keyevent*", others(one.cluster)[1])
        await caught_up(one.cluster)
        await client.replies_to(read)
        await subscriber.expect(event(b"keymiss", b"none"))
        await client.replies_to(requests("GET last"))
        await subscriber.expect(event(b"keymiss", b"last"))


async def test_stream_node_max_entries_applies_to_the_whole_cluster():
    async with scene() as one:
        await one.client("CONFIG SET stream-node-max-entries 2\n" + "XADD s * a 1\n" * 5)
        client = await one.client(server_id=others(one.cluster)[1])
        assert await client.replies_to(requests("XTRIM s MAXLEN ~ 2")) == b":2\r\n"
