"""Publish and subscribe on one server. `tests/whole/differential` compares the replies with Redis."""

import asyncio

import pytest

from tests.resp.resp_lab import Client, Lab, lab, on_both_loops, request, requests
from tests.support.recorder import eventually
from tfraft.core.requests import AnswerStatus, PubSub
from tfraft.resp.gateway.pubsub_peers import add_counts, answer_queries, decode_replies, merge_names
from tfraft.resp.limits import MAX_DELIVERIES, MAX_PATTERNS, MAX_SUBSCRIBED_BYTES, RespLimits
from tfraft.resp.pubsub import Subscribers, SubscriptionKind
from tfraft.resp.reply_queue import ReplyQueue
from tfraft.resp.statistics import Statistics
from tfraft.store import codec
from tfraft.store.types.values import MAX_KEY_BYTES


def push(*words: str, marker: str = "*") -> bytes:
    return marker.encode() + request(*words)[1:]


async def listening(one: Lab, line: str) -> Client:
    """A client that has completed the subscription in `line`."""
    client = await one.client()
    client.send(requests(line) + request("PING"))
    async with asyncio.timeout(20):
        await client.reader.readuntil(b"$4\r\npong\r\n$0\r\n\r\n")
    return client


@on_both_loops
async def test_a_message_is_delivered_once_per_channel_and_pattern() -> None:
    async with lab() as one:
        old, new, sender = await listening(one, "SUBSCRIBE a\nPSUBSCRIBE ? a*"), await one.client(), await one.client()
        await new.replies_to(requests("HELLO 3\nSUBSCRIBE a\nSSUBSCRIBE a"))
        await sender.ask(requests("PUBLISH a x\nPUBLISH b y\nSPUBLISH a z"), b":4\r\n:1\r\n:1\r\n")
        await old.expect(push("message", "a", "x") + push("pmessage", "?", "a", "x") + push("pmessage", "a*", "a", "x"))
        await old.expect(push("pmessage", "?", "b", "y"))
        await new.expect(push("message", "a", "x", marker=">") + push("smessage", "a", "z", marker=">"))
        assert await new.replies_to(requests("ECHO a")) == b"$1\r\na\r\n", "in RESP3 a subscriber can use all commands"


@on_both_loops
async def test_a_subscriber_can_read_a_write_announced_by_publish() -> None:
    """PUBLISH waits for the replies to earlier writes on its connection."""
    async with lab() as one:
        listener, sender = await listening(one, "SUBSCRIBE a"), await one.client()
        one.gateway.holds = True
        sender.send(requests("SET k 1\nPUBLISH a written"))
        await one.asked(1)
        assert one.server.subscribers.count(SubscriptionKind.CHANNEL, b"a") == 1
        await listener.ask(request("PING", "nothing yet"), push("pong", "nothing yet"))
        one.gateway.release()
        await listener.expect(push("message", "a", "written"))


@on_both_loops
async def test_a_transaction_publishes_when_it_is_executed_and_not_when_a_watched_key_has_changed() -> None:
    async with lab() as one:
        listener, sender = await listening(one, "SUBSCRIBE a"), await one.client()
        lost = requests("WATCH k\nSET k 1\nMULTI\nSET k 2\nPUBLISH a lost\nEXEC")
        assert (await sender.replies_to(lost)).endswith(b"*-1\r\n")
        done = requests("MULTI\nSET k 2\nPUBLISH a done\nEXEC")
        assert (await sender.replies_to(done)).endswith(b"*2\r\n+OK\r\n:1\r\n")
        await listener.expect(push("message", "a", "done"))


@on_both_loops
async def test_pubsub_commands_count_the_subscribers_of_all_servers() -> None:
    async with lab() as one:
        listener, asker = await listening(one, "SUBSCRIBE a\nPSUBSCRIBE p*"), await one.client()
        (state,) = [state for state in one.server.state.clients.values() if state.subscriptions.are_any]
        there = Subscribers()
        for kind, name in (
            (SubscriptionKind.CHANNEL, b"a"),
            (SubscriptionKind.CHANNEL, b"b"),
            (SubscriptionKind.PATTERN, b"p*"),
            (SubscriptionKind.PATTERN, b"q*"),
        ):
            there.add(kind, name, state)
        one.gateway.others = [there, Subscribers()]
        assert await asker.replies_to(requests("PUBSUB CHANNELS")) == push("a", "b")
        assert await asker.replies_to(requests("PUBSUB CHANNELS b*")) == push("b")
        assert (
            await asker.replies_to(requests("PUBSUB NUMSUB a b c"))
            == b"*6\r\n$1\r\na\r\n:2\r\n$1\r\nb\r\n:1\r\n$1\r\nc\r\n:0\r\n"
        )
        assert await asker.replies_to(requests("PUBSUB NUMPAT")) == b":2\r\n"
        assert await asker.replies_to(requests("PUBLISH a x")) == b":2\r\n"
        assert (await asker.replies_to(request("PUBSUB", "CHANNELS", "x" * (MAX_KEY_BYTES + 1)))).startswith(
            b"-ERR a pattern"
        )
        await listener.expect(push("message", "a", "x") * 2)


@on_both_loops
async def test_a_subscriber_that_does_not_read_is_disconnected_without_affecting_others() -> None:
    async with lab(RespLimits(max_pushed_bytes=4_000_000)) as one:
        deaf, keen, sender = (
            await listening(one, "PSUBSCRIBE *"),
            await listening(one, "SUBSCRIBE a"),
            await one.client(),
        )
        deaf.writer.transport.pause_reading()  # type: ignore[attr-defined]
        text = "x" * 1_000_000
        count = 0
        while one.server.state.statistics.output_limit_disconnections == 0:
            assert count < 100, "this is more than the socket buffers hold"
            await sender.replies_to(request("PUBLISH", "a", text))
            await keen.expect(push("message", "a", text))
            count += 1
        await eventually(lambda: one.server.subscribers.count(SubscriptionKind.PATTERN, b"*") == 0)
        await sender.ask(requests("PUBLISH a y"), b":1\r\n")


@on_both_loops
async def test_many_messages_in_one_turn_cannot_fill_the_memory() -> None:
    async with lab(RespLimits(max_pushed_bytes=1_000_000)) as one:
        await listening(one, "SUBSCRIBE a\nPSUBSCRIBE * ?")
        subscribers = one.server.subscribers
        assert [subscribers.publish(SubscriptionKind.CHANNEL, b"a", b"x" * 600_000) for _ in range(3)] == [2, 0, 0]


@on_both_loops
async def test_unsubscribed_and_reset_clients_get_no_messages() -> None:
    async with lab() as one:
        gone, reset = await listening(one, "SUBSCRIBE a"), await listening(one, "PSUBSCRIBE a")
        await reset.ask(requests("RESET"), b"+RESET\r\n")
        await gone.close()
        await eventually(lambda: not any(one.server.subscribers.names(kind) for kind in SubscriptionKind))


@on_both_loops
async def test_the_number_of_subscriptions_is_limited() -> None:
    async with lab() as one:
        client = await one.client()
        patterns = [f"{number}*" for number in range(MAX_PATTERNS + 1)]
        assert (await client.replies_to(request("HELLO", "3") + request("PSUBSCRIBE", *patterns))).endswith(
            b"together\r\n"
        )
        assert b"-ERR a client listens" in await client.replies_to(request("SUBSCRIBE", "x" * (MAX_KEY_BYTES + 1)))
        (state,) = one.server.state.clients.values()
        state.subscriptions.unsubscribe_all()
        names = (
            b"%d" % number + bytes(MAX_KEY_BYTES - 10) for number in range(MAX_SUBSCRIBED_BYTES // MAX_KEY_BYTES + 1)
        )
        assert not all(state.subscriptions.subscribe(SubscriptionKind.CHANNEL, name) for name in names)
        state.subscriptions.unsubscribe_all()
        assert state.subscriptions.subscribe(SubscriptionKind.CHANNEL, b"a"), "ended subscriptions do not count"


@on_both_loops
async def test_client_list_shows_a_subscriber_which_does_not_time_out() -> None:
    async with lab(RespLimits(timeout_s=1)) as one:
        await listening(one, "SUBSCRIBE a b\nPSUBSCRIBE c")
        other = await one.client()
        shown = await other.replies_to(requests("CLIENT LIST TYPE pubsub"))
        assert b" flags=P db=0 sub=2 psub=1 ssub=0 " in shown
        assert shown.count(b"id=") == 1
        assert b"pubsub_channels:2\r\npubsub_patterns:1\r\n" in await other.replies_to(requests("INFO stats"))
        for connection in one.server.connections:
            connection.check(asyncio.get_running_loop().time() + 60)
        await eventually(lambda: len(one.server.state.clients) == 1)
        assert one.server.subscribers.count(SubscriptionKind.CHANNEL, b"a") == 1


@on_both_loops
async def test_messages_are_delivered_with_client_reply_off() -> None:
    async with lab() as one:
        client = await one.client()
        client.send(requests("CLIENT REPLY OFF\nSUBSCRIBE a"))
        await client.expect(b"*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n")
        assert one.server.subscribers.publish(SubscriptionKind.CHANNEL, b"a", b"x") == 1
        await client.expect(push("message", "a", "x"))


@pytest.mark.parametrize("query", [b"", codec.encode([b"PUBLISH", b"?", b"a", b"b"])])
def test_invalid_messages_of_other_servers_are_refused(query: bytes) -> None:
    refused = answer_queries(Subscribers(), PubSub((query,)))
    assert refused.status is AnswerStatus.REFUSED
    assert decode_replies(refused, 1) == [[]]


def test_unknown_messages_of_newer_servers_are_ignored() -> None:
    unknown = answer_queries(Subscribers(), PubSub((codec.encode([b"NEW"]),)))
    assert decode_replies(unknown, 1) == [[]]
    assert decode_replies(unknown, 2) == [[], []], "replies to other queries are ignored"
    assert add_counts([[], [1, 2], [3, 4]]) == [4, 6]
    assert merge_names([[b"b", b"a"], [], [b"a"]]) == [b"a", b"b"]


@on_both_loops
async def test_the_reply_to_a_transaction_precedes_what_it_publishes_to_its_own_client():
    async with lab() as one:
        client = await one.client()
        await client.replies_to(requests("HELLO 3\nSUBSCRIBE a"))
        assert b"+QUEUED\r\n*1\r\n:1\r\n>3" in await client.replies_to(requests("MULTI\nPUBLISH a b\nEXEC"))


@pytest.mark.parametrize(
    ("line", "start"),
    [
        ("SCRIPT FLUSH", b"-ERR Can't execute 'script|flush'"),
        ("EXEC", b"-EXECABORT Transaction discarded because of: Can't execute 'exec'"),
    ],
)
@on_both_loops
async def test_subscriber_is_refused_other_commands_in_the_words_of_redis(line, start):
    async with lab() as one:
        client = await listening(one, "SUBSCRIBE c")
        await client.ask(requests(line), start)


class IdleSubscriber:
    """A subscriber without a connection, whose messages stay in its queue."""

    in_resp2 = True

    def __init__(self):
        self.replies = ReplyQueue(Statistics(), on_change=lambda: None, write=None)

    @property
    def count(self):
        return self.replies.unsent_bytes // len(push("message", "a", "x"))


@pytest.mark.parametrize(("publishers", "factor"), [(1, 1.1), (4, 2.3)])
@on_both_loops
async def test_pipelines_pause_after_many_deliveries(publishers, factor):
    async with lab() as one:
        for _ in range(publishers):
            await (await one.client()).replies_to(b"")
        subscribers = [IdleSubscriber() for _ in range(500)]
        for subscriber in subscribers:
            one.server.subscribers.add(SubscriptionKind.CHANNEL, b"a", subscriber)
        for connection in one.server.connections:
            connection.data_received(request("PUBLISH", "a", "x") * 300)
        assert sum(subscriber.count for subscriber in subscribers) < factor * MAX_DELIVERIES
        for subscriber in subscribers[1:]:
            one.server.subscribers.remove(SubscriptionKind.CHANNEL, b"a", subscriber)
        await eventually(lambda: subscribers[0].count == 300 * publishers and not one.server.subscribers.publishers)


def test_short_messages_share_a_slot():
    queue = IdleSubscriber().replies
    for message in (b"one", b"two"):
        queue.push(message)
    assert [slot.reply for slot in queue.slots] == [b"onetwo"]
