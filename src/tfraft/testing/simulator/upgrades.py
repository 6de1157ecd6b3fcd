"""An operator who upgrades servers to an invented next release, and rolls them back, while all other faults go on.

The next release (`NextStore`) has a new command, and changes the effect of all others. If servers switched at
different indexes, or an old one applied entries of the new version, their states would differ.
"""

from collections.abc import Mapping
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.core.requests import Answer, AnswerStatus, ClientRequest
from tfraft.store import codec
from tfraft.testing.simulator.random_streams import RandomStreams, about, pick
from tfraft.testing.simulator.simulated_host import SimulatedHost
from tfraft.testing.simulator.state_machine_checker import NEXT_COMMAND, NEXT_COUNTER, NEXT_VERSION
from tfraft.testing.simulator.violation import Violation
from tfraft.testing.simulator.virtual_loop import VirtualLoop

ROLLBACKS: Final = 0.3
"""The probability that the operator installs the old release instead of the new one."""
USE_EVERY_S: Final = 0.2
"""The average time between two uses of the new command."""


class UpgradeOperator:
    """Restarts a random server with one of the releases every `every_s` seconds on average; never if that is None."""

    def __init__(
        self, loop: VirtualLoop, streams: RandomStreams, every_s: float | None, hosts: Mapping[ServerId, SimulatedHost]
    ) -> None:
        self._loop = loop
        self._draw = streams.stream("upgrades")
        self._every_s = every_s
        self._hosts = hosts
        self._is_stopped = False
        self._acknowledged = 0

    def begin(self) -> None:
        """Start to replace servers, and to use the new command."""
        if self._every_s is not None:
            self._loop.call_later(about(self._draw, self._every_s), self._replace_one, self._every_s)
            self._use_new_command()

    def stop(self) -> None:
        """Finish the upgrade."""
        self._is_stopped = True
        for host in self._hosts.values() if self._every_s is not None else ():
            if not host.is_upgraded:
                host.install(upgraded=True)

    def what_is_missing(self, leader: SimulatedHost) -> str:
        """Why the upgrade is not complete; empty if it is. Raises Violation if a new command was lost."""
        if self._every_s is None:
            return ""
        if leader.node is None or not leader.node.version.is_newest:
            return f"all servers are upgraded, but the cluster has not moved to version {NEXT_VERSION}"
        reply = leader.query(codec.encode([b"STRLEN", NEXT_COUNTER]))
        if (executed := int(reply[1:])) < self._acknowledged:
            facts = f"{self._acknowledged} new commands were acknowledged, {leader.server_id} has {executed}"
            raise Violation("an upgrade loses no write", facts)
        return ""

    def _replace_one(self, every_s: float) -> None:
        if not self._is_stopped:
            pick(self._draw, list(self._hosts.values())).install(upgraded=self._draw() >= ROLLBACKS)
            self._loop.call_later(about(self._draw, every_s), self._replace_one, every_s)

    def _use_new_command(self) -> None:
        if self._is_stopped:
            return
        host = pick(self._draw, list(self._hosts.values()))
        if host.node is not None:
            host.call("new command", host.node.request, ClientRequest(NEXT_COMMAND), self._on_answer)
        self._loop.call_later(about(self._draw, USE_EVERY_S), self._use_new_command)

    def _on_answer(self, answer: Answer) -> None:
        self._acknowledged += answer.status is AnswerStatus.OK and not answer.response.startswith(b"-")
