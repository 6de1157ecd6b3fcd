"""Finds where the progress of a stalled run has ended, and what has been missing since then.

A stall is proved only after thousands of events that repeat each other, so its last event says nothing about its cause.
The search goes back to the last event that was new, and checks the later events for what progress needs: each
server has a timer, a leader keeps sending, requests get replies, followers store entries, and the leader acts on that.

It runs only for a failure that is explained. It uses the senders and targets of messages, but never the contents of
messages or saves, which grading does not have.
"""

from collections import defaultdict
from collections.abc import Sequence
from itertools import takewhile
from typing import Final

from tfraft.course.final.network import Handled, NodeNetwork
from tfraft.course.final.scenarios.long_logs import MIN_ENTRY_BYTES
from tfraft.course.final.symptoms import (
    FLOOD,
    FOLLOWER_TIMES_OUT,
    LEADER_TIMES_OUT,
    NO_ANSWER,
    NO_COMMIT,
    NO_ELECTION,
    NO_HEARTBEAT,
    NO_LEADER,
    NO_REPAIR,
    NO_REPLY,
    NO_TIMER,
    NOT_SENT,
    TIMER_NEVER_ELAPSES,
    UNSTABLE,
    Finding,
)
from tfraft.course.final.values import size_of
from tfraft.course.server import CANDIDATE, LEADER
from tfraft.record import record
from tfraft.trace.step import Step

_STALLS: Final = (NO_LEADER, UNSTABLE, NO_ANSWER, FLOOD)
_OFTEN: Final = 5
"""A server may leave a few messages without a reply, such as those of an earlier term."""
_HEARTBEAT_MS: Final = 140
"""A longer silence of the leader can exceed the usual election timeout of 150 ms."""


@record
class Stall:
    """Where progress has ended, and what shows there. Moments are numbers of events, as in a `Finding`.

    `last_timer` is the moment since which a server has had no timer, or else 0. `advice` may be empty."""

    moment: int
    facts: str
    advice: str = ""
    last_timer: int = 0


@record
class _CallSummary:
    """A call of the student's code. `has_stored` is true if its shown log, or else the size of its save, says so."""

    moment: int
    now_ms: int
    server: str
    sender: str | None
    targets: frozenset[str]
    role_before: str
    role: str
    has_stored: bool
    sets_timer: bool
    timers: int

    def becomes(self, role: str) -> bool:
        return self.role == role and self.role_before != role

    @property
    def time(self) -> str:
        return f"{self.now_ms / 1000:.2f} s"


def stall_of(world: NodeNetwork, finding: Finding) -> Stall | None:
    """None unless the finding is a stall."""
    if finding.symptom not in _STALLS:
        return None
    run = _StalledRun(world, finding)
    if finding.advice not in ("", NO_ELECTION):  # The finding already says what is missing.
        found = None
    elif finding.symptom is UNSTABLE or run.has_many_leaders():
        found = run.unseated_leader()
    elif finding.symptom is NO_LEADER:
        found = run.without_timer(world.names) or run.without_reply() or run.without_election()
    elif finding.symptom is NO_ANSWER:
        found = run.without_timer(run.leaders()) or run.without_reply() or run.without_commit()
    else:
        found = None
    return found or run.last_news()


class _StalledRun:
    """Each method returns a stall if the run shows what it is named after."""

    def __init__(self, world: NodeNetwork, finding: Finding) -> None:
        events = world.events[: finding.end]
        self._acts = _acts_of(events)
        self._lives: dict[str, list[_CallSummary]] = defaultdict(list)
        """The calls of each running server since its start."""
        self._cuts: set[tuple[str, str]] = set()
        self._calm_from = 0
        """The moment of the last fault, or of the last answer."""
        for moment, event in enumerate(events, 1):
            if moment in self._acts:
                self._lives[self._acts[moment].server].append(self._acts[moment])
            elif isinstance(event, Step) and event.action in ("Fault", "Heal", "Crash", "Restart", "Reply"):
                self._calm_from = moment
                if event.network is not None:
                    self._cuts = {(source, target) for source, target in event.network.cuts}
                if event.action == "Crash" and event.node is not None:
                    self._lives.pop(event.node, None)
        self._calm = [act for act in self._acts.values() if act.moment > self._calm_from]
        self._late = self._calm[len(self._calm) // 2 :]
        open_calls = [call for call in world.calls if call.sent_at[0] <= finding.end < call.answered_at]
        self._asked_at = max((call.sent_at[0] for call in open_calls), default=finding.end)

    def leaders(self) -> list[str]:
        """The servers that lead in the end, and are active."""
        active = {act.server for act in self._calm}
        return [name for name, life in self._lives.items() if life[-1].role == LEADER and name in active]

    def has_many_leaders(self) -> bool:
        """Whether elections are won again and again. Then the symptom depends on when the check happens to look."""
        return sum(act.becomes(LEADER) for act in self._calm) >= _OFTEN

    def last_news(self) -> Stall | None:
        """The last change of a role that is the first of its kind since the last fault, or else the first call."""
        firsts: dict[tuple[str, str], _CallSummary] = {}
        for act in self._calm:
            if act.role != act.role_before:
                firsts.setdefault((act.role_before, act.role), act)
        if firsts:
            last = list(firsts.values())[-1]
            return Stall(last.moment, f"Progress ends at {last.time}, when {last.server} becomes a {last.role}")
        return Stall(self._calm[0].moment, f"Progress ends at {self._calm[0].time}") if self._calm else None

    def without_timer(self, names: Sequence[str]) -> Stall | None:
        """One of these servers has no timer. The mistake is at its last change of role, or else at its last timer."""
        lives = [life for name, life in self._lives.items() if name in names and not life[-1].timers]
        if not lives:
            return None
        life = max(lives, key=lambda calls: calls[-1].moment)  # Not a server that the scene has cut off.
        name = life[0].server
        with_timer = [place for place, act in enumerate(life) if act.timers]
        if not with_timer:
            facts = f"{name} has no timer: it starts at {life[0].time}, and sets none"
            return Stall(life[0].moment, facts, NO_TIMER, life[0].moment)
        lost = life[with_timer[-1] + 1]
        set_at = max((act.moment for act in life[: with_timer[-1] + 1] if act.sets_timer), default=0)
        changes = [act for act in life if set_at < act.moment <= lost.moment and act.role != act.role_before]
        if not changes:
            facts = f"{name} has no timer: its last one ends at {lost.time}, and it sets no other"
            return Stall(lost.moment, facts, NO_TIMER, lost.moment)
        change = changes[-1]
        facts = f"{name} has no timer: it becomes a {change.role} at {change.time} and sets none"
        if change is not lost:
            facts += f", and its last one ends at {lost.time}"
        return Stall(change.moment, facts, NO_TIMER, lost.moment)

    def without_reply(self) -> Stall | None:
        """A server keeps getting the requests of a leader or a candidate, and sends nothing back."""
        asking = {
            (act.server, target) for act in self._late if act.role in (LEADER, CANDIDATE) for target in act.targets
        }
        for sender, name in sorted(asking):
            life = self._lives.get(name, [])
            replies = [act.moment for act in life if sender in act.targets and act.role not in (LEADER, CANDIDATE)]
            since = max([self._calm_from, *replies])
            ignored = [act for act in life if act.sender == sender and act.moment > since]
            if len(ignored) >= _OFTEN and not any(sender in act.targets or act.role == LEADER for act in ignored):
                first = ignored[0]
                facts = f"From {first.time} on, {name} gets {len(ignored):,} messages from {sender}, and answers none"
                return Stall(first.moment, facts, NO_REPLY)
        return None

    def without_election(self) -> Stall | None:
        """Messages keep the timer of a follower from elapsing, or else candidates ask in vain."""
        candidates = {act.server for act in self._late if act.role == CANDIDATE and act.targets and not act.sender}
        for name in self._lives:
            late = [act for act in self._late if act.server == name]
            delays = [act for act in late if act.sender and act.sets_timer]
            if not candidates and len(delays) >= _OFTEN:
                first = next(act for act in self._calm if _is_alike(act, delays[-1]) and act.sets_timer)
                facts = f"From {first.time} on, the messages of {first.sender} make {name} set a timer again and again"
                return Stall(first.moment, facts, TIMER_NEVER_ELAPSES)
        votes = [act for act in self._calm if act.sender in candidates and act.sender in act.targets]
        if not votes:
            return None
        first = votes[0]
        facts = f"From {first.time} on, candidates get replies, such as that of {first.server}, but none of them wins"
        return Stall(first.moment, facts)

    def unseated_leader(self) -> Stall | None:
        """The first election that begins although there is a leader."""
        leader: _CallSummary | None = None
        for act in self._acts.values():
            is_election = act.becomes(CANDIDATE) and act.moment > self._calm_from
            stall = self._cause_of_election(act, leader.server) if leader and is_election else None
            if stall is not None:
                return stall
            if act.role == LEADER:
                leader = act
            elif leader is not None and leader.server == act.server:
                leader = None
        return None

    def _cause_of_election(self, election: _CallSummary, leader: str) -> Stall | None:
        name = election.server
        if name == leader:
            return Stall(election.moment, f"{name} leads, and starts an election at {election.time}", LEADER_TIMES_OUT)
        earlier = [act for act in self._calm if act.moment < election.moment]
        own = [act for act in reversed(earlier) if act.server == leader]
        led = list(takewhile(lambda act: act.role == LEADER, own))
        if not led or (leader, name) in self._cuts:
            return None
        last = next((act for act in led if name in act.targets), led[-1])
        if election.now_ms - last.now_ms > _HEARTBEAT_MS:
            facts = f"{leader} leads, but sends nothing to {name} between {last.time} and {election.time}"
            return Stall(last.moment, f"{facts}, when {name} starts an election", NO_HEARTBEAT)
        received = [
            act for act in earlier if (act.server, act.sender) == (name, leader) and act.moment > led[-1].moment
        ]
        if not received:
            return None  # It has timed out before any message of this leader arrived.
        facts = (
            f"{name} hears from the leader {leader} at {received[-1].time}, yet starts an election at {election.time}"
        )
        return Stall(received[-1].moment, facts, FOLLOWER_TIMES_OUT)

    def without_commit(self) -> Stall | None:
        """The leader does not send the latest request, a follower does not store it, or it is never committed."""
        for leader in self.leaders():
            after = [act for act in self._acts.values() if act.moment > max(self._asked_at, self._calm_from)]
            own = [act for act in after if act.server == leader and act.role == LEADER]
            followers = [name for name in self._lives if name != leader and (leader, name) not in self._cuts]
            if not any(act.has_stored for act in own):
                continue  # It neither saves nor shows its log.
            stored_at = {act.server: act.moment for act in reversed(after) if act.has_stored and act.sender == leader}
            for name in followers:
                replies = [act for act in own if act.sender == name]
                if not any(name in act.targets for act in own):
                    facts = f"{leader} leads, but sends nothing to {name} from {own[0].time} on"
                    return Stall(own[0].moment, facts, NOT_SENT)
                if name not in stored_at and len(replies) >= _OFTEN:
                    facts = f"From {replies[0].time} on, {leader} hears {len(replies):,} times from {name}"
                    return Stall(replies[0].moment, f"{facts}, which never stores the request", NO_REPAIR)
            confirmed: dict[str, _CallSummary] = {}
            for act in own:
                if act.sender in stored_at and act.moment > stored_at[act.sender]:
                    confirmed.setdefault(act.sender, act)
            if confirmed:
                last = list(confirmed.values())[-1]
                facts = f"At {last.time}, {leader} hears from {last.sender}, which has stored entries, too"
                return Stall(last.moment, f"{facts}, but no answer follows", NO_COMMIT)
        return None


def _is_alike(one: _CallSummary, other: _CallSummary) -> bool:
    return (one.server, one.sender) == (other.server, other.sender)


def _acts_of(events: Sequence[Step | Handled]) -> dict[int, _CallSummary]:
    """The calls that have returned, by their moments."""
    acts: dict[int, _CallSummary] = {}
    roles: dict[str, str] = {}
    sizes: dict[str, int] = {}
    log_ends: dict[str, tuple[int, list[int]]] = {}
    for moment, event in enumerate(events, 1):
        if not isinstance(event, Handled) or event.turn is None:
            continue
        name = event.server
        turn = event.turn
        saves = [value for kind, _, value in turn.effects if kind == "save"]
        has_stored = False
        if turn.shown is not None:
            log_end = turn.shown.snapshot_index + len(turn.shown.terms), turn.shown.terms[-1:]
            has_stored = log_end != log_ends.get(name, log_end)
            log_ends[name] = log_end
        elif saves and name not in log_ends:
            size = size_of(saves[-1])
            has_stored = abs(size - sizes.get(name, size)) >= MIN_ENTRY_BYTES
            sizes[name] = size
        acts[moment] = _CallSummary(
            moment=moment,
            now_ms=event.now_ms,
            server=name,
            sender=event.received.source if event.received else None,
            targets=frozenset(packet.target for packet in event.sent),
            role_before=roles.get(name, turn.role),
            role=turn.role,
            has_stored=has_stored,
            sets_timer=any(kind == "timer" and ms is not None for kind, _, ms in turn.effects),
            timers=event.timers,
        )
        roles[name] = turn.role
    return acts
