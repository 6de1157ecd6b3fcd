"""Scripts that reproduce a bug, each with the configuration that it needs."""

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from typing import Any

from tfraft.core.config import RaftConfig
from tfraft.learn.museum.scripted_cluster import MAX_WAIT_S, TIMEOUT_S, ScriptedCluster, StoryLine
from tfraft.node.settings import NodeSettings
from tfraft.testing.simulator.plan import Plan
from tfraft.testing.simulator.trace import Trace
from tfraft.testing.simulator.violation import Violation


@dataclass(slots=True)
class BugScript:
    """The actions of a script, and the cluster that they need.

    `clocks` has the rates of the slowest and the fastest clock, and `config` has fields of `RaftConfig`."""

    actions: Callable[[ScriptedCluster], None]
    servers: int = 3
    clocks: tuple[float, float] = (1.0, 1.0)
    settings: NodeSettings = field(default_factory=NodeSettings)
    config: dict[str, Any] = field(default_factory=dict)

    def where(self, **config: Any) -> BugScript:
        """The same script with additional Raft settings."""
        return replace(self, config={**self.config, **config})

    def play(self, story: list[StoryLine] | None = None, trace: Trace | None = None) -> Violation | None:
        """Run the script, then repair everything, and return the violation, if any. Adds the actions to `story`."""
        trace = trace or Trace()
        cluster = ScriptedCluster(quiet_plan(self), [] if story is None else story, trace)
        if self.actions.__doc__:
            cluster.tell(" ".join(self.actions.__doc__.split()))
        try:
            self.actions(cluster)
            cluster.end()
        except Violation as violation:
            trace.broken(cluster.world.loop.now, violation)
            return violation
        return None


def script(
    servers: int = 3, clocks: tuple[float, float] = (1.0, 1.0), settings: NodeSettings | None = None, **config: Any
) -> Callable[[Callable[[ScriptedCluster], None]], BugScript]:
    """A decorator that makes a script of a function. `config` contains Raft settings."""

    def decorate(actions: Callable[[ScriptedCluster], None]) -> BugScript:
        return BugScript(actions, servers, clocks, settings or NodeSettings(), config)

    return decorate


def quiet_plan(script: BugScript) -> Plan:
    """A plan without random faults, in which everything takes a fixed time."""
    times = {"election_timeout_s": TIMEOUT_S, "heartbeat_interval_s": TIMEOUT_S / 5}
    return Plan(
        seed=0,
        servers=script.servers,
        duration_s=0.0,
        config=RaftConfig(**{**times, **script.config}),
        settings=script.settings,
        latency_s=0.001,
        jitter_s=0.0,
        loss=0.0,
        duplication=0.0,
        zombies=0.0,
        fault_every_s={},
        strike_chance={},
        change_every_s=None,
        transfer_every_s=None,
        priorities=False,
        fewest_voters=1,
        clock_rates=script.clocks,
        turn_delay_s=0.00001,
        save_time_s=0.0001,
        damaged_snapshots=0.0,
        clients=0,
        sessions=0.0,
        readers=0,
        think_time_s=1.0,
        patience_s=MAX_WAIT_S,
        encode_messages=False,
        unary_calls=False,
        schedule=(),
    )
