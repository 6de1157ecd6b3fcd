"""Client-side caching: clients that cache what they read get a message when one of these keys changes.

Every server applies the whole log, so the server of a client notices all changes itself, wherever they were made. It
stores which clients have read which keys, and forgets a key when its message is sent. With BCAST, it stores nothing,
and sends the names of all changed keys with certain prefixes.

A message never overtakes an older value. The leader may answer a read with a value that has already changed here, so a
key counts as read when the request is dispatched, and a message is sent after the replies to all requests that were
received before it.

A server that has lost the leader does not notice changes, so it then invalidates all keys.
"""

import asyncio
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Final, Protocol

from tfraft.resp.gateway.gateway import Gateway
from tfraft.resp.protocol.resp2 import NIL as NIL_IN_RESP2
from tfraft.resp.pubsub import Subscriber, Subscriptions, push
from tfraft.store import replies
from tfraft.store.replies import bulks

OPT_IN: Final = b"OPTIN"
OPT_OUT: Final = b"OPTOUT"
CACHING: Final = "CLIENT|CACHING"

MAX_TRACKED_BYTES: Final = 128 * 1024 * 1024
"""Approximate memory for the keys that clients have read. When it is exceeded, all keys are invalidated."""
_KEY_BYTES: Final = 400
_READER_BYTES: Final = 100

_CHANNEL: Final = b"__redis__:invalidate"


@dataclass(slots=True)
class Tracking:
    """The options of a client for CLIENT TRACKING. `redirect` is the id of the client that gets the messages, or 0."""

    redirect: int = 0
    choice: bytes = b""
    """OPTIN, OPTOUT or, if all reads are tracked, empty."""
    is_broadcast: bool = False
    prefixes: tuple[bytes, ...] = ()
    """The prefixes for BCAST. An empty one stands for all keys."""
    has_noloop: bool = False
    is_chosen: bool = False
    """Whether the last CLIENT CACHING was valid. It applies only to the next command."""
    is_redirect_broken: bool = False


class TrackingClient(Subscriber, Protocol):
    """A client that may cache what it reads."""

    tracking: Tracking | None
    subscriptions: Subscriptions
    last_command: str

    @property
    def connection_id(self) -> int:
        """The id of its connection."""


class TrackedKeys:
    """The keys that the clients of a server may have cached. `connected` has all of its clients, by connection id."""

    def __init__(
        self, gateway: Gateway, loop: asyncio.AbstractEventLoop, connected: Mapping[int, TrackingClient]
    ) -> None:
        self._gateway = gateway
        self._loop = loop
        self._connected = connected
        self.clients: dict[int, TrackingClient] = {}
        """The clients with tracking, by connection id."""
        self._readers: dict[bytes, set[int]] = {}
        """The ids of the clients that have read each key. Some may have disconnected."""
        self._size_bytes = 0
        self._prefixes: dict[bytes, set[int]] = {}
        self._lengths: set[int] = set()
        """The lengths of all prefixes: a changed key is looked up once for each."""
        self._changed: dict[bytes, None] = {}
        """The changed keys whose messages are sent in the next iteration of the event loop."""
        self._had_leader = True

    def start(self, client: TrackingClient, tracking: Tracking) -> None:
        """Begin tracking for a client, or change its options."""
        self._remove_prefixes(client)
        if not self.clients:
            self._gateway.observe(self._on_change)
        client.tracking = tracking
        self.clients[client.connection_id] = client
        for prefix in tracking.prefixes:
            self._prefixes.setdefault(prefix, set()).add(client.connection_id)
        self._lengths = {len(prefix) for prefix in self._prefixes}

    def stop(self, client: TrackingClient) -> None:
        """End tracking for a client."""
        self._remove_prefixes(client)
        client.tracking = None
        del self.clients[client.connection_id]
        if not self.clients:
            self._gateway.observe(None)
            self._clear()

    def note_read(self, client: TrackingClient, tracking: Tracking, keys: Iterable[bytes]) -> None:
        """Note that `client` is about to read these keys. Must be called before the command is recorded."""
        is_chosen = tracking.is_chosen and client.last_command == CACHING
        if is_chosen is (tracking.choice == OPT_IN):
            self.add(client, tracking, keys)

    def add(self, client: TrackingClient, tracking: Tracking, keys: Iterable[bytes]) -> None:
        """Send `client` a message when one of these keys changes."""
        if tracking.is_broadcast:
            return
        for key in keys:
            readers = self._readers.get(key)
            if readers is None:
                readers = self._readers[key] = set()
                self._size_bytes += len(key) + _KEY_BYTES
            if client.connection_id not in readers:
                readers.add(client.connection_id)
                self._size_bytes += _READER_BYTES
        if self._size_bytes > MAX_TRACKED_BYTES:
            self._invalidate_all()

    def check(self, has_leader: bool) -> None:
        """Invalidate all keys if this server has lost the leader. Call this regularly."""
        if self._had_leader and not has_leader:
            self._invalidate_all()
        self._had_leader = has_leader

    def _on_change(self, key: bytes | None) -> None:
        """Called for each change on this server, while a command is executed; None stands for all keys."""
        if key is None:
            self._loop.call_soon(self._invalidate_all)
        elif key in self._readers or any(key[:length] in self._prefixes for length in self._lengths):
            if not self._changed:
                self._loop.call_soon(self._send)
            self._changed[key] = None

    def _send(self) -> None:
        """Send the messages for all changed keys: one for each key or, with BCAST, one for each prefix."""
        changed, self._changed = self._changed, {}
        for key in changed:
            readers = self._readers.pop(key, None)
            if readers is not None:
                self._size_bytes -= len(key) + _KEY_BYTES + len(readers) * _READER_BYTES
                self._invalidate(readers, bulks([key]))
        by_prefix: dict[bytes, list[bytes]] = {}
        for key in changed:
            for length in self._lengths:
                if len(key) >= length and key[:length] in self._prefixes:
                    by_prefix.setdefault(key[:length], []).append(key)
        for prefix, keys in by_prefix.items():
            self._invalidate(self._prefixes[prefix], bulks(keys))

    def _invalidate(self, client_ids: Iterable[int], keys: bytes) -> None:
        for client_id in list(client_ids):  # Sending can disconnect a client.
            client = self.clients.get(client_id)
            if client is not None and client.tracking is not None:
                self._send_to(client, client.tracking, keys)

    def _invalidate_all(self) -> None:
        self._clear()
        self._invalidate(self.clients, replies.NIL)

    def _send_to(self, client: TrackingClient, tracking: Tracking, keys: bytes) -> None:
        """Send the message for `client` with these keys, an array, or nil for all keys."""
        target = self._connected.get(tracking.redirect) if tracking.redirect else client
        if target is None:
            tracking.is_redirect_broken = True
            if not client.in_resp2:
                words = replies.bulk(b"tracking-redir-broken"), replies.integer(tracking.redirect)
                client.replies.push(push(words))
        elif not target.in_resp2:
            target.replies.push(push((replies.bulk(b"invalidate"), keys)))
        elif tracking.redirect and target.subscriptions.are_any:
            value = NIL_IN_RESP2 if keys is replies.NIL else keys
            target.replies.push(replies.array((replies.bulk(b"message"), replies.bulk(_CHANNEL), value)))

    def _remove_prefixes(self, client: TrackingClient) -> None:
        for prefix in () if client.tracking is None else client.tracking.prefixes:
            clients = self._prefixes[prefix]
            clients.remove(client.connection_id)
            if not clients:
                del self._prefixes[prefix]
        self._lengths = {len(prefix) for prefix in self._prefixes}

    def _clear(self) -> None:
        self._readers.clear()
        self._changed.clear()
        self._size_bytes = 0
