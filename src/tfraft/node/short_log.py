"""Keeps the log short if each save rewrites all of it, as with `LocalStateManager`.

With the usual limits, 7,000 writes of one key would write 13 GB. With large values, saving a vote would take longer
than the election timeout.
"""

import logging
from dataclasses import replace
from typing import Any, Final

from tfraft.core.config import RaftConfig
from tfraft.core.state import RaftState
from tfraft.node.service.store_service import DEFAULT_MACHINE
from tfraft.node.settings import NodeSettings
from tfraft.ports import HasSnapshotFiles

logger = logging.getLogger(__name__)


SNAPSHOT_LIMITS: Final = {"snapshot_log_entries": 500, "snapshot_log_bytes": 4 << 20}
KEEP_LIMITS: Final = {"keep_entries": 100, "keep_bytes": 1 << 20}
LONG_LOG_ENTRIES: Final = 2_000
LONG_LOG_BYTES: Final = 8 << 20


def rewrites_log(state: object) -> bool:
    """Whether each save of this state manager writes the whole log."""
    return getattr(state, "rewrites_log", False)


def limits_for(
    state: object, snapshots: object, machine: object, config: RaftConfig, settings: NodeSettings, server_id: str = ""
) -> tuple[RaftConfig, NodeSettings]:
    """The settings of a node with these parts.

    The log is shortened early only if snapshots are known to replace it. Other snapshot stores may not be durable, and
    the `snapshot` of a user's state machine may still be a stub. Servers that share their snapshot files by mistake
    would delete each other's."""
    if not (rewrites_log(state) and isinstance(snapshots, HasSnapshotFiles) and type(machine) is DEFAULT_MACHINE):
        return config, settings
    if hasattr(snapshots, "may_be_shared") and snapshots.may_be_shared(server_id):
        return config, settings
    return with_short_log(config, settings)


def current_limits(
    state: object, snapshots: object, machine: object, raft: RaftState, settings: NodeSettings | None
) -> NodeSettings:
    """The settings of a running node. They change if another server begins to share its snapshot files."""
    _, limits = limits_for(state, snapshots, machine, raft.config, settings or NodeSettings(), raft.server_id)
    return limits


def with_short_log(config: RaftConfig, settings: NodeSettings) -> tuple[RaftConfig, NodeSettings]:
    """Lower each limit of the log that the user has not set."""
    return _with_defaults(config, KEEP_LIMITS), _with_defaults(settings, SNAPSHOT_LIMITS)


def _with_defaults[Limits: (RaftConfig, NodeSettings)](chosen: Limits, defaults: dict[str, Any]) -> Limits:
    usual = type(chosen)()
    # With `==`, a limit that the user has set to the usual number would count as not set.
    unset = {name: value for name, value in defaults.items() if getattr(chosen, name) is getattr(usual, name)}
    return replace(chosen, **unset)


class LongLogWarning:
    """Warns once if a log that each save rewrites has become long, unless it has limits of its own."""

    def __init__(self, state: object, settings: NodeSettings, *, has_snapshots: bool) -> None:
        usual = NodeSettings()
        has_limits = any(getattr(settings, name) is not getattr(usual, name) for name in SNAPSHOT_LIMITS)
        self.is_pending = rewrites_log(state) and not (has_snapshots and has_limits)

    def check(self, raft: RaftState) -> None:
        """Warn if the log is long now."""
        log = raft.log
        entries = log.last_index - log.base_index
        if entries >= LONG_LOG_ENTRIES or log.size_bytes(log.base_index + 1, log.last_index) >= LONG_LOG_BYTES:
            self.is_pending = False
            logger.warning(
                "%s rewrites its whole JSON log at each save, so writes get slower and elections may fail: see "
                '"State in JSON files" in docs/reference/limits.md',
                raft.server_id,
            )
