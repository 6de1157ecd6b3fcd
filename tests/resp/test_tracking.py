"""CLIENT TRACKING: messages about changed keys, for clients that cache what they read."""

import asyncio

import pytest

import tfraft.resp.tracking
from tests.resp.resp_lab import lab, on_both_loops, request, requests
from tests.support.recorder import eventually
from tests.support.redis_py import needs_new_redis_py
from tfraft import MemoryCluster
from tfraft.resp.pubsub import push
from tfraft.store import Store, replies
from tfraft.store.codec import encode
from tfraft.store.envelope import encode_plain
from tfraft.store.replies import bulks

ALL_KEYS = push([replies.bulk(b"invalidate"), replies.NIL])


def invalid(*keys):
    return push([replies.bulk(b"invalidate"), bulks([key.encode() for key in keys])])


async def tracking(one, options="", hello="HELLO 3\n"):
    """A client with tracking."""
    client = await one.client()
    reply = await client.replies_to(requests(f"{hello}CLIENT TRACKING ON {options}"))
    assert reply.endswith(b"+OK\r\n")
    return client


def run(main):
    """Run a test that uses the network."""
    asyncio.run(asyncio.wait_for(main(), 60))


def test_a_client_gets_one_message_when_a_key_that_it_has_read_changes():
    async def main():
        async with lab() as one:
            reader, writer = await tracking(one), await one.client()
            await reader.ask(requests("GET a\nHGETALL b\nMGET c d"), b"_\r\n%0\r\n*2\r\n_\r\n_\r\n")
            await writer.replies_to(requests("SET a 1\nSET other 1"))
            await reader.expect(invalid("a"))
            await writer.replies_to(requests("SET a 2\nHSET b f v\nMSET d 1 c 1"))
            await reader.expect(invalid("b"))
            await reader.ask(request("PING"), invalid("d") + invalid("c") + b"+PONG\r\n")

    run(main)


@pytest.mark.parametrize(
    "change",
    ["DEL h", "EXPIRE h 10", "PERSIST h", "HDEL h f", "HDEL h f g", "HINCRBY h f 1", "RENAME h x", "COPY x h REPLACE"],
)
def test_all_kinds_of_changes_are_reported(change):
    async def main():
        async with lab() as one:
            reader, writer = await tracking(one), await one.client()
            await writer.replies_to(requests("HSET h f 1 g 2\nSET x 1\nEXPIRE h 100"))
            await reader.ask(request("HLEN", "h"), b":2\r\n")
            await writer.replies_to(requests(change))
            await reader.expect(invalid("h"))

    run(main)


def test_an_invalidation_message_is_sent_after_the_reply_with_the_older_value():
    """The leader may answer a read with an older value than that on the node of the client."""

    async def main():
        async with lab() as one:
            reader = await tracking(one)
            one.gateway.holds = True
            reader.send(request("GET", "k"))
            await one.asked(1)
            one.gateway.sessions.apply(encode_plain(1000, encode([b"SET", b"k", b"1"])))
            one.gateway.store.feed.publish()
            one.gateway.release()
            await reader.expect(b"$1\r\n1\r\n" + invalid("k"))

    run(main)


def test_own_changes_are_reported_after_their_replies():
    async def main():
        async with lab() as one:
            reader = await tracking(one)
            await reader.ask(requests("GET k\nSET k 1"), b"_\r\n+OK\r\n" + invalid("k"))

    run(main)


def test_write_that_this_server_does_not_apply_in_time_invalidates_all_keys():
    async def main():
        async with lab() as one:
            reader = await tracking(one)
            one.gateway.after_applying = lambda index, on_end: asyncio.get_running_loop().call_soon(on_end, False)
            await reader.ask(requests("SET k 1"), b"+OK\r\n" + ALL_KEYS)

    run(main)


def test_keys_that_a_transaction_reads_are_tracked():
    async def main():
        async with lab() as one:
            reader, writer = await tracking(one), await one.client()
            await reader.replies_to(requests("MULTI\nGET a\nSET b 1\nEXEC"))
            await writer.replies_to(requests("SET b 2\nSET a 1"))
            await reader.expect(invalid("a"))

    run(main)


def test_with_optin_only_the_command_after_caching_yes_is_tracked():
    async def main():
        async with lab() as one:
            reader, writer = await tracking(one, "OPTIN"), await one.client()
            await reader.replies_to(
                requests("GET a\nCLIENT CACHING YES\nGET b\nGET c\nCLIENT CACHING YES\nPING\nGET d")
            )
            await writer.replies_to(requests("MSET a 1 b 1 c 1 d 1"))
            await reader.ask(request("PING"), invalid("b") + b"+PONG\r\n")

    run(main)


def test_with_optout_the_command_after_caching_no_is_not_tracked():
    async def main():
        async with lab() as one:
            reader, writer = await tracking(one, "OPTOUT"), await one.client()
            await reader.replies_to(requests("GET a\nCLIENT CACHING NO\nGET b\nCLIENT CACHING x\nGET c"))
            await writer.replies_to(requests("MSET a 1 b 1 c 1"))
            await reader.ask(request("PING"), invalid("a") + invalid("c") + b"+PONG\r\n")

    run(main)


def test_bcast_reports_all_changed_keys_with_a_prefix():
    async def main():
        async with lab() as one:
            some, every = await tracking(one, "BCAST PREFIX user: PREFIX u2"), await tracking(one, "BCAST")
            writer = await one.client()
            await some.replies_to(request("GET", "other"))
            await writer.replies_to(requests("MSET user:1 a other b user:2 c u d"))
            await some.expect(invalid("user:1", "user:2"))
            await every.expect(invalid("user:1", "other", "user:2", "u"))
            await some.ask(requests("CLIENT TRACKING OFF\nSET user:1 x"), b"+OK\r\n+OK\r\n")
            await every.expect(invalid("user:1"))
            await some.ask(request("PING"), b"+PONG\r\n")

    run(main)


def test_messages_are_redirected_to_a_subscriber_with_resp2():
    async def main():
        async with lab() as one:
            listener = await one.client()
            listener_id = (await listener.replies_to(requests("CLIENT ID\nSUBSCRIBE __redis__:invalidate")))[1:].split(
                b"\r\n"
            )[0]
            reader = await tracking(one, f"REDIRECT {listener_id.decode()}", hello="")
            await reader.ask(requests("GET k\nSET k 1"), b"$-1\r\n+OK\r\n")
            await listener.expect(b"*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n*1\r\n$1\r\nk\r\n")
            await reader.replies_to(request("FLUSHALL"))
            await listener.expect(b"*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n$-1\r\n")

    run(main)


def test_a_client_is_notified_that_its_redirection_is_broken():
    async def main():
        async with lab() as one:
            listener = await one.client()
            listener_id = (await listener.replies_to(request("CLIENT", "ID")))[1:-2].decode()
            reader = await tracking(one, f"REDIRECT {listener_id}")
            await listener.close()
            await reader.replies_to(requests(f"GET k\nCLIENT KILL ID {listener_id}"))
            broken = push([replies.bulk(b"tracking-redir-broken"), replies.integer(int(listener_id))])
            await reader.ask(request("SET", "k", "1"), b"+OK\r\n" + broken)
            assert b"broken_redirect" in await reader.replies_to(request("CLIENT", "TRACKINGINFO"))

    run(main)


def test_a_resp2_client_without_redirection_gets_no_messages():
    async def main():
        async with lab() as one:
            reader = await tracking(one, hello="")
            await reader.ask(requests("GET k\nSET k 1\nPING"), b"$-1\r\n+OK\r\n+PONG\r\n")

    run(main)


@pytest.mark.parametrize("command", ["FLUSHALL", "FLUSHDB", "SWAPDB 0 1"])
def test_all_keys_are_invalid_after_a_flush(command):
    async def main():
        async with lab() as one:
            reader, writer = await tracking(one), await one.client()
            await writer.replies_to(requests("SET k 1\nSET k2 1"))
            await reader.replies_to(request("GET", "k"))
            await writer.replies_to(requests(command))
            await reader.expect(ALL_KEYS)

    run(main)


def test_all_keys_are_invalid_after_a_snapshot_was_installed():
    async def main():
        async with lab() as one:
            reader, writer = await tracking(one), await one.client()
            await reader.replies_to(request("GET", "k"))
            one.gateway.store.restore(list(Store().snapshot()))
            one.gateway.store.feed.publish()
            await reader.expect(ALL_KEYS)
            await reader.replies_to(request("GET", "k"))
            await writer.replies_to(request("SET", "k", "1"))
            await reader.expect(invalid("k"))

    run(main)


def test_all_keys_are_invalid_when_the_server_loses_the_leader():
    async def main():
        async with lab() as one:
            reader = await tracking(one)
            await reader.replies_to(request("GET", "k"))
            one.gateway.lose_leader()
            one.server.state.tracked.check(has_leader=False)
            one.server.state.tracked.check(has_leader=False)
            await reader.ask(request("PING"), ALL_KEYS + b"+PONG\r\n")

    run(main)


def test_all_keys_are_invalidated_again_and_again_while_the_server_is_behind():
    async def main():
        async with lab() as one:
            reader = await tracking(one)
            for _ in range(2):
                await reader.replies_to(request("GET", "k"))
                one.server.state.tracked.check(has_leader=True, is_behind=True)
                await reader.ask(request("PING"), ALL_KEYS + b"+PONG\r\n")

    run(main)


def test_all_keys_are_invalidated_when_the_tracking_table_is_full(monkeypatch):
    monkeypatch.setattr(tfraft.resp.tracking, "MAX_TRACKED_BYTES", 1100)

    async def main():
        async with lab() as one:
            reader = await tracking(one)
            await reader.ask(requests("GET a\nGET a\nGET b"), b"_\r\n_\r\n" + b"_\r\n")
            await reader.ask(request("GET", "c"), ALL_KEYS + b"_\r\n")

    run(main)


def test_client_list_shows_tracking():
    async def main():
        async with lab() as one:
            reader = await tracking(one, "BCAST")
            info = await reader.replies_to(request("CLIENT", "INFO"))
            assert b" flags=tB " in info
            assert b" redir=0 " in info

    run(main)


@needs_new_redis_py
def test_the_cache_of_redis_py_sees_its_own_writes_at_each_node():
    redis = pytest.importorskip("redis")
    from redis.cache import CacheConfig

    def use(port):
        with redis.Redis(port=port, protocol=3, cache_config=CacheConfig()) as client:
            for number in range(10):
                client.get("k")
                client.set("k", number)
                assert client.get("k") == b"%d" % number

    async def main():
        async with MemoryCluster(3, redis_port=0) as cluster:
            for member in cluster.members:
                await asyncio.to_thread(use, int(member.redis.rpartition(":")[2]))

    run(main)


@needs_new_redis_py
def test_the_cache_of_redis_py_sees_changes_made_through_another_node():
    redis = pytest.importorskip("redis")
    from redis.cache import CacheConfig

    def use(reading, writing):
        with (
            redis.Redis(port=reading, protocol=3, cache_config=CacheConfig()) as reader,
            redis.Redis(port=writing) as writer,
        ):
            writer.set("k", "old")
            assert reader.get("k") == b"old"
            assert reader.get_cache().size == 1
            writer.set("k", "new")
            while reader.get("k") == b"old":
                pass
            assert reader.get("k") == b"new"

    async def main():
        async with MemoryCluster(3, redis_port=0) as cluster:
            ports = [int(member.redis.rpartition(":")[2]) for member in cluster.members]
            await asyncio.to_thread(use, *ports[:2])

    run(main)


@on_both_loops
async def test_the_keys_that_were_read_first_are_invalidated_beyond_the_limit():
    async with lab() as one:
        client, operator = await tracking(one), await one.client()
        await client.replies_to(requests("GET a\nGET b"))
        await operator.ask(requests("CONFIG SET tracking-table-max-keys 1"), b"+OK\r\n")
        await client.expect(invalid("a"))
        assert b"tracking_total_keys:1\r\n" in await operator.replies_to(requests("INFO stats"))


@on_both_loops
async def test_trackinginfo_shows_the_choice_for_the_next_command():
    async with lab() as one:
        client = await tracking(one, "OPTIN")
        assert b"caching-yes" in await client.replies_to(requests("CLIENT CACHING yes\nCLIENT TRACKINGINFO"))


@on_both_loops
async def test_invalidations_and_messages_reach_a_client_while_it_waits_for_an_item():
    async with lab() as one:
        reader, writer = await tracking(one), await one.client()
        await reader.replies_to(requests("GET k\nSUBSCRIBE news"))
        reader.send(requests("BLPOP jobs 0"))
        await eventually(lambda: any(c.blocking and c.blocking.is_blocked for c in one.server.state.clients.values()))
        await writer.ask(requests("SET k 1"), b"+OK\r\n")
        await reader.ask(b"", invalid("k"))
        await writer.ask(requests("PUBLISH news x"), b":1\r\n")
        await reader.ask(b"", push([replies.bulk(word) for word in (b"message", b"news", b"x")]))
        await writer.ask(requests("RPUSH jobs a"), b":1\r\n")
        await reader.ask(b"", bulks([b"jobs", b"a"]))


async def until_blocked(one):
    await eventually(lambda: any(c.blocking and c.blocking.is_blocked for c in one.server.state.clients.values()))


@pytest.mark.parametrize("command", ["BLMOVE jobs active LEFT RIGHT 0", "BRPOPLPUSH jobs active 0"])
def test_waiting_command_gets_its_reply_before_the_invalidation_that_it_causes(command):
    async def main():
        async with lab() as one:
            reader, writer = await tracking(one), await one.client()
            await reader.ask(requests("LLEN active"), b":0\r\n")
            reader.send(requests(command))
            await until_blocked(one)
            await writer.ask(requests("RPUSH jobs a"), b":1\r\n")
            await reader.expect(replies.bulk(b"a") + invalid("active"))

    run(main)


def test_invalidation_that_arrives_before_a_wait_begins_is_sent_during_the_wait():
    async def main():
        async with lab() as one:
            reader, writer = await tracking(one), await one.client()
            await reader.ask(requests("GET k"), b"_\r\n")
            one.gateway.holds = True
            writer.send(requests("SET k 1"))
            await eventually(lambda: len(one.gateway.held) == 1)
            reader.send(requests("BLPOP jobs 0"))
            await eventually(lambda: len(one.gateway.held) == 2)
            one.gateway.holds = False
            one.gateway.release()
            await reader.expect(invalid("k"))

    run(main)
