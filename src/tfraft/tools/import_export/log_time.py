"""Converts expiry times for a cluster whose log time is ahead of the clock (see `node/clock.py`).

Such a cluster would reach the dates of a source too early, and refuses the nearer ones (`store/dates.py`). So an import
sends durations instead. The dates that the cluster returns, or has in a backup, are converted back to the clock.
"""

import time
from typing import Any

from tfraft.node.clock import RATE_AHEAD, WARN_AHEAD_S
from tfraft.node.reporting.status import NodeStatus
from tfraft.store.dates import with_duration
from tfraft.support.record import record
from tfraft.tools.import_export.parts import Words


@record
class LogTimeAhead:
    """Log time was `log_ms` when our clock showed `wall_ms`. It runs more slowly until the two meet."""

    wall_ms: float
    log_ms: float

    def to_log(self, date_ms: float) -> int:
        """The log time at this date of the clock."""
        return round(max(date_ms, self.log_ms + RATE_AHEAD * (date_ms - self.wall_ms)))

    def to_wall(self, log_ms: int) -> int:
        """The inverse of `to_log`."""
        return round(min(log_ms, self.wall_ms + (log_ms - self.log_ms) / RATE_AHEAD))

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
    return LogTimeAhead(1000 * time.time(), 1000 * (status.clock_s + status.log_time_ahead_s))
