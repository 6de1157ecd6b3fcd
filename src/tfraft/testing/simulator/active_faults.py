"""The current faults of a simulated world, in the format of a trace."""

from collections.abc import Iterator, Mapping
from itertools import combinations

from tfraft.core.configuration import ServerId
from tfraft.support.record import record
from tfraft.testing.simulator.machine.network import Link
from tfraft.testing.simulator.simulated_host import SimulatedHost
from tfraft.trace.step import Network, Step

INTACT = Network()
NOTICEABLE_S = 0.0005
"""Shorter link delays are not shown."""


@record
class ActiveFaults:
    """The state of the network, and the servers whose process is paused."""

    network: Network = INTACT
    paused: frozenset[ServerId] = frozenset()


def active_faults_of(
    hosts: Mapping[ServerId, SimulatedHost], links: Mapping[tuple[ServerId, ServerId], Link]
) -> ActiveFaults:
    """The current faults."""
    cuts = {(source, target) for (source, target), link in links.items() if link.blocks and source != target}
    groups = groups_of(list(hosts), cuts)
    slow = []
    for first, second in combinations(hosts, 2):
        delay_s = max(_delay_s(links, first, second), _delay_s(links, second, first))
        if delay_s > NOTICEABLE_S:
            slow.append((first, second, round(delay_s * 1000, 1)))
    paused = frozenset(server for server, host in hosts.items() if host.running and host.paused)
    return ActiveFaults(Network(groups=groups, cuts=[] if groups else sorted(cuts), slow_links=slow), paused)


def _delay_s(links: Mapping[tuple[ServerId, ServerId], Link], source: ServerId, target: ServerId) -> float:
    link = links.get((source, target))
    return link.extra_delay_s if link else 0.0


def groups_of(servers: list[ServerId], cuts: set[tuple[ServerId, ServerId]]) -> list[list[ServerId]]:
    """The groups into which the network is partitioned; empty if the cuts do not form a partition."""
    groups: list[list[ServerId]] = []
    for server in servers:
        for group in groups:
            if (server, group[0]) not in cuts and (group[0], server) not in cuts:
                group.append(server)
                break
        else:
            groups.append([server])
    side = {server: number for number, group in enumerate(groups) for server in group}
    cuts_of_partition = {(one, other) for one in servers for other in servers if side[one] != side[other]}
    return groups if len(groups) > 1 and cuts_of_partition == cuts else []


def changes_between(before: ActiveFaults, now: ActiveFaults, t: float) -> Iterator[Step]:
    """The steps that describe the changes."""
    if now.network != before.network:
        action = "Heal" if now.network == INTACT else "Fault"
        yield Step(t, action, text=sentence_of(now.network), network=now.network)
    for server in sorted(before.paused ^ now.paused):
        if server in now.paused:
            yield Step(t, "Pause", server, {"paused": True}, text=f"{server} is paused")
        else:
            yield Step(t, "Resume", server, {"paused": False}, text=f"{server} continues")


def sentence_of(network: Network) -> str:
    """A description of the current network faults."""
    if network == INTACT:
        return "the network is repaired"
    parts = []
    if network.groups:
        sides = " | ".join(" ".join(group) for group in network.groups)
        parts.append(f"the network is partitioned: {sides}")
    sources = dict.fromkeys(source for source, _ in network.cuts)
    for source in sources:
        targets = " or ".join(target for sender, target in network.cuts if sender == source)
        parts.append(f"messages from {source} to {targets} are lost")
    parts += [f"messages between {one} and {other} are delayed by {ms:g} ms" for one, other, ms in network.slow_links]
    return "; ".join(parts)
