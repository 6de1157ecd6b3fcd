"""Statuses of servers a, b, c and so on, for tests in which only some of them answer."""

from dataclasses import replace

from tests.support.node_lab import Lab

RECENT_S = 0.1
SILENT_S = 0.6
"""Longer than several heartbeat intervals, but too short for a leader to step down, or a follower to campaign."""


def status_of(server, voters, **heard_s):
    """The status of `server` under the leader a. `heard_s` has the time since its last message from each server."""
    return replace(
        Lab().lead().node.status(),
        server_id=server,
        role="leader" if server == "a" else "follower",
        voters={voter: f"{voter}:1" for voter in voters},
        peers=[],
        heard_s=heard_s,
    )
