"""Publish and subscribe: messages go directly to the subscribers at all reachable servers, not through the log.

As in Redis, a message is delivered at most once. PUBLISH waits until all earlier writes of its connection are done, so
that a subscriber that is notified of a change can read the change. The subscription commands wait, too, because an
earlier transaction may still change the subscriptions when its answer arrives.
"""

from collections.abc import Callable
from typing import Final

from tfraft.adapters.security.rank import Rank
from tfraft.resp.commands.declaration import ConnectionDeclarations, DelayedReply, Order
from tfraft.resp.gateway.pubsub_peers import PeerReply, add_counts, answer_query, deliveries_for, merge_names
from tfraft.resp.limits import MAX_DELIVERIES, MAX_PATTERNS, MAX_SUBSCRIBED_BYTES
from tfraft.resp.protocol.resp2 import to_resp2
from tfraft.resp.pubsub import ALL_COMMANDS, SubscriptionKind, push
from tfraft.resp.reply_queue import OPEN_BYTES
from tfraft.resp.state import ClientState
from tfraft.store import codec, replies
from tfraft.store.command import ALL_KEYS, ONE_KEY
from tfraft.store.glob import read_glob

command = ConnectionDeclarations("pubsub")
command.container("PUBSUB", "A container for commands about subscriptions on all servers.")

_DELIVERY_BYTES: Final = OPEN_BYTES // MAX_DELIVERIES
"""A message weighs its own size, plus this much for each receiver at this node."""

_SUBSCRIPTION_FLAGS: Final = "pubsub noscript loading stale while_subscribed pushes"
_COUNTING: Final = "pubsub loading stale asks_peers"
_SUBSCRIPTION_LIMIT_ERROR: Final = b"ERR a client listens to at most %d patterns, and to names of %d bytes together" % (
    MAX_PATTERNS,
    MAX_SUBSCRIBED_BYTES,
)


@command("SUBSCRIBE channel [channel …]", arity=-2, flags=_SUBSCRIPTION_FLAGS, rank=Rank.READ, order=Order.LAST)
def subscribe(client: ClientState, args: list[bytes]) -> bytes:
    """Receive the messages published there."""
    return _subscribe(client, args, SubscriptionKind.CHANNEL)


@command("UNSUBSCRIBE [channel …]", arity=-1, flags=_SUBSCRIPTION_FLAGS, rank=Rank.READ, order=Order.LAST)
def unsubscribe(client: ClientState, args: list[bytes]) -> bytes:
    """Stop receiving messages from these, or from all if none is given."""
    return _unsubscribe(client, args, SubscriptionKind.CHANNEL)


@command.like(subscribe, "PSUBSCRIBE pattern [pattern …]")
def psubscribe(client: ClientState, args: list[bytes]) -> bytes:
    """Receive the messages published there."""
    return _subscribe(client, args, SubscriptionKind.PATTERN)


@command.like(unsubscribe, "PUNSUBSCRIBE [pattern …]")
def punsubscribe(client: ClientState, args: list[bytes]) -> bytes:
    """Stop receiving messages from these, or from all if none is given."""
    return _unsubscribe(client, args, SubscriptionKind.PATTERN)


@command.like(subscribe, "SSUBSCRIBE shardchannel [shardchannel …]", keys=ALL_KEYS)
def ssubscribe(client: ClientState, args: list[bytes]) -> bytes:
    """Receive the messages published there."""
    return _subscribe(client, args, SubscriptionKind.SHARD_CHANNEL)


@command.like(unsubscribe, "SUNSUBSCRIBE [shardchannel …]", keys=ALL_KEYS)
def sunsubscribe(client: ClientState, args: list[bytes]) -> bytes:
    """Stop receiving messages from these, or from all if none is given."""
    return _unsubscribe(client, args, SubscriptionKind.SHARD_CHANNEL)


def may_publish(client: ClientState, args: list[bytes]) -> bool:
    """Whether the messages that the client has in flight weigh less than its share of `OPEN_BYTES`.

    Without this limit, pipelines would overflow the queues for the other nodes, and their deliveries would keep this
    node from its other work."""
    publishers = client.server.subscribers.publishers
    return publishers.get(client, 0) * len(publishers) < OPEN_BYTES


@command(
    "PUBLISH channel message",
    arity=3,
    flags="pubsub loading stale fast",
    rank=Rank.WRITE,
    order=Order.LAST,
    is_due=may_publish,
)
def publish(client: ClientState, args: list[bytes]) -> DelayedReply:
    """Publish a message to a channel, on all servers. Returns the number of receivers."""
    return _publish(client, args, SubscriptionKind.CHANNEL)


@command.like(publish, "SPUBLISH channel message", keys=ONE_KEY)
def spublish(client: ClientState, args: list[bytes]) -> DelayedReply:
    """Publish a message to a channel, on all servers. Returns the number of receivers."""
    return _publish(client, args, SubscriptionKind.SHARD_CHANNEL)


@command("PUBSUB CHANNELS [pattern]", arity=-2, max_args=2, flags=_COUNTING, rank=Rank.READ)
def channels(client: ClientState, args: list[bytes]) -> DelayedReply:
    """Return the channels with subscribers."""
    return _channels(client, args, SubscriptionKind.CHANNEL)


@command("PUBSUB NUMSUB [channel …]", arity=-2, flags=_COUNTING, rank=Rank.READ)
def numsub(client: ClientState, args: list[bytes]) -> DelayedReply:
    """Return the number of subscribers of each channel."""
    return _numsub(client, args, SubscriptionKind.CHANNEL)


@command("PUBSUB NUMPAT", arity=2, flags=_COUNTING, rank=Rank.READ)
def numpat(client: ClientState, args: list[bytes]) -> DelayedReply:
    """Return the number of patterns with subscribers."""
    return _ask_all_servers(
        client,
        [b"NAMES", SubscriptionKind.PATTERN.value],
        lambda peer_replies: replies.integer(len(merge_names(peer_replies))),
    )


@command.like(channels, "PUBSUB SHARDCHANNELS [pattern]")
def shardchannels(client: ClientState, args: list[bytes]) -> DelayedReply:
    """Return the channels with subscribers."""
    return _channels(client, args, SubscriptionKind.SHARD_CHANNEL)


@command.like(numsub, "PUBSUB SHARDNUMSUB [channel …]")
def shardnumsub(client: ClientState, args: list[bytes]) -> DelayedReply:
    """Return the number of subscribers of each channel."""
    return _numsub(client, args, SubscriptionKind.SHARD_CHANNEL)


@command("MONITOR", arity=1, flags="admin noscript loading stale no_multi unmonitored", rank=Rank.ADMIN, group="server")
def monitor(client: ClientState, args: list[bytes]) -> bytes:
    """Print every command that clients of this server execute.

    It ends when the connection is closed or sends RESET."""
    client.subscriptions.subscribe(SubscriptionKind.MONITOR, ALL_COMMANDS)
    return replies.OK


def _subscribe(client: ClientState, args: list[bytes], kind: SubscriptionKind) -> bytes:
    """Subscribe the connection to channels or patterns."""
    confirmations = []
    for name in args[1:]:
        if not client.subscriptions.subscribe(kind, name):
            confirmations.append(replies.error(_SUBSCRIPTION_LIMIT_ERROR))
            break
        confirmations.append(_confirmation(client, kind, b"subscribe", name))
    return b"".join(confirmations)


def _unsubscribe(client: ClientState, args: list[bytes], kind: SubscriptionKind) -> bytes:
    """End the given subscriptions, or all of this kind."""
    confirmations = []
    for name in args[1:] or client.subscriptions.names(kind):
        client.subscriptions.unsubscribe(kind, name)
        confirmations.append(_confirmation(client, kind, b"unsubscribe", name))
    return b"".join(confirmations) or _confirmation(client, kind, b"unsubscribe", None)


def _confirmation(client: ClientState, kind: SubscriptionKind, word: bytes, name: bytes | None) -> bytes:
    """The message that confirms a change, with the new number of subscriptions."""
    is_sharded = kind is SubscriptionKind.SHARD_CHANNEL
    counted = (kind,) if is_sharded else (SubscriptionKind.CHANNEL, SubscriptionKind.PATTERN)
    count = sum(map(client.subscriptions.count, counted))
    shown = replies.NIL if name is None else replies.bulk(name)
    message = push([replies.bulk(kind.value + word), shown, replies.integer(count)])
    return to_resp2(message) if client.in_resp2 else message


def _publish(client: ClientState, args: list[bytes], kind: SubscriptionKind) -> DelayedReply:
    """Send a message to all subscribers, and return the number of deliveries."""
    words = [b"PUBLISH", kind.value, *args[1:]]
    return _ask_all_servers(client, words, lambda peer_replies: replies.integer(add_counts(peer_replies)[0]))


def _channels(client: ClientState, args: list[bytes], kind: SubscriptionKind) -> DelayedReply:
    """Return the channels with subscribers, optionally only those that match a pattern."""
    glob = read_glob(args[2] if len(args) > 2 else b"*")

    def combine(peer_replies: list[PeerReply]) -> bytes:
        return replies.array([replies.bulk(name) for name in merge_names(peer_replies) if glob.matches(name)])

    return _ask_all_servers(client, [b"NAMES", kind.value], combine)


def _numsub(client: ClientState, args: list[bytes], kind: SubscriptionKind) -> DelayedReply:
    """Return the number of subscribers of each given channel."""

    def combine(peer_replies: list[PeerReply]) -> bytes:
        members = []
        for name, count in zip(args[2:], add_counts(peer_replies), strict=True):
            members += [replies.bulk(name), replies.integer(count)]
        return replies.array(members)

    return _ask_all_servers(client, [b"COUNTS", kind.value, *args[2:]], combine)


def _ask_all_servers(
    client: ClientState, query: list[bytes], combine: Callable[[list[PeerReply]], bytes]
) -> DelayedReply:
    """Send `query` to all servers, and `combine` their answers into the reply.

    In a transaction, the query is sent too, but the reply uses only the answer of this server. For PUBLISH, that is
    what a Redis Cluster always counts."""
    server = client.server
    publishers = server.subscribers.publishers

    def release(weight: int) -> None:
        publishers[client] -= weight
        if not publishers[client]:
            del publishers[client]
        if client.unprocessed:
            client.replies.on_change()

    def send(local_reply: PeerReply, on_replies: Callable[[list[PeerReply]], None]) -> None:
        def on_arrival(peer_replies: list[PeerReply]) -> None:
            server.loop.call_soon(release, weight)  # A server without peers must also pause for its other work.
            on_replies(peer_replies)

        encoded = codec.encode(query)
        weight = len(encoded) + _DELIVERY_BYTES * deliveries_for(encoded, local_reply)
        publishers[client] += weight
        server.gateway.query_peers(encoded, on_arrival)

    def ask(fill: Callable[[bytes], None]) -> None:
        local_reply = answer_query(server.subscribers, query)
        send(local_reply, lambda peer_replies: fill(combine([local_reply, *peer_replies])))

    def at_once() -> bytes:
        local_reply = answer_query(server.subscribers, query)
        send(local_reply, lambda peer_replies: None)
        return combine([local_reply])

    return DelayedReply(ask, at_once)
