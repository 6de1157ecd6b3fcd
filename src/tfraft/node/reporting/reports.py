"""The fields of a node's status that come from the server program around the node (`tfraft.server`)."""

from collections.abc import Callable, Iterable
from dataclasses import replace

from tfraft.core.configuration import ServerId
from tfraft.node.reporting.status import NodeStatus, SetupProblem


class ServerReports:
    """The sources of these fields of `NodeStatus`. For a node that runs without `tfraft.server`, they stay empty."""

    def __init__(self, started_at: float) -> None:
        self._started_at = started_at
        self.setup_checks: list[Callable[[], Iterable[SetupProblem]]] = []
        self.shared_settings: Callable[[], dict[str, str]] = dict
        self.why_not_ready: Callable[[], str] = lambda: ""
        self.unreached_at: dict[ServerId, float] = {}
        """For each voter to which the last attempt to connect has failed: when that attempt began."""

    def added_to(self, status: NodeStatus, now: float) -> NodeStatus:
        """The status with these fields."""
        return replace(
            status,
            setup_problems=[problem for check in self.setup_checks for problem in check()],
            shared_settings=self.shared_settings(),
            why_not_ready=self.why_not_ready(),
            unreached_s={server: now - at for server, at in self.unreached_at.items()},
            uptime_s=now - self._started_at,
        )
