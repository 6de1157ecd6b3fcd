"""Converts expiry times for a cluster whose log time is ahead of the clock (see `node/clock.py`).

A leader of 0.14.0 or earlier would reach the dates of a source too early, and refuses the nearer ones. So an import
sends durations instead. The dates that the cluster returns, or has in a backup, are converted back to the clock.
"""

import time
from typing import Any

from tfraft.node.clock import RATE_AHEAD, WARN_AHEAD_S
from tfraft.node.reporting.status import NodeStatus
from tfraft.store.dates import TimeAhead, with_duration
from tfraft.tools.import_export.parts import Words


class LogTimeAhead(TimeAhead):
    """Log time was `log_ms` when our clock showed `wall_ms`."""

    def convert_write(self, words: Words) -> Words:
        """The command with a duration in place of its date, if it has one that is still to come."""
        now_ms = self.to_log(time.time() * 1000)
        return with_duration(words, lambda date_ms: self.to_log(date_ms) - now_ms)

    def convert_reply(self, words: Words, reply: Any) -> Any:
        """The reply to a read, with its dates by the clock. Negative numbers are no dates."""
        if words[0] not in (b"PEXPIRETIME", b"HPEXPIRETIME"):
            return reply
        if isinstance(reply, list):
            return [self.convert_reply(words, item) for item in reply]
        return self.to_wall(reply) if isinstance(reply, int) and reply > 0 else reply


def log_time_ahead(status: NodeStatus | None) -> LogTimeAhead | None:
    """The conversion for the cluster of this server; None if its log time is not ahead."""
    if status is None or status.log_time_ahead_s < WARN_AHEAD_S:
        return None
    return LogTimeAhead(1000 * time.time(), 1000 * (status.clock_s + status.log_time_ahead_s), RATE_AHEAD)
