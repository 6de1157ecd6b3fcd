"""ClusterConnection: what `connect` uses to reach a cluster. It has one TCP connection to each server.

The connection starts from the seed addresses that the user has given. Each server describes itself in an
identification, which has its id, its cluster, its leader and the members. It sends a new identification when these
change (see `adapters/network/tcp/announcements.py`).

When there is a new leader, all requests at other servers are sent again, so a frozen leader delays them no longer than
the election does. A leader that is only busy keeps its requests. Requests at any other server are sent elsewhere when
that server stops answering (see `followed_server.py`).

Each connection names the cluster that it is meant for, and servers of other clusters refuse it. When the client moves
to a cluster that was restored or recovered from ours (see `succession.py`), all connections are replaced, so that no
request reaches the new cluster by accident.
"""

import asyncio
import logging
from collections.abc import Sequence
from typing import Final

from tfraft.adapters.network.absence import assembled_node_error
from tfraft.adapters.network.access.credentials import Credentials
from tfraft.adapters.network.lookups import is_looking_up, with_lookup_errors
from tfraft.adapters.network.wire.identity import Claim, Identification, are_related, majority_cluster
from tfraft.adapters.network.wrong_port import OtherProtocol, identify_service
from tfraft.client.background import handle_outside_the_loop
from tfraft.client.sending.leader_search import Deadline
from tfraft.client.sending.routing import ClusterClient
from tfraft.client.sending.session import NO_EFFECT
from tfraft.client.tcp.followed_server import FollowedServer
from tfraft.client.tcp.succession import (
    PROBE_INTERVAL_S,
    PROBE_TIMEOUT_S,
    REQUIRED_SILENCE_S,
    Succession,
    identify_member,
    probe,
    replaced_among,
)
from tfraft.core.causes import cause_of
from tfraft.core.configuration import ServerId
from tfraft.core.requests import AnswerStatus, ClientQuery
from tfraft.errors import NOT_JOINED, Cause, NotLetIn, SettingError, Unavailable
from tfraft.support.backoff import Backoff
from tfraft.support.system.closing import uninterruptible
from tfraft.support.system.futures import wait_at_most

logger = logging.getLogger(__name__)
logger.addFilter(handle_outside_the_loop)

ANSWER_TIMEOUT_S: Final = 1.0
OTHERS_TIMEOUT_S: Final = 0.2
"""Once one address has answered, we wait this long for the others."""
FIRST_PAUSE_S: Final = 0.1
LONGEST_PAUSE_S: Final = 10.0
"""The range of the pauses before an idle client connects again. A slow request ends a pause early."""
POLL_INTERVAL_S: Final = 1.0
"""How often to probe while both our cluster and a related cluster answer."""
LONG_POLL_S: Final = 600.0
"""A request for announcements is repeated after this time, so that routers do not drop the connection as idle."""

type _Answers = dict[FollowedServer, Identification]


class NeedsGrpc(Unavailable):
    """The servers accept only gRPC."""


class ClusterConnection:
    """The cluster at `seeds`, a list of addresses; one that answers is enough. `client` is usable after `open`.

    In a forked process, `parent` is the client of the parent process. We then use only the cluster of that client,
    even if another cluster answers at the seeds."""

    def __init__(self, seeds: Sequence[str], credentials: Credentials, parent: ClusterClient | None = None) -> None:
        self.client = ClusterClient(lambda _, address: self._server_at(address), {}, self._reachability)
        if parent is not None:
            self.client.cluster_id = parent.cluster_id
            self.client.former_ids = parent.former_ids
        self._seeds = tuple(seeds)
        self._credentials = credentials
        self._servers: dict[str, FollowedServer] = {}
        self._follow_tasks: dict[str, asyncio.Task[None]] = {}
        """The task that receives the announcements from each address."""
        self._members: dict[ServerId, str] = {}
        self._server_id_by_seed: dict[str, ServerId] = {}
        """The server that has answered at each seed."""
        self._reached: set[str] = set()
        """The addresses at which a member has ever answered."""
        self._advertised: list[str] = []
        """The addresses at which the members reach each other."""
        self._leader: ServerId = ""
        self._wake = asyncio.Event()
        """Set by a slow request, to end the pauses of the tasks that receive announcements."""
        self._successor_task: asyncio.Task[None] | None = None
        self._succession: Succession | None = None
        self._is_closed = False

    async def open(self, timeout_s: float) -> None:
        """Wait until a server reports the members. Raises `NeedsGrpc`, `NotLetIn`, `SettingError` if the seeds lead to
        several clusters, or `Unavailable` at the timeout."""
        deadline = Deadline(timeout_s)
        election_deadline = Deadline(min(REQUIRED_SILENCE_S, timeout_s / 2))
        while True:
            seeds = [self._server_at(address) for address in self._seeds]
            answer_timeout_s = min(ANSWER_TIMEOUT_S, max(deadline.left_s, FIRST_PAUSE_S))
            answered = await self._identify_seeds(seeds, answer_timeout_s)
            members = _members_in(answered)
            if members and not self.client.cluster_id:
                if stranger := self._silent_stranger(seeds, answered):
                    if deadline.left_s > FIRST_PAUSE_S:
                        await asyncio.sleep(FIRST_PAUSE_S)
                        continue
                    raise Unavailable(f"{stranger} does not answer, and may be of another cluster than the others")
                # A cluster that seems to have been replaced may only be electing a leader.
                replaced = replaced_among(members)
                if replaced and self._majority_among(members) in {"", *replaced} and election_deadline.left_s > 0:
                    await asyncio.sleep(FIRST_PAUSE_S)
                    continue
                self._choose_cluster(members)
            # Servers that name themselves as the leader come last, so that their information prevails.
            for server, identification in sorted(answered.items(), key=lambda pair: _claims_to_lead(pair[1])):
                self._record_identification(server, identification)
            if self._members:
                return
            await self._raise_if_hopeless(seeds)
            if deadline.left_s <= FIRST_PAUSE_S:
                raise await self._timeout_error(seeds)
            await asyncio.sleep(FIRST_PAUSE_S)

    async def _identify_seeds(self, seeds: Sequence[FollowedServer], timeout_s: float) -> _Answers:
        """The answers at the seeds. Slow ones get more time if they could change the choice of the cluster."""
        answered = await _identify_all(seeds, timeout_s)
        members = _members_in(answered)
        if members and not self.client.cluster_id and not self._majority_among(members):
            addresses = {address for member in members for _, address in member.members}
            are_several = len({member.cluster_id for member in members}) > 1
            slow = [seed for seed in seeds if seed not in answered and (are_several or seed.address not in addresses)]
            answered |= await _identify_all(slow, timeout_s)
        return answered

    def _silent_stranger(self, seeds: Sequence[FollowedServer], answered: _Answers) -> str:
        """A seed at which a server hangs that is no member of the clusters that answer, if these have no majority.

        A machine that cannot be reached does not count, since it may have been replaced long ago. Neither does any
        seed if the user has other names for the members than they have for each other."""
        members = _members_in(answered)
        addresses = {address for member in members for _, address in member.members}
        if self._majority_among(members) or any(seed.address not in addresses for seed in answered):
            return ""
        hanging = [seed.address for seed in seeds if seed not in answered and seed.is_hanging]
        return next((address for address in hanging if address not in addresses), "")

    def _majority_among(self, members: Sequence[Identification]) -> str:
        return majority_cluster([member.cluster_id for member in members], len(self._seeds))

    def _choose_cluster(self, members: Sequence[Identification]) -> None:
        """Choose the only cluster that answers, or else the one at more than half of the seeds. Raises SettingError.

        The order of the seeds must not matter, or two programs could hold the same lock in different clusters."""
        replaced = replaced_among(members)
        current = [member for member in members if member.cluster_id not in replaced]
        cluster_ids = {member.cluster_id for member in current}
        chosen = current[0].cluster_id if len(cluster_ids) == 1 else self._majority_among(current)
        if not chosen and len(cluster_ids) > 1:
            raise SettingError(f"the servers at {', '.join(self._seeds)} belong to several clusters: give those of one")
        self.client.cluster_id = chosen
        self.client.former_ids = replaced
        others = {member.cluster_id for member in members} - {chosen}
        if others:
            logger.warning("the servers at %s belong to several clusters: using %s", ", ".join(self._seeds), chosen)
            self._succession = Succession(chosen, replaced, others)

    async def close(self) -> None:
        """Close the client and all connections."""
        self._is_closed = True
        tasks = self._stop_following()
        if self._successor_task is not None:
            self._successor_task.cancel()
            tasks.append(self._successor_task)
        try:
            await self.client.close()
        finally:
            await self._disconnect(tasks)

    @uninterruptible
    async def _disconnect(self, tasks: list[asyncio.Task[None]]) -> None:
        for server in list(self._servers.values()):
            await server.close()
        if tasks:
            await asyncio.wait(tasks)

    def _stop_following(self) -> list[asyncio.Task[None]]:
        tasks = list(self._follow_tasks.values())
        self._follow_tasks = {}
        for task in tasks:
            task.cancel()
        return tasks

    def _server_at(self, address: str) -> FollowedServer:
        if address not in self._servers:
            self._servers[address] = FollowedServer(
                address, self._claim, self._credentials, self._on_slow, self._on_relative
            )
        return self._servers[address]

    def _claim(self) -> Claim | None:
        """What we send when we connect: the id of our cluster. A restored cluster at the same address refuses it."""
        return Claim(self.client.cluster_id, "", "") if self.client.cluster_id else None

    # --- Following the leader and the members ---

    async def _follow(self, server: FollowedServer) -> None:
        """Receive the announcements of a server for as long as it is a member or a seed."""
        backoff = Backoff(FIRST_PAUSE_S, LONGEST_PAUSE_S)
        while server.address in self._seeds or server.address in self._members.values():
            poll_deadline = Deadline(LONG_POLL_S)
            try:
                identification = await server.identify(LONG_POLL_S, server.identification)
            except Unavailable:
                server.identification = None
                # Start with short pauses again if the connection had lasted longer than the longest pause.
                if poll_deadline.left_s < LONG_POLL_S - LONGEST_PAUSE_S:
                    backoff.reset()
                await self._pause(backoff.next_s())
                continue
            self._record_identification(server, identification)
        del self._follow_tasks[server.address]

    async def _pause(self, seconds: float) -> None:
        self._wake.clear()
        await wait_at_most(seconds, self._wake.wait())

    def _on_slow(self, server: FollowedServer) -> bool:
        """Wake the tasks that poll for announcements. Returns whether requests may be moved away from `server`."""
        self._wake.set()
        return server.address != self._members.get(self._leader)

    def _record_identification(self, server: FollowedServer, identification: Identification) -> None:
        """Record the identification of a server, and take the members and the leader from it."""
        server.identification = identification
        server.is_silent = False
        if not identification.members:
            return
        if identification.cluster_id != self.client.cluster_id:
            server.disconnect()
            return
        self._reached.add(server.address)
        if server.address in self._seeds:
            self._server_id_by_seed[server.address] = identification.server_id
        leader = identification.leader_hint or self._leader
        # The leader's own list of the members is the most recent one.
        from_leader = (
            found for found in self._our_identifications() if found.server_id == leader and _claims_to_lead(found)
        )
        self._set_members(next(from_leader, identification))
        if leader != self._leader and leader in self._members:
            self._leader = leader
            self.client.believe(leader)

    def _our_identifications(self) -> list[Identification]:
        """The latest identifications of the servers of the client's cluster."""
        identifications = (server.identification for server in self._servers.values())
        return [found for found in identifications if found is not None and found.cluster_id == self.client.cluster_id]

    def _set_members(self, identification: Identification) -> None:
        """Use the members that a server reports. A member that answered at a seed keeps that address.

        The seed may be a proxy, and we may not be able to reach the member in any other way."""
        seed_of = {server_id: address for address, server_id in self._server_id_by_seed.items()}
        old_members = self._members
        self._members = {name: seed_of.get(name, address) for name, address in identification.members}
        self._advertised = [address for _, address in identification.members]
        self.client.set_members(self._members)
        for address in set(old_members.values()).difference(self._members.values()):
            self._server_at(address).leave()
        for address in {*self._seeds, *self._members.values()} - self._follow_tasks.keys():
            following = self._follow(self._server_at(address))
            self._follow_tasks[address] = asyncio.create_task(following, name=f"announcements of {address}")

    # --- Following a restored or recovered cluster ---

    def _on_relative(self) -> None:
        if not self._is_closed and (self._successor_task is None or self._successor_task.done()):
            self._successor_task = asyncio.create_task(
                self._find_successor(), name="search for the successor of a cluster"
            )

    async def _find_successor(self) -> None:
        """Probe all addresses until no related cluster answers any more, or until the client has moved to one."""
        cluster_id = self.client.cluster_id
        loop = asyncio.get_running_loop()
        if self._succession is None:
            self._succession = Succession(cluster_id, self.client.former_ids)
        succession = self._succession
        while True:
            found = await self._probe_all()
            successor = succession.successor(found, self._members.values() or self._seeds, loop.time())
            if not any(are_related(other, cluster_id) for other in found.values()):
                return
            for address in [address for address, other in found.items() if other == successor]:
                if identification := await identify_member(address, found[address], self._credentials):
                    await self._replace_cluster(address, identification)
                    return
            await asyncio.sleep(POLL_INTERVAL_S if cluster_id in found.values() else PROBE_INTERVAL_S)

    async def _probe_all(self) -> dict[str, str]:
        """The id of the cluster at each address. Opens no new links while one of our servers still answers."""
        cluster_id = self.client.cluster_id
        addresses = list(dict.fromkeys([*self._seeds, *self._members.values(), *self._advertised]))
        servers = [self._server_at(address) for address in addresses]
        answered = await _identify_all([server for server in servers if server.is_connected], PROBE_TIMEOUT_S)
        ours = {}
        for server, identification in answered.items():
            if identification.cluster_id == cluster_id:
                ours[server.address] = cluster_id
        if ours:
            return {server.address: server.relative for server in servers} | ours
        found = await asyncio.gather(*(probe(address, cluster_id, self._credentials) for address in addresses))
        return dict(zip(addresses, found, strict=True))

    async def _replace_cluster(self, address: str, identification: Identification) -> None:
        """Close all old connections, and then move the client to the cluster of the server at `address`."""
        if tasks := self._stop_following():
            await asyncio.wait(tasks)
        self._members = {}
        self._server_id_by_seed = {}
        self._leader = ""
        self.client.set_members({})
        while self._servers:
            _, server = self._servers.popitem()
            await server.close()
        logger.warning(
            "no server of cluster %s answers: following cluster %s at %s, which was restored or recovered from it",
            self.client.cluster_id,
            identification.cluster_id,
            address,
        )
        self._succession = None
        self.client.follow(identification.cluster_id)
        self._record_identification(self._server_at(address), identification)

    # --- Errors ---

    def _reachability(self) -> str:
        servers = {name: self._server_at(address) for name, address in self._members.items()}
        silent = [name for name, server in servers.items() if server.is_silent or server.failure or server.refusal]
        if not silent:
            return "there is no leader, or it is busy"
        for name in silent:
            if servers[name].is_connected and servers[name].is_transferring:
                return f"the link to {name} is still carrying a large request or answer: allow a longer timeout"
        if silent == [self._leader] and servers[self._leader].is_connected:
            return f"the leader {self._leader} does not answer: it may be busy with a long command"
        followers = [found.server_id for found in self._our_identifications() if found.leader_hint == self._leader]
        if followers and self._leader in silent and self._members[self._leader] not in {*self._seeds, *self._reached}:
            return (
                f"{followers[0]} follows the leader {self._leader}, which cannot be reached from here at "
                f"{self._members[self._leader]}: list an address for each server, or connect from their network"
            )
        count = f"{len(servers) - len(silent)} of {len(servers)} left"
        return f"{' '.join(silent)} cannot be reached, {count}{self._about_relatives()}"

    def _about_relatives(self) -> str:
        ignored = {"", *self.client.former_ids}
        addresses = ", ".join(address for address, server in self._servers.items() if server.relative not in ignored)
        if not addresses:
            return ""
        return f"; a restored or recovered cluster is at {addresses}, and is used once all old servers have stopped"

    async def _raise_if_hopeless(self, seeds: Sequence[FollowedServer]) -> None:
        """Raise an error if waiting will not help: a server refuses us, or something else listens at an address."""
        for server in seeds:
            if server.relative:
                continue
            if server.refusal:
                raise NotLetIn(f"{server.address}: {server.refusal}")
            if await _is_assembled(server):
                raise assembled_node_error(server.address)
            if server.identification is not None or isinstance(server.failure, ConnectionRefusedError):
                continue
            if other := await identify_service(server.address, self._credentials):
                raise NotLetIn(f"{server.address}: {other}")
            if isinstance(server.failure, OtherProtocol):
                raise NeedsGrpc(f"{server.address}: {server.failure}")

    async def _timeout_error(self, seeds: Sequence[FollowedServer]) -> Unavailable:
        for server in seeds:
            if server.identification is not None:
                unexplained = f"{server.identification.server_id} {NOT_JOINED}"
                answer = await server.request(ClientQuery(NO_EFFECT), FIRST_PAUSE_S)  # Its refusal has the reason.
                return Unavailable(answer.reason if cause_of(answer) is Cause.NOT_JOINED else unexplained)
            if isinstance(server.failure, Unavailable | ConnectionResetError):
                advice = "requires TLS (tls_ca)" if self._credentials.tls is None else "needs other TLS settings"
                return NotLetIn(f"{server.address}: it closed the connection: maybe it {advice}")
        slow = [server.address for server in seeds if server.failure is None and is_looking_up(server.address)]
        lookups = f"; the name lookup for {', '.join(slow)} has not finished in time" if slow else ""
        return Unavailable(f"no server answers at {with_lookup_errors(self._seeds)}{lookups}{self._about_relatives()}")


async def _is_assembled(server: FollowedServer) -> bool:
    """Whether a node from `start_node` or `RaftNode.create` runs there: it takes requests, but reports no members.

    A server that waits for its cluster reports none either. But it says so in each answer, or it has a cluster id and
    no leader."""
    if server.identification is None:
        return False
    answer = await server.request(ClientQuery(NO_EFFECT), FIRST_PAUSE_S)
    if answer.status is AnswerStatus.TIMEOUT or cause_of(answer) is Cause.NOT_JOINED or not server.is_connected:
        return False
    try:
        latest = await server.identify(ANSWER_TIMEOUT_S)  # It may have joined meanwhile.
    except Unavailable:
        return False
    if latest.members or latest.leader_hint:
        return False
    return not latest.cluster_id or answer.status is AnswerStatus.OK or bool(answer.leader_hint)


def _claims_to_lead(identification: Identification) -> bool:
    return identification.leader_hint == identification.server_id


def _members_in(answers: _Answers) -> list[Identification]:
    """The identifications of those servers that belong to a cluster."""
    return [found for found in answers.values() if found.members]


async def _identify_all(servers: Sequence[FollowedServer], timeout_s: float) -> _Answers:
    """The identifications of the servers that answer, in their order."""
    if not servers:
        return {}
    tasks = {server: asyncio.create_task(server.identify(timeout_s)) for server in servers}
    try:
        pending = set(tasks.values())
        while pending:
            done, pending = await asyncio.wait(pending, return_when=asyncio.FIRST_COMPLETED)
            if any(task.exception() is None for task in done):
                break
        await asyncio.wait(tasks.values(), timeout=OTHERS_TIMEOUT_S)
        return {server: task.result() for server, task in tasks.items() if task.done() and not task.exception()}
    finally:
        for task in tasks.values():
            task.cancel()
