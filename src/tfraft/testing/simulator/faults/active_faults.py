"""The current faults of a simulated world, in the format of a trace."""

from collections.abc import Iterator, Mapping
from itertools import combinations

from tfraft.core.configuration import ServerId
from tfraft.record import record
from tfraft.testing.simulator.machine.network import Link
from tfraft.testing.simulator.simulated_host import SimulatedHost
from tfraft.trace.step import Changes, Network, Step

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
    cuts = {ends for ends, link in links.items() if link.blocks and ends[0] != ends[1]}
    groups = groups_of(list(hosts), cuts)
    slow = [
        (one, other, round(delay_s * 1000, 1))
        for one, other in combinations(hosts, 2)
        if (delay_s := max(_delay_s(links, one, other), _delay_s(links, other, one))) > NOTICEABLE_S
    ]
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
            if not {(server, group[0]), (group[0], server)} & cuts:
                group.append(server)
                break
        else:
            groups.append([server])
    side = {server: number for number, group in enumerate(groups) for server in group}
    apart = {(one, other) for one in servers for other in servers if side[one] != side[other]}
    return groups if len(groups) > 1 and apart == cuts else []


def changes_between(before: ActiveFaults, now: ActiveFaults, t: float) -> Iterator[Step]:
    """The steps that describe the changes."""
    if now.network != before.network:
        action = "Heal" if now.network == INTACT else "Fault"
        yield Step(t, action, text=sentence_of(now.network), network=now.network)
    for server in sorted(before.paused ^ now.paused):
        is_paused = server in now.paused
        state: Changes = {"paused": is_paused}
        yield Step(
            t,
            "Pause" if is_paused else "Resume",
            server,
            state,
            text=f"{server} {'is paused' if is_paused else 'continues'}",
        )


def sentence_of(network: Network) -> str:
    """A description of the current network faults."""
    if network == INTACT:
        return "the network is repaired"
    parts = []
    if network.groups:
        parts.append(f"the network is partitioned: {' | '.join(map(' '.join, network.groups))}")
    sources = dict.fromkeys(source for source, _ in network.cuts)
    for source in sources:
        targets = " or ".join(target for one, target in network.cuts if one == source)
        parts.append(f"messages from {source} to {targets} are lost")
    parts += [f"messages between {one} and {other} are delayed by {ms:g} ms" for one, other, ms in network.slow_links]
    return "; ".join(parts)
