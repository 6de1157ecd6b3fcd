"""Explains a stall, a run that makes no progress: finds where progress ended, and what was missing after that.

A stall is proved only after thousands of events that repeat each other, so its last event says nothing about its cause.
The search goes back to the last event that was new, and checks the later events for what progress needs: each
server has a timer, a leader keeps sending, requests get replies, followers store entries, and the leader acts on that.

It runs only for a failure that is explained. It uses the senders and targets of messages, but never the contents of
messages or saves, which grading does not have.
"""

from collections import defaultdict
from collections.abc import Sequence
from itertools import pairwise, takewhile
from typing import Final

from tfraft.learn.course.final.network import Handled, NodeNetwork
from tfraft.learn.course.final.scenarios.directed_network import RETRY_MS
from tfraft.learn.course.final.scenarios.long_logs import MIN_ENTRY_BYTES
from tfraft.learn.course.final.symptoms import (
    FLOOD,
    FOLLOWER_TIMES_OUT,
    LEADER_TIMES_OUT,
    LONG_TIMER,
    NO_ANSWER,
    NO_COMMIT,
    NO_ELECTION,
    NO_HEARTBEAT,
    NO_LEADER,
    NO_REPAIR,
    NO_REPLY,
    NO_TIMER,
    NOT_APPLIED,
    NOT_SENT,
    ONE_BEHIND,
    TIMER_NEVER_ELAPSES,
    UNSTABLE,
    Finding,
)
from tfraft.learn.course.final.values import size_of
from tfraft.learn.course.server import CANDIDATE, LEADER
from tfraft.support.record import record
from tfraft.trace.step import Step

_STALLS: Final = (NO_LEADER, UNSTABLE, NO_ANSWER, FLOOD)
_MIN_REPETITIONS: Final = 5
"""How often something must happen to count as a pattern. A correct server may leave a few messages without a reply,
such as messages of an earlier term."""
_HEARTBEAT_MS: Final = 140
"""A longer silence of the leader can exceed the usual election timeout of 150 ms."""
_LONG_TIMER_MS: Final = 5_000


@record
class Stall:
    """The moment at which progress has ended, and the facts about it. A moment is a count of events.

    `last_timer` is the moment since which a server has had no timer, or else 0. `advice` may be empty."""

    moment: int
    facts: str
    advice: str = ""
    last_timer: int = 0


@record
class _CallSummary:
    """A call of the student's code.

    `has_stored` says whether the end of the shown log has changed or, without a shown log, the size of the saved value.
    """

    moment: int
    now_ms: int
    server: str
    sender: str | None
    targets: frozenset[str]
    role_before: str
    role: str
    has_stored: bool
    has_committed_all: bool
    timers_set_ms: list[float]
    timers: int

    @property
    def sets_timer(self) -> bool:
        return bool(self.timers_set_ms)

    def becomes(self, role: str) -> bool:
        return self.role == role and self.role_before != role

    @property
    def time(self) -> str:
        return f"{self.now_ms / 1000:.2f} s"


def stall_of(world: NodeNetwork, finding: Finding) -> Stall | None:
    """The explanation of a finding that is a stall, or follows from one. None for other findings."""
    if late := _late_answers(world, finding):
        return late
    if finding.symptom not in _STALLS:
        return None
    run = _StalledRun(world, finding)
    if finding.advice not in ("", NO_ELECTION):  # The finding already says what is missing.
        found = None
    elif finding.symptom is UNSTABLE or run.has_many_leaders():
        found = run.needless_election()
    elif finding.symptom is NO_LEADER:
        found = run.without_timer(world.names) or run.with_long_timer() or run.without_reply() or run.without_election()
    elif finding.symptom is NO_ANSWER:
        found = run.without_timer(run.leaders()) or run.without_reply() or run.without_commit()
    else:
        found = None
    return found or run.last_new_role_change()


def _late_answers(world: NodeNetwork, finding: Finding) -> Stall | None:
    """In a run without faults, most answers have waited for another request.

    Clients then repeat their requests, so the symptom can be anything, even a wrong answer."""
    if not world.is_calm(finding.end):
        return None
    times_ms = {at: round(1000 * event.t) for at, event in enumerate(world.events, 1) if isinstance(event, Step)}
    requests = sorted(at for call in world.calls for at in call.sent_at)
    after_a_wait = [at for before, at in pairwise(requests) if times_ms[at] - times_ms[before] >= RETRY_MS]
    answered = [call for call in world.calls if call.answered_at <= finding.end]
    late = [call for call in answered if any(call.sent_at[0] < at < call.answered_at for at in after_a_wait)]
    # A single late answer proves nothing, because a new leader may ignore requests.
    if len(late) < 2 or 2 * len(late) <= len(answered):
        return None
    return Stall(after_a_wait[0], "The leader answered only after the next request had arrived", ONE_BEHIND)


class _StalledRun:
    """The calls of a stalled run. Each method that returns a `Stall` looks for one cause, and may return None."""

    def __init__(self, world: NodeNetwork, finding: Finding) -> None:
        events = world.events[: finding.end]
        self._summaries = _summaries_of(events)
        self._calls_since_start: dict[str, list[_CallSummary]] = defaultdict(list)
        """The calls of each running server since its start."""
        self._cuts: set[tuple[str, str]] = set()
        self._calm_from = 0
        """The moment of the last fault, or of the last answer."""
        for moment, event in enumerate(events, 1):
            if moment in self._summaries:
                self._calls_since_start[self._summaries[moment].server].append(self._summaries[moment])
            elif isinstance(event, Step) and event.action in ("Fault", "Heal", "Crash", "Restart", "Reply"):
                self._calm_from = moment
                if event.network is not None:
                    self._cuts = {(source, target) for source, target in event.network.cuts}
                if event.action == "Crash" and event.node is not None:
                    self._calls_since_start.pop(event.node, None)
        self._calm_calls = [call for call in self._summaries.values() if call.moment > self._calm_from]
        """The calls since the last fault or answer."""
        self._late_calls = self._calm_calls[len(self._calm_calls) // 2 :]
        """The second half of these calls."""
        open_calls = [call for call in world.calls if call.sent_at[0] <= finding.end < call.answered_at]
        self._asked_at = max((call.sent_at[0] for call in open_calls), default=finding.end)

    def leaders(self) -> list[str]:
        """The servers that lead in the end, and are active."""
        active = {call.server for call in self._calm_calls}
        return [
            name
            for name, server_calls in self._calls_since_start.items()
            if server_calls[-1].role == LEADER and name in active
        ]

    def has_many_leaders(self) -> bool:
        """Whether elections are won again and again. Then the symptom depends on when the check happens to look."""
        return sum(call.becomes(LEADER) for call in self._calm_calls) >= _MIN_REPETITIONS

    def last_new_role_change(self) -> Stall | None:
        """The last kind of role change that is new since the last fault. Without one, the first call since then."""
        firsts: dict[tuple[str, str], _CallSummary] = {}
        for call in self._calm_calls:
            if call.role != call.role_before:
                firsts.setdefault((call.role_before, call.role), call)
        if firsts:
            last = list(firsts.values())[-1]
            return Stall(last.moment, f"Progress ends at {last.time}, when {last.server} becomes a {last.role}")
        return (
            Stall(self._calm_calls[0].moment, f"Progress ends at {self._calm_calls[0].time}")
            if self._calm_calls
            else None
        )

    def without_timer(self, names: Sequence[str]) -> Stall | None:
        """One of these servers has no timer. The mistake is at its last change of role, or else at its last timer."""
        without_timers = [
            server_calls
            for name, server_calls in self._calls_since_start.items()
            if name in names and not server_calls[-1].timers
        ]
        if not without_timers:
            return None
        # Not a server that the scene has cut off.
        server_calls = max(without_timers, key=lambda calls: calls[-1].moment)
        name = server_calls[0].server
        with_timer = [position for position, call in enumerate(server_calls) if call.timers]
        if not with_timer:
            facts = f"{name} has no timer: it starts at {server_calls[0].time}, and sets none"
            return Stall(server_calls[0].moment, facts, NO_TIMER, server_calls[0].moment)
        lost = server_calls[with_timer[-1] + 1]
        set_at = max((call.moment for call in server_calls[: with_timer[-1] + 1] if call.sets_timer), default=0)
        changes = [
            call for call in server_calls if set_at < call.moment <= lost.moment and call.role != call.role_before
        ]
        if not changes:
            facts = f"{name} has no timer: its last one ends at {lost.time}, and it sets no other"
            return Stall(lost.moment, facts, NO_TIMER, lost.moment)
        change = changes[-1]
        facts = f"{name} has no timer: it becomes a {change.role} at {change.time} and sets none"
        if change is not lost:
            facts += f", and its last one ends at {lost.time}"
        return Stall(change.moment, facts, NO_TIMER, lost.moment)

    def with_long_timer(self) -> Stall | None:
        """A candidate has begun its last election with a timeout of many seconds."""
        for name, server_calls in self._calls_since_start.items():
            last = next((call for call in reversed(server_calls) if call.sets_timer), None)
            if last is None or last.role != CANDIDATE or not last.targets:
                continue
            if (ms := min(last.timers_set_ms)) >= _LONG_TIMER_MS:
                facts = f"At {last.time}, {name} starts an election, and sets its timer to {ms / 1000:,.0f} s"
                return Stall(last.moment, facts, LONG_TIMER)
        return None

    def without_reply(self) -> Stall | None:
        """A server keeps getting the requests of a leader or a candidate, and sends nothing back."""
        asking = {
            (call.server, target)
            for call in self._late_calls
            if call.role in (LEADER, CANDIDATE)
            for target in call.targets
        }
        for sender, name in sorted(asking):
            server_calls = self._calls_since_start.get(name, [])
            replies = [
                call.moment for call in server_calls if sender in call.targets and call.role not in (LEADER, CANDIDATE)
            ]
            since = max([self._calm_from, *replies])
            ignored = [call for call in server_calls if call.sender == sender and call.moment > since]
            if len(ignored) >= _MIN_REPETITIONS and not any(
                sender in call.targets or call.role == LEADER for call in ignored
            ):
                first = ignored[0]
                facts = f"From {first.time} on, {name} gets {len(ignored):,} messages from {sender}, and answers none"
                return Stall(first.moment, facts, NO_REPLY)
        return None

    def without_election(self) -> Stall | None:
        """Messages keep the timer of a follower from elapsing, or else candidates ask in vain."""
        candidates = {
            call.server for call in self._late_calls if call.role == CANDIDATE and call.targets and not call.sender
        }
        for name in self._calls_since_start:
            late = [call for call in self._late_calls if call.server == name]
            delays = [call for call in late if call.sender and call.sets_timer]
            if not candidates and len(delays) >= _MIN_REPETITIONS:
                first = next(call for call in self._calm_calls if _is_alike(call, delays[-1]) and call.sets_timer)
                facts = f"From {first.time} on, the messages of {first.sender} make {name} set a timer again and again"
                return Stall(first.moment, facts, TIMER_NEVER_ELAPSES)
        votes = [call for call in self._calm_calls if call.sender in candidates and call.sender in call.targets]
        if not votes:
            return None
        first = votes[0]
        facts = f"From {first.time} on, candidates get replies, such as that of {first.server}, but none of them wins"
        return Stall(first.moment, facts)

    def needless_election(self) -> Stall | None:
        """The first election that begins although there is a leader."""
        leader: _CallSummary | None = None
        for call in self._summaries.values():
            is_election = call.becomes(CANDIDATE) and call.moment > self._calm_from
            stall = self._cause_of_election(call, leader.server) if leader and is_election else None
            if stall is not None:
                return stall
            if call.role == LEADER:
                leader = call
            elif leader is not None and leader.server == call.server:
                leader = None
        return None

    def _cause_of_election(self, election: _CallSummary, leader: str) -> Stall | None:
        name = election.server
        if name == leader:
            return Stall(election.moment, f"{name} leads, and starts an election at {election.time}", LEADER_TIMES_OUT)
        earlier = [call for call in self._calm_calls if call.moment < election.moment]
        own = [call for call in reversed(earlier) if call.server == leader]
        led = list(takewhile(lambda call: call.role == LEADER, own))
        if not led or (leader, name) in self._cuts:
            return None
        last = next((call for call in led if name in call.targets), led[-1])
        if election.now_ms - last.now_ms > _HEARTBEAT_MS:
            facts = f"{leader} leads, but sends nothing to {name} between {last.time} and {election.time}"
            return Stall(last.moment, f"{facts}, when {name} starts an election", NO_HEARTBEAT)
        received = [
            call for call in earlier if (call.server, call.sender) == (name, leader) and call.moment > led[-1].moment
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
            after = [call for call in self._summaries.values() if call.moment > max(self._asked_at, self._calm_from)]
            own = [call for call in after if call.server == leader and call.role == LEADER]
            followers = [
                name for name in self._calls_since_start if name != leader and (leader, name) not in self._cuts
            ]
            if not any(call.has_stored for call in own):
                continue  # It neither saves nor shows its log.
            if commit := next((call for call in own if call.has_committed_all), None):
                facts = f"At {commit.time}, {leader} has committed its whole log, but no answer follows"
                return Stall(commit.moment, facts, NOT_APPLIED)
            stored_at = {
                call.server: call.moment for call in reversed(after) if call.has_stored and call.sender == leader
            }
            for name in followers:
                replies = [call for call in own if call.sender == name]
                if not any(name in call.targets for call in own):
                    facts = f"{leader} leads, but sends nothing to {name} from {own[0].time} on"
                    return Stall(own[0].moment, facts, NOT_SENT)
                if name not in stored_at and len(replies) >= _MIN_REPETITIONS:
                    facts = f"From {replies[0].time} on, {leader} hears {len(replies):,} times from {name}"
                    return Stall(replies[0].moment, f"{facts}, which never stores the request", NO_REPAIR)
            confirmed: dict[str, _CallSummary] = {}
            for call in own:
                if call.sender in stored_at and call.moment > stored_at[call.sender]:
                    confirmed.setdefault(call.sender, call)
            if confirmed:
                last = list(confirmed.values())[-1]
                facts = f"At {last.time}, {leader} hears from {last.sender}, which has stored entries, too"
                return Stall(last.moment, f"{facts}, but no answer follows", NO_COMMIT)
        return None


def _is_alike(one: _CallSummary, other: _CallSummary) -> bool:
    return (one.server, one.sender) == (other.server, other.sender)


def _summaries_of(events: Sequence[Step | Handled]) -> dict[int, _CallSummary]:
    """The calls that have returned, by their moments."""
    summaries: dict[int, _CallSummary] = {}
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
        summaries[moment] = _CallSummary(
            moment=moment,
            now_ms=event.now_ms,
            server=name,
            sender=event.received.source if event.received else None,
            targets=frozenset(packet.target for packet in event.sent),
            role_before=roles.get(name, turn.role),
            role=turn.role,
            has_stored=has_stored,
            has_committed_all=turn.shown is not None and turn.shown.commit_index == log_ends[name][0],
            timers_set_ms=[ms for kind, _, ms in turn.effects if kind == "timer" and ms is not None],
            timers=event.timers,
        )
        roles[name] = turn.role
    return summaries
