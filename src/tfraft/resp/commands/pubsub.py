"""Publish and subscribe: messages go directly to the subscribers at all reachable servers, not through the log.

As in Redis, a message is delivered at most once. PUBLISH waits until all earlier writes of its connection are done, so
that a subscriber that is notified of a change can read it.
"""

from collections.abc import Callable
from functools import partial
from typing import Final

from tfraft.resp.commands.declaration import NOTHING, ConnectionCommand, DelayedReply, Order, RunCommand, container
from tfraft.resp.gateway.pubsub_peers import PeerReply, add_counts, answer_query, merge_names
from tfraft.resp.limits import MAX_PATTERNS, MAX_SUBSCRIBED_BYTES
from tfraft.resp.protocol.resp2 import to_resp2
from tfraft.resp.pubsub import ALL_COMMANDS, SubscriptionKind, push
from tfraft.resp.state import ClientState
from tfraft.store import codec, replies
from tfraft.store.failures import CommandFailed
from tfraft.store.glob import read_glob

_TOO_MUCH: Final = b"-ERR a client listens to at most %d patterns, and to names of %d bytes together\r\n" % (
    MAX_PATTERNS,
    MAX_SUBSCRIBED_BYTES,
)


def subscribe(client: ClientState, args: list[bytes], kind: SubscriptionKind) -> bytes:
    """SUBSCRIBE, PSUBSCRIBE, SSUBSCRIBE: subscribe the connection to channels or patterns."""
    for name in args[1:]:
        if not client.subscriptions.subscribe(kind, name):
            return _TOO_MUCH
        _confirm(client, kind, b"subscribe", name)
    return NOTHING


def unsubscribe(client: ClientState, args: list[bytes], kind: SubscriptionKind) -> bytes:
    """UNSUBSCRIBE, PUNSUBSCRIBE, SUNSUBSCRIBE: end the given subscriptions, or all of this kind."""
    names = args[1:] or client.subscriptions.names(kind)
    for name in names:
        client.subscriptions.unsubscribe(kind, name)
        _confirm(client, kind, b"unsubscribe", name)
    if not names:
        _confirm(client, kind, b"unsubscribe", None)
    return NOTHING


def _confirm(client: ClientState, kind: SubscriptionKind, word: bytes, name: bytes | None) -> None:
    """Confirm the change with the new number of subscriptions, even if the client has turned replies off."""
    is_sharded = kind is SubscriptionKind.SHARD_CHANNEL
    counted = (kind,) if is_sharded else (SubscriptionKind.CHANNEL, SubscriptionKind.PATTERN)
    count = sum(map(client.subscriptions.count, counted))
    shown = replies.NIL if name is None else replies.bulk(name)
    message = push([replies.bulk(kind.value + word), shown, replies.integer(count)])
    client.replies.push(to_resp2(message) if client.in_resp2 else message)


def publish(client: ClientState, args: list[bytes], kind: SubscriptionKind) -> DelayedReply:
    """PUBLISH and SPUBLISH: send a message to all subscribers, and return the number of deliveries."""
    return _everywhere(
        client, [b"PUBLISH", kind.value, *args[1:]], lambda peer_replies: replies.integer(add_counts(peer_replies)[0])
    )


def channels(client: ClientState, args: list[bytes], kind: SubscriptionKind) -> bytes | DelayedReply:
    """PUBSUB CHANNELS and SHARDCHANNELS: return the channels with subscribers, optionally only those that match a
    pattern."""
    try:
        glob = read_glob(args[2] if len(args) > 2 else b"*")
    except CommandFailed as failure:
        return failure.reply

    def shown(peer_replies: list[PeerReply]) -> bytes:
        return replies.array([replies.bulk(name) for name in merge_names(peer_replies) if glob.matches(name)])

    return _everywhere(client, [b"NAMES", kind.value], shown)


def numsub(client: ClientState, args: list[bytes], kind: SubscriptionKind) -> DelayedReply:
    """PUBSUB NUMSUB and SHARDNUMSUB: return the number of subscribers of each given channel."""

    def shown(peer_replies: list[PeerReply]) -> bytes:
        pairs = zip(args[2:], add_counts(peer_replies), strict=True)
        return replies.array([word for name, count in pairs for word in (replies.bulk(name), replies.integer(count))])

    return _everywhere(client, [b"COUNTS", kind.value, *args[2:]], shown)


def numpat(client: ClientState, args: list[bytes]) -> DelayedReply:
    """PUBSUB NUMPAT: return the number of patterns with subscribers."""
    return _everywhere(
        client,
        [b"NAMES", SubscriptionKind.PATTERN.value],
        lambda peer_replies: replies.integer(len(merge_names(peer_replies))),
    )


def _everywhere(client: ClientState, query: list[bytes], shown: Callable[[list[PeerReply]], bytes]) -> DelayedReply:
    """The reply created from the answers of all servers. In a transaction, it does not wait for the other servers."""
    server = client.server

    def ask(fill: Callable[[bytes], None]) -> None:
        here = answer_query(server.subscribers, query)
        server.gateway.query_peers(codec.encode(query), lambda peer_replies: fill(shown([here, *peer_replies])))

    def at_once() -> bytes:
        here = answer_query(server.subscribers, query)
        server.gateway.query_peers(codec.encode(query), lambda peer_replies: None)
        return shown([here])

    return DelayedReply(ask, at_once)


def monitor(client: ClientState, args: list[bytes]) -> bytes:
    """MONITOR: send each command to this connection until it is closed or sends RESET."""
    client.subscriptions.subscribe(SubscriptionKind.MONITOR, ALL_COMMANDS)
    return replies.OK


def _listening(letter: str, kind: SubscriptionKind, what: str) -> tuple[ConnectionCommand, ...]:
    """The commands to subscribe and unsubscribe for one kind."""
    begin, end = f"{letter}SUBSCRIBE", f"{letter}UNSUBSCRIBE"
    return (
        ConnectionCommand(
            name=begin,
            usage=f"{begin} {what} [{what} …]",
            summary="Receive the messages published there.",
            group="pubsub",
            run=partial(subscribe, kind=kind),
            min_args=1,
            max_args=None,
            order=Order.READ,  # Refuses the command within a transaction.
        ),
        ConnectionCommand(
            name=end,
            usage=f"{end} [{what} …]",
            summary="Stop receiving messages from these, or from all if none is given.",
            group="pubsub",
            run=partial(unsubscribe, kind=kind),
            max_args=None,
            order=Order.READ,
        ),
    )


def _publishing(name: str, kind: SubscriptionKind) -> ConnectionCommand:
    return ConnectionCommand(
        name=name,
        usage=f"{name} channel message",
        summary="Publish a message to a channel, on all servers. Returns the number of receivers.",
        group="pubsub",
        run=partial(publish, kind=kind),
        min_args=2,
        max_args=2,
        order=Order.LAST,
    )


def _asking(name: str, arguments: str, summary: str, run: RunCommand, most: int | None) -> ConnectionCommand:
    return ConnectionCommand(f"PUBSUB|{name}", f"PUBSUB {name}{arguments}", summary, "pubsub", run, 0, most)


_CHANNELS = "Return the channels with subscribers."
_NUMSUB = "Return the number of subscribers of each channel."
COMMANDS = (
    *_listening("", SubscriptionKind.CHANNEL, "channel"),
    *_listening("P", SubscriptionKind.PATTERN, "pattern"),
    *_listening("S", SubscriptionKind.SHARD_CHANNEL, "shardchannel"),
    _publishing("PUBLISH", SubscriptionKind.CHANNEL),
    _publishing("SPUBLISH", SubscriptionKind.SHARD_CHANNEL),
    container(
        "PUBSUB",
        "A container for commands about subscriptions on all servers.",
        "pubsub",
        (
            _asking("CHANNELS", " [pattern]", _CHANNELS, partial(channels, kind=SubscriptionKind.CHANNEL), 1),
            _asking("NUMSUB", " [channel …]", _NUMSUB, partial(numsub, kind=SubscriptionKind.CHANNEL), None),
            _asking("NUMPAT", "", "Return the number of patterns with subscribers.", numpat, 0),
            _asking(
                "SHARDCHANNELS", " [pattern]", _CHANNELS, partial(channels, kind=SubscriptionKind.SHARD_CHANNEL), 1
            ),
            _asking("SHARDNUMSUB", " [channel …]", _NUMSUB, partial(numsub, kind=SubscriptionKind.SHARD_CHANNEL), None),
        ),
    ),
    ConnectionCommand(
        name="MONITOR",
        usage="MONITOR",
        summary="Print every command that clients of this server execute.",
        group="server",
        run=monitor,
        order=Order.READ,  # Refuses the command within a transaction.
    ),
)
