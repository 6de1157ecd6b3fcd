"""LATENCY: reports the durations of commands, from their arrival until their reply, and the latest spikes.

As in Redis, a latency spike is a command that took at least latency-monitor-threshold; the slow log records it. Redis
records spikes for several kinds of events. Here, the only event is `command`.
"""

from itertools import accumulate
from typing import Final

from tfraft.adapters.security.rank import Rank
from tfraft.node.reporting.counters import BOUNDS_S, Histogram
from tfraft.resp.commands.declaration import ConnectionDeclarations
from tfraft.resp.commands.texts import verbatim
from tfraft.resp.state import ClientState
from tfraft.resp.statistics import Statistics
from tfraft.store import replies

command = ConnectionDeclarations("server")
command.container("LATENCY", "A container for commands about the durations of commands.")

_EVENT: Final = b"command"
_BOUNDS_US: Final = [round(1e6 * bound_s) for bound_s in (*BOUNDS_S, 2 * BOUNDS_S[-1])]
"""The upper bounds of the histogram's buckets. The last bucket is unbounded, and is shown as twice the bound before."""


def timed_commands(statistics: Statistics) -> dict[str, str]:
    """The commands with at least one timed call: maps the name that Redis shows to the name in `statistics`."""
    timed = sorted(name for name, times in statistics.times.items() if any(times.counts))
    return {name.lower().replace(" ", "|"): name for name in timed}


def percentile_us(times: Histogram, percent: float) -> int:
    """The upper bound of the bucket that has this percentile."""
    needed = sum(times.counts) * percent / 100
    return next(bound for bound, count in zip(_BOUNDS_US, accumulate(times.counts), strict=True) if count >= needed)


@command("LATENCY HISTOGRAM [command …]", arity=-2, flags="admin noscript loading stale", rank=Rank.READ)
def histogram(client: ClientState, args: list[bytes]) -> bytes:
    """Return for each command how many calls took up to so many microseconds, estimated from a sample."""
    statistics = client.server.statistics
    asked = {word.decode(errors="replace").lower() for word in args[2:]}
    histograms = {}
    for shown, name in timed_commands(statistics).items():
        container, _, _ = shown.partition("|")
        if not asked or shown in asked or container in asked:
            calls = max(statistics.calls.get(name, 0), 1)
            histograms[shown.encode()] = _histogram(statistics.times[name], calls)
    return replies.named_map(histograms)


def _histogram(times: Histogram, calls: int) -> bytes:
    """The cumulative histogram of the sampled `times`, scaled up to the total number of `calls`."""
    buckets = [
        replies.integer(bound_us) + replies.integer(total * calls // sum(times.counts))
        for bound_us, count, total in zip(_BOUNDS_US, times.counts, accumulate(times.counts), strict=True)
        if count
    ]
    by_bound = b"%%%d\r\n%b" % (len(buckets), b"".join(buckets))
    return replies.named_map({b"calls": replies.integer(calls), b"histogram_usec": by_bound})


@command("LATENCY DOCTOR", arity=2, flags="admin noscript loading stale", rank=Rank.READ)
def doctor(client: ClientState, args: list[bytes]) -> bytes:
    """Return where to look for the causes of delays."""
    return verbatim("Run `tf-raft doctor`: it reports slow commands, disks and links. SLOWLOG GET has the commands.\n")


@command("LATENCY HISTORY event", arity=3, flags="admin noscript loading stale", rank=Rank.READ)
def history(client: ClientState, args: list[bytes]) -> bytes:
    """Return the times and durations of the latest spikes. The only event is `command`."""
    spikes = client.server.gateway.slow_log.spikes if args[2] == _EVENT else {}
    return replies.array([replies.integers(spike) for spike in spikes.items()])


@command("LATENCY LATEST", arity=2, flags="admin noscript loading stale", rank=Rank.READ)
def latest(client: ClientState, args: list[bytes]) -> bytes:
    """Return the time and the duration of the latest spike, and the longest duration."""
    log = client.server.gateway.slow_log
    if not log.spikes:
        return replies.array([])
    latest_second = next(reversed(log.spikes))
    numbers = (latest_second, log.spikes[latest_second], log.longest_ms)
    return replies.array([replies.array([replies.bulk(_EVENT), *map(replies.integer, numbers)])])


@command("LATENCY RESET [event …]", arity=-2, flags="admin noscript loading stale", rank=Rank.ADMIN)
def reset(client: ClientState, args: list[bytes]) -> bytes:
    """Delete the spikes. Returns the number of events that had any."""
    spikes = client.server.gateway.slow_log.spikes
    events = args[2:] or [_EVENT]
    if not spikes or _EVENT not in events:
        return replies.integer(0)
    spikes.clear()
    return replies.integer(1)
