"""A server whose state differs from the others after the same log entries is detected and stopped."""

import asyncio
import logging
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from tests.clusters.stored import FOUNDING, LOG, OLD, THREE, stored
from tests.support.cluster_lab import run, until
from tests.support.hosted import CLUSTER, Hosted
from tests.support.node_lab import Lab
from tests.support.state_runs import loaded
from tfraft.adapters.state.memory import MemoryDisk
from tfraft.adapters.state.wal.manager import WalStateManager
from tfraft.clusters.remote.cluster import RemoteCluster
from tfraft.core.base import Base
from tfraft.core.effects import Save
from tfraft.errors import Outvoted
from tfraft.node.reporting.status import NodeStatus
from tfraft.node.settings import NodeSettings
from tfraft.server.health.divergence import Divergence, find_divergence
from tfraft.server.health.state_check import (
    UncomparedEntries,
    compare_states,
    raise_if_in_minority,
    set_aside_if_in_minority,
)
from tfraft.server.node_storage import StateKind, create_storage
from tfraft.store import codec
from tfraft.tools.doctor.facts_from_addresses import FactCollector
from tfraft.tools.doctor.rules import examine


def statuses(**fingerprints: dict[int, str]) -> dict[str, NodeStatus]:
    """The status of voters with these fingerprints."""
    status = replace(Lab().node.status(), voters=dict.fromkeys(fingerprints, ""))
    return {name: replace(status, server_id=name, fingerprints=ours) for name, ours in fingerprints.items()}


@pytest.mark.ci
async def test_server_that_applied_a_command_differently_is_detected_and_stopped() -> None:
    async with Hosted("n1", "n2", "n3", settings=NodeSettings(mark_every=8)) as hosted:
        await hosted.leader()
        async with RemoteCluster(hosted.addresses) as cluster:
            await cluster.set("a", "1")
            await until(lambda: has_applied(hosted, 2))
            hosted.nodes["n2"].machine.apply(codec.encode([b"SET", b"a", b"2"]))
            for number in range(8):
                await cluster.set("b", str(number))

        async def all_have_one() -> bool:
            return all(node.status().fingerprints for node in hosted.nodes.values())

        await until(all_have_one)
        with pytest.raises(Outvoted, match=r"the state of n2 after entry 8 differs from that of the majority"):
            await asyncio.wait_for(compare_states(hosted.nodes["n2"], CLUSTER, every_s=0.01), 30)
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(compare_states(hosted.nodes["n1"], CLUSTER, every_s=0.01), 0.3)
        async with FactCollector(hosted.addresses) as collector:
            found = {one.name: one for one in examine(await collector.collect())}
        assert found["diverged"].servers == ("n2",)


async def has_applied(hosted: Hosted, index: int) -> bool:
    return all(node.status().last_applied >= index for node in hosted.nodes.values())


def test_divergence_without_a_majority_is_only_logged_as_an_alarm(caplog: pytest.LogCaptureFixture) -> None:
    two = statuses(n1={8: "1:a"}, n2={8: "1:b"})
    with caplog.at_level(logging.ERROR):
        for name in two:
            raise_if_in_minority(name, two)
    assert caplog.messages == ["ALARM: after entry 8 the states of these servers differ: n1 / n2"] * 2


def test_first_divergence_is_found_between_fingerprints_of_the_same_version() -> None:
    found = find_divergence(statuses(n1={8: "1:a", 16: "1:b"}, n2={8: "1:a", 16: "1:b"}, n3={16: "1:c", 24: "1:d"}))
    assert found == Divergence(16, (("n1", "n2"), ("n3",)))
    assert (found.minority(["n1", "n2", "n3"]), found.minority(["n1", "n2", "n3", "n4"])) == (("n3",), ())


def test_learners_do_not_count_towards_the_majority():
    found = Divergence(7, (("n3", "learner1", "learner2"), ("n1", "n2")))
    assert found.minority(["n1", "n2", "n3"]) == ("n3", "learner1", "learner2")
    assert find_divergence(statuses(n1={8: "1:a"}, n2={16: "1:b"}, n3={8: "2:c"})) is None


def test_data_of_an_outvoted_server_is_set_aside(tmp_path: Path) -> None:
    """§3.8: its promises may be wrong, so it starts without a vote, and receives everything from the others."""
    log = stored(tmp_path, Save(3, "n2", 1, LOG, FOUNDING), snapshot=Base(2, 1, THREE))

    async def story() -> None:
        with pytest.raises(Outvoted):
            async with set_aside_if_in_minority(*create_storage(StateKind.WAL, "n1", tmp_path, OLD, MemoryDisk())):
                raise Outvoted("by n2 and n3")

    run(story())
    saved = loaded(WalStateManager("n1", log))
    assert saved is not None
    assert (saved.repairing, len(saved.entries), saved.current_term) == (True, 0, 3)
    assert {path.suffix for path in (log / "damaged-1").iterdir()} >= {".wal", ".snapshot"}
    assert not [*log.glob("*.snapshot")]


@pytest.mark.parametrize(
    ("others", "last_applied", "is_due"),
    [
        pytest.param({"b": {16: "1:x"}}, 31, False, id="compared"),
        pytest.param({"b": {16: "1:x"}}, 32, True, id="two marks later"),
        pytest.param({"b": {8: "1:x"}}, 31, True, id="no common mark"),
        pytest.param({"b": {16: "2:y"}}, 31, True, id="another release"),
        pytest.param({}, 1000, False, id="only voter"),
    ],
)
def test_comparison_is_due_two_marks_after_the_last_one(others, last_applied, is_due):
    known = statuses(a={16: "1:x"}, **others)
    own = iter([replace(known["a"], last_applied=0, fingerprints={}), replace(known["a"], last_applied=last_applied)])
    uncompared = UncomparedEntries(SimpleNamespace(status=own.__next__), 8)
    for _ in range(2):
        uncompared.update(known.values(), 0.0)
    assert [value > 0 for _, _, value in uncompared.samples()] == [is_due]
