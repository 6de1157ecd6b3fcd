"""Passes over snapshots that the log of a starting server neither reaches nor needs.

A snapshot can be ahead of the log for two reasons, and the files do not tell which:

* The server crashed between storing the snapshot and its next save. It has acknowledged nothing beyond its log, since
  replies wait for that save. So it may start from the log, and get the snapshot again.
* An older copy was laid over the directory, and the later snapshot stayed. If this happened to all servers, those
  without such a snapshot can elect a leader, which gives other entries to the same indexes. A server that had started
  from its snapshot would take them for entries that it has, and keep different data for ever.

Starting from the log is right in both cases. It is impossible only if the log begins after all other snapshots. A copy
would have brought its own, so that is a crash, and `recover` in core/raft.py continues from the snapshot.
"""

import logging

from tfraft.core.configuration import ServerId
from tfraft.core.effects import Saved
from tfraft.core.raft import log_reaches
from tfraft.core.state import configurations_in
from tfraft.ports import PassesOverSnapshots

logger = logging.getLogger(__name__)


def pass_over_unreached(saved: Saved, snapshots: object, server_id: ServerId) -> None:
    """Make `snapshots.load` return a snapshot that the log continues, or none, if the server can start that way."""
    if not isinstance(snapshots, PassesOverSnapshots):  # No store, or a user's own with only the required methods.
        return
    if saved.repairing or _needs_no_other_server(saved, server_id):
        return
    bases = snapshots.stored()
    start_index = max((base.index for base in bases if log_reaches(saved, base)), default=0)
    if start_index < saved.base.index:
        return
    unreached = [base for base in bases if base.index > start_index]
    if any(base.configuration.members == (server_id,) for base in unreached):
        return  # No other server has these writes, so `check_consistency` refuses to start.
    for base in unreached:
        place = snapshots.pass_over(base)
        logger.warning(
            "%s does not use its snapshot of index %d, which its log does not reach. After a crash, that is harmless. "
            "If older files were copied over its own, it has gone back to their time%s",
            server_id,
            base.index,
            f". The snapshot is kept as {place}" if place else "",
        )


def _needs_no_other_server(saved: Saved, server_id: ServerId) -> bool:
    """Whether the server could elect itself by its log. Without its snapshot, it would forget the servers that have
    joined since, and answer as a second cluster."""
    in_log = [configuration for _, configuration in configurations_in(saved.entries, saved.base.index + 1)]
    latest = in_log[-1] if in_log else saved.base.configuration
    return latest.can_elect({server_id})
