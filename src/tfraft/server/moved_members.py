"""Finds members that have moved, so that their addresses in the configuration are out of date.

If all servers get new addresses at once, no leader can be elected, and without a leader the configuration cannot be
corrected. So a server that cannot reach others queries the addresses in its `join` and `founders`. If a member of
its cluster answers there, and not at its known address, messages go there.

Such an address is only a guess. The member may not have moved yet, as between `tf-raft update` and its restart. So the
guess ends as soon as the member no longer answers there, answers at its address in the configuration, or gets another
address in the configuration.
"""

import asyncio
import logging
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from tfraft.adapters.network.access.credentials import NO_CREDENTIALS, Credentials
from tfraft.adapters.network.grpc.peer import identify
from tfraft.core.configuration import Configuration, ServerId
from tfraft.core.messages import Message
from tfraft.core.requests import Answer, NodeRequest
from tfraft.core.state import RaftState, Role
from tfraft.errors import Unavailable
from tfraft.node.reporting.counters import HasMetrics
from tfraft.node.reporting.status import Sample
from tfraft.ports import PeerConnection, PeerFactory, notify_when_gone, partial_reads_of
from tfraft.support.backoff import Backoff

logger = logging.getLogger(__name__)

SEARCH_AFTER_TIMEOUTS: Final = 2
"""Members count as missing after this many election timeouts in which a follower has had no leader, or a leader has had
no answer from them."""
LONGEST_PAUSE_S: Final = 5.0
"""The pause between two searches doubles up to this: a server may be down for days."""
GUESS_TIMEOUT_S: Final = 5.0
"""A guessed address is dropped if it does not answer within this time. It is long, because the server may be busy."""


class MovedMembers:
    """The current addresses of members that do not answer at their address in the configuration."""

    def __init__(self) -> None:
        self._current_addresses: dict[tuple[ServerId, str], str] = {}
        """The current address of each moved server, by its id and its address in the configuration."""
        self._connections: set[_RedirectedPeer] = set()
        self._member_addresses: set[str] = set()
        self.former_addresses: set[str] = set()
        """The addresses that members have had since our start, but no longer have."""

    def current_address(self, server_id: ServerId, address: str) -> str:
        """The current address of this server, which has `address` in the configuration."""
        return self._current_addresses.get((server_id, address), address)

    def with_current_addresses(self, configuration: Configuration) -> Configuration:
        """The configuration with the current addresses of its members, for clients."""
        if not self._current_addresses:
            return configuration

        def located(members: tuple[tuple[ServerId, str], ...]) -> tuple[tuple[ServerId, str], ...]:
            return tuple((server, self.current_address(server, address)) for server, address in members)

        return replace(
            configuration,
            voters=located(configuration.voters),
            learners=located(configuration.learners),
            old_voters=located(configuration.old_voters),
        )

    def record(self, server_id: ServerId, address: str, new_address: str) -> None:
        """From now on, reach the server that has `address` in the configuration at `new_address`."""
        if new_address == address:
            del self._current_addresses[server_id, address]
        else:
            self._current_addresses[server_id, address] = new_address
        for connection in self._connections:
            if (connection.server_id, connection.address) == (server_id, address):
                connection.redirect_to(new_address)

    def keep_only(self, members: Mapping[ServerId, str]) -> None:
        """Forget the moves from addresses that these members no longer have. A server may get such an address again."""
        self._member_addresses.update(members.values())
        self.former_addresses = self._member_addresses.difference(members.values())
        for server_id, address in list(self._current_addresses):
            if members.get(server_id) != address:
                self.record(server_id, address, address)

    async def close_replaced_connections(self) -> None:
        """Stop dialling the addresses from which connections were redirected."""
        for connection in list(self._connections):
            await connection.close_replaced()

    def wrap(self, connect: PeerFactory) -> PeerFactory:
        """Wrap `connect`, so that its connections follow servers that move."""

        def follow(server_id: ServerId, address: str) -> PeerConnection:
            connection = _RedirectedPeer(server_id, address, connect, self._connections)
            connection.redirect_to(self.current_address(server_id, address))
            self._connections.add(connection)
            return connection

        return follow


class _RedirectedPeer:
    """A PeerConnection that can be redirected to another address."""

    def __init__(
        self, server_id: ServerId, address: str, connect: PeerFactory, open_peers: set[_RedirectedPeer]
    ) -> None:
        self.server_id = server_id
        self.address = address
        self._connect = connect
        self._open_peers = open_peers
        self._connections: list[PeerConnection] = []
        self._on_gone: Callable[[], None] | None = None

    def redirect_to(self, new_address: str) -> None:
        """Send to `new_address` from now on. Pending requests can get their answers until `close_replaced`."""
        connection = self._connect(self.server_id, new_address)
        self._connections.append(connection)
        notify_when_gone(connection, partial(self._report_gone, connection))

    def notify_when_gone(self, on_gone: Callable[[], None]) -> None:
        self._on_gone = on_gone

    def _report_gone(self, connection: PeerConnection) -> None:
        if self._on_gone is not None and connection is self._connections[-1]:
            self._on_gone()

    def send(self, message: Message) -> None:
        self._connections[-1].send(message)

    async def request(self, request: NodeRequest, timeout_s: float) -> Answer:
        return await self._connections[-1].request(request, timeout_s)

    @property
    def partial_reads(self) -> int:
        return partial_reads_of(self._connections[-1])

    def samples(self) -> Iterable[Sample]:
        latest = self._connections[-1]
        return latest.samples() if isinstance(latest, HasMetrics) else ()

    async def close_replaced(self) -> None:
        while len(self._connections) > 1:
            await self._connections.pop(0).close()

    async def close(self) -> None:
        self._open_peers.discard(self)
        for connection in list(self._connections):
            await connection.close()


async def track_moved_members(
    raft: RaftState,
    cluster_id: str,
    own_address: str,
    seeds: Sequence[str],
    moved_members: MovedMembers,
    credentials: Credentials = NO_CREDENTIALS,
) -> None:
    """Look for members that have moved, until cancelled. `own_address` is the address of this server.

    If others are missing or have moved, query `seeds` and the addresses of all members, since these may have been
    swapped. Otherwise, query only the seeds that are not the address of a member, and each only until it has
    answered. The former address of a member is queried once: the member may not have moved yet."""
    first_pause_s = SEARCH_AFTER_TIMEOUTS * raft.config.election_timeout_s
    backoff = Backoff(first_pause_s, max(first_pause_s, LONGEST_PAUSE_S))
    answered: set[str] = set()
    is_missing = False
    while True:
        await asyncio.sleep(backoff.next_s())
        await moved_members.close_replaced_connections()
        members = {server: raft.configuration.address_of(server) for server in raft.configuration.members}
        moved_members.keep_only(members)
        answered -= await _drop_silent_guesses(members, moved_members, credentials)
        current_addresses = {
            server: moved_members.current_address(server, address) for server, address in members.items()
        }
        has_guesses = current_addresses != members
        was_missing = is_missing
        is_missing = _has_missing_members(raft)
        if has_guesses or (is_missing and not was_missing):
            backoff.reset()
        if is_missing or has_guesses:
            queried = {*seeds, *members.values(), *current_addresses.values(), own_address}
        else:
            queried = {*seeds, own_address} - set(members.values()) - answered
        identified = await _identify_all(queried - {own_address}, credentials)
        if own_address in queried:
            identified[own_address] = cluster_id, raft.server_id
        answered |= queried & moved_members.former_addresses
        answered = (answered | identified.keys()) - set(members.values())
        for server, address in members.items():
            found = [place for place, identity in identified.items() if identity == (cluster_id, server)]
            if address in found and address != current_addresses[server]:
                moved_members.record(server, address, address)
                logger.info("%s is now at %s, its address in the cluster", server, address)
            elif found and current_addresses[server] not in found:
                await _record_move(cluster_id, server, address, found[0], moved_members, credentials)


async def _drop_silent_guesses(
    members: Mapping[ServerId, str], moved_members: MovedMembers, credentials: Credentials
) -> set[str]:
    """Forget the guessed addresses at which nothing answers any longer, and return them."""
    dropped = set()
    for server, address in members.items():
        guess = moved_members.current_address(server, address)
        if guess == address or server == credentials.server_id:
            continue
        try:
            await identify(guess, GUESS_TIMEOUT_S, credentials)
        except Unavailable:
            moved_members.record(server, address, address)
            dropped.add(guess)
    return dropped


def _has_missing_members(raft: RaftState) -> bool:
    if raft.role is not Role.LEADER:
        return raft.leader_id is None
    silent_since = raft.now - SEARCH_AFTER_TIMEOUTS * raft.config.election_timeout_s
    return any(progress.heard_at < silent_since for progress in raft.progress.values())


async def _record_move(
    cluster_id: str,
    server: ServerId,
    address: str,
    new_address: str,
    moved_members: MovedMembers,
    credentials: Credentials,
) -> None:
    """Record that a member has moved to `new_address`.

    If the member still answers at its previous address, the new address is only an alias, and nothing is recorded."""
    address_before = moved_members.current_address(server, address)
    identified = await _identify_all([address_before], credentials)
    if identified.get(address_before) != (cluster_id, server):
        moved_members.record(server, address, new_address)
        logger.warning(
            "the address of %s is now %s, not %s: unless it is about to move, use UPDATE %s %s to change it in the "
            "cluster",
            server,
            new_address,
            address,
            server,
            new_address,
        )


async def _identify_all(addresses: Collection[str], credentials: Credentials) -> dict[str, tuple[str, ServerId]]:
    """The cluster id and server id at each of these addresses, without those that do not answer."""

    async def identify_one(address: str) -> tuple[str, ServerId] | None:
        try:
            identification = await identify(address, credentials=credentials)
        except Unavailable:
            return None
        return identification.cluster_id, identification.server_id

    answers = await asyncio.gather(*map(identify_one, addresses))
    return {address: answer for address, answer in zip(addresses, answers, strict=True) if answer is not None}
