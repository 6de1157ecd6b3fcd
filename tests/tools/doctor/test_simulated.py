"""The doctor in simulated clusters under load: it finds the injected fault, and nothing else."""

from dataclasses import replace

import pytest

from tfraft.server.health.cluster_status import ClusterStatus
from tfraft.testing.simulator.plan import FaultKind, Plan, PlannedFault, Schedule, draw_plan
from tfraft.testing.simulator.trace import Trace
from tfraft.testing.simulator.world import World
from tfraft.tools.doctor.facts import Facts
from tfraft.tools.doctor.rules import examine

AT_S = 5.0
"""The time of the fault. The doctor examines the cluster after the same period again."""
SEEDS = (1, pytest.param(3, marks=pytest.mark.slow))
"""Seeds whose slow links are slow enough to be detected, as their delay is random."""


def plan_of(seed: int, schedule: Schedule) -> Plan:
    """A cluster of three with the settings and clients of this seed, and no other faults."""
    return replace(
        draw_plan(seed, 3),
        loss=0.0,
        duplication=0.0,
        zombies=0.0,
        damaged_snapshots=0.0,
        change_every_s=None,
        transfer_every_s=None,
        fault_every_s={},
        strike_chance={},
        clock_rates=(1.0, 1.0),
        priorities=False,
        schedule=schedule,
    )


def diagnoses(plan: Plan) -> list[str]:
    """The diagnoses for this plan."""
    world = World(plan, Trace())
    world.begin()
    world.loop.run(2 * AT_S)
    statuses = {server: host.node.status() for server, host in world.hosts.items() if host.running and host.node}
    silent = {server: "there is no answer" for server in world.hosts if server not in statuses}
    return [
        one.name for one in examine(Facts(ClusterStatus({server: server for server in world.hosts}, statuses), silent))
    ]


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize(
    ("kind", "targets", "found"),
    [
        (None, (), []),
        (FaultKind.CRASH, ("s1",), ["no-spare", "down"]),
        (FaultKind.CRASH_MAJORITY, ("s1", "s2"), ["no-quorum", "down", "down"]),
        (FaultKind.LOSE_DISK, ("s1",), ["no-spare", "down"]),
        (FaultKind.ISOLATE, ("s1",), ["no-spare", "cut-off"]),
        (FaultKind.DEAF, ("s1",), ["no-spare", "cut-off"]),
        (FaultKind.MUTE, ("s1",), ["no-spare", "cut-off"]),
        (FaultKind.PAUSE, ("s1",), ["no-spare", "cut-off"]),
        (FaultKind.STALL_DISK, ("s1",), ["no-spare", "hanging-disk"]),
        (FaultKind.SLOW_LINKS, ("s1",), ["slow-answers"]),
    ],
)
def test_injected_fault_is_the_only_diagnosis(
    kind: FaultKind | None, targets: tuple[str, ...], found: list[str], seed: int
) -> None:
    schedule = () if kind is None else ((AT_S, PlannedFault(kind, targets, 3 * AT_S)),)
    assert diagnoses(plan_of(seed, schedule)) == found
