"""Converts the events of nodes to steps of a trace (see `trace/step.py`).

This is needed for events outside Raft, and for periods in which no trace was recorded.
"""

from typing import Final

from tfraft.node.reporting.status import Event, EventKind
from tfraft.trace.step import DOWN, Changes, Step

# The action in a trace for each kind of event.
_ACTIONS: Final = {
    EventKind.STARTED: "Restart",
    EventKind.CANDIDATE: "Timeout",
    EventKind.VOTED: "HandleRequestVoteRequest",
    EventKind.REFUSED_VOTE: "HandleRequestVoteRequest",
    EventKind.LEADER: "BecomeLeader",
    EventKind.FOLLOWER: "Follow",
    EventKind.CONFIGURATION: "ChangeConfiguration",
    EventKind.TRANSFER: "TimeoutNow",
    EventKind.SNAPSHOT: "Snapshot",
    EventKind.REMOVED: "Stop",
    EventKind.DAMAGED: "Damage",
    EventKind.REPAIRED: "Repair",
    EventKind.STORAGE_FAILED: "Crash",
    EventKind.STOPPED: "Stop",
    EventKind.RETURNED: "Resume",
}
# The role of a node after an event, if the kind of event determines it.
_ROLES: Final = {
    EventKind.STARTED: "follower",
    EventKind.RETURNED: "follower",
    EventKind.CANDIDATE: "candidate",
    EventKind.LEADER: "leader",
    EventKind.FOLLOWER: "follower",
}
STOP_KINDS: Final = (EventKind.REMOVED, EventKind.STORAGE_FAILED, EventKind.STOPPED)
"""The events after which a node is stopped."""

OUTSIDE_RAFT: Final = frozenset(
    {*STOP_KINDS, EventKind.STARTED, EventKind.RETURNED, EventKind.SNAPSHOT, EventKind.DAMAGED, EventKind.REPAIRED}
)
"""Events outside the Raft algorithm, for which a trace has no steps."""


def step_of(event: Event) -> Step:
    """The event as a step, with its time in seconds since 1970."""
    state: Changes = {"term": event.term}
    if event.kind in STOP_KINDS:
        state = {**DOWN, "paused": False}
    elif event.kind in _ROLES:
        state = {"term": event.term, "role": _ROLES[event.kind]}
    action = "Crash" if event.kind is EventKind.STOPPED and event.is_fault else _ACTIONS[event.kind]
    return Step(event.at_s, action, event.server_id, state, text=event.text, section=event.section)
