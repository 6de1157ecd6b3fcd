"""The actions of which scenes are made, such as an election, and the audit with which each run ends.

An action is only an attempt: with a correct node, a server that lacks a committed entry is not elected, and the scene
goes on. The audit makes damage visible to clients that is still hidden in one server's state. For damage on the disks,
the run is continued from checkpoints: all servers crash there, and majorities restart in runs of their own.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import product
from typing import Final

from tfraft.learn.course.final.client_call import ClientCall
from tfraft.learn.course.final.network import SHORT_MS, TICK_MS, NodeHost, NodeNetwork, Observer, Packet
from tfraft.learn.course.final.program import NodeProgram
from tfraft.learn.course.final.symptoms import (
    LOST_WRITE,
    NO_ANSWER,
    NO_ELECTION,
    NO_LEADER,
    NO_SECOND_ANSWER,
    ONLY_AFTER_A_NEW_REQUEST,
    UNSTABLE,
    Milestone,
    SeenSymptom,
    Stalled,
)
from tfraft.learn.course.server import CANDIDATE, LEADER
from tfraft.support.record import record

STALL_TIMEOUT_MS: Final = 20_000
"""The time in which a healthy majority must answer. After that, the run counts as stalled."""
ATTEMPT_MS: Final = 3_000
"""The time for something that may be impossible. It is enough for three election timeouts."""
RETRY_MS: Final = 300
"""The time after which a client sends an unanswered request again."""
LONGEST_TIMEOUT_MS: Final = 1_000
"""The longest election timeout that the scenes allow for."""
_MAX_PAUSE_MS: Final = 4_000
_PILE_UP_COPIES: Final = 130
_MAX_ELECTIONS: Final = 3
"""An attempt to elect a server ends when it begins this many elections."""


@record
class Checkpoint:
    """A moment of a run: its numbers of events and of messages, and the hosts as a crash could leave them.

    `majorities` are the groups of servers that restart from there, each in a run of its own."""

    now_ms: int
    events: int
    messages: int
    hosts: dict[str, NodeHost]
    majorities: Sequence[Sequence[str]]


class DirectedNetwork(NodeNetwork):
    """A cluster with the actions of which scenes are made. Those that require progress wait for `stall_timeout_ms`."""

    def __init__(
        self, program: NodeProgram, size: int, seed: int = 0, stall_timeout_ms: int = STALL_TIMEOUT_MS
    ) -> None:
        super().__init__(program, size, seed)
        self.stall_timeout_ms = stall_timeout_ms
        self.checkpoints: list[Checkpoint] = []

    @property
    def leaders(self) -> list[str]:
        """The servers that claim to lead."""
        return [name for name, host in self.hosts.items() if host.role == LEADER]

    def run_clocks(self, names: Iterable[str]) -> None:
        """From now on, only the clocks of these servers run."""
        for name, host in self.hosts.items():
            host.clock_runs = name in names

    def run_together(self, names: Sequence[str]) -> None:
        """From now on, only these servers reach each other, and only their clocks run."""
        self.connect(names)
        self.run_clocks(names)

    def give_turn(self, name: str, *others: str) -> None:
        """From now on, only these servers reach each other, and only the clock of the first runs."""
        self.connect([name, *others])
        self.run_clocks([name])

    def elect(self, name: str, *voters: str, role: str = LEADER) -> None:
        """Try to give a server this role in the latest term, and stop before its next messages arrive.

        It reaches only the voters, and only its own clock runs."""
        host = self.hosts[name]
        others = [self.hosts[voter] for voter in voters if voter != name]
        min_term = host.term + 1 if role == CANDIDATE else host.term

        def has_role() -> bool:
            return host.role == role and host.term >= min_term and all(host.term >= other.term for other in others)

        def attempt() -> bool:
            """Run the election. Returns False if the voters have ignored the candidate."""
            self.give_turn(name, *voters)
            term = max(server.term for server in (host, *others))
            pre_votes = host.pre_votes

            def has_tried_enough() -> bool:
                return host.term - term >= _MAX_ELECTIONS or host.pre_votes - pre_votes >= _MAX_ELECTIONS

            self.run(ATTEMPT_MS, lambda: has_role() or has_tried_enough())
            return has_role() or all(other.term > term for other in others if other.is_up)

        if host.is_up and not attempt():
            # In some designs, a server refuses its vote until its own election timeout has elapsed (§4.2.3).
            self.connect()
            for voter in voters:
                self._time_out(voter)
            attempt()

    def _time_out(self, name: str) -> None:
        """Let the election timer of a cut-off server elapse. Its messages are lost, or it would win the election."""
        host = self.hosts[name]
        before = host.term, host.pre_votes
        self.run_clocks([name])
        self.run(ATTEMPT_MS // 2, lambda: (host.term, host.pre_votes) != before)
        self.settle()

    def settle(self) -> None:
        """Stop all clocks, and let a request and its reply arrive, even if each waits for a short timer."""
        self.run_clocks([])
        self.run(2 * (SHORT_MS + 2 * TICK_MS))

    def lose_all(self) -> None:
        """Cut all links and stop all clocks, and wait until the messages in flight are lost."""
        self.connect()
        self.settle()

    def heartbeat(self, leader: str) -> None:
        """Let only the leader's clock run, and stop it when it has sent something to a server that it reaches."""
        before = len(self.sent)
        self.run_clocks([leader])
        self.run(ATTEMPT_MS, lambda: any(packet.link in self.links for packet in self.sent[before:]))
        self.run_clocks([])

    def delay_timers(self, *names: str) -> None:
        """Let an election timeout pass on these clocks, without any timer. Then servers vote again (§4.2.3)."""
        for host in (self.hosts[name] for name in names):
            host.clock_ms += LONGEST_TIMEOUT_MS
            host.short_timer_at_ms += LONGEST_TIMEOUT_MS
            host.timers = {timer: at_ms + LONGEST_TIMEOUT_MS for timer, at_ms in host.timers.items()}

    def ask_for_votes(self, candidate: str, *voters: str) -> None:
        """Deliver the earlier messages of a candidate, and again when the voters no longer expect a leader."""
        host = self.hosts[candidate]
        requests = [self.between(candidate, voter) for voter in voters]
        self.connect([candidate, *voters])
        for is_later in (False, True):
            if is_later:
                self.delay_timers(*voters)
            for packets in requests:
                self.delayed(packets)
            self.settle()
            if host.role != CANDIDATE:
                return
        # A voter that counts ticks grants votes only for a while, before or after its own timeout. So keep asking.
        self.connect(one_way=product(voters, [candidate]))
        self.run_clocks(voters)
        for _ in range(LONGEST_TIMEOUT_MS // SHORT_MS):
            self.repeat(packet for packets in requests for packet in packets)
            if self.run(SHORT_MS, lambda: host.role != CANDIDATE):
                break
        self.connect([candidate, *voters])
        self.settle()

    def request(self, name: str, verb: str = "APPEND", ms: int = ATTEMPT_MS, key: str = "x") -> ClientCall:
        """Send a request to a server, and stop at the moment of the answer, if there is one."""
        host = self.hosts[name]
        saves = host.saves
        call = self.ask(name, verb, key)
        if host.role != LEADER:
            ms = 3 * TICK_MS
        is_answered = self.run(min(ms, RETRY_MS), lambda: call.answered_by)
        if not is_answered and ms > RETRY_MS:
            if host.saves == saves:  # A leader may ignore requests until it has committed its no-op.
                self.ask_again(name, call)
            self.run(ms - RETRY_MS, lambda: call.answered_by)
        return call

    def lead(self, name: str, *voters: str, writes: int = 1) -> None:
        """Try to elect a server, and to write there."""
        self.elect(name, *voters)
        for _ in range(writes):
            self.request(name)

    def finish_session(self, leader: str, *commands: tuple[str, str]) -> None:
        """Send requests with these verbs and keys in turn. Their client then sends no new ones."""
        calls = [self.request(leader, verb, key=key) for verb, key in commands]
        self.retired.add(calls[-1].client)

    def strand(self, name: str, writes: int) -> list[ClientCall]:
        """Cut a leader off, and give it writes that it cannot commit."""
        self.connect()
        return [self.request(name, ms=TICK_MS) for _ in range(writes)]

    def pile_up(self, name: str, call: ClientCall) -> None:
        """Give a leader that is cut off more copies of a request than most designs put into one message."""
        self.tell(f"{call.client} sends {call} to {name} {_PILE_UP_COPIES} more times, to make its log long", at=name)
        for _ in range(_PILE_UP_COPIES):
            self.ask_again(name, call, in_story=False)
        self.run(TICK_MS)

    def delayed(self, packets: Sequence[Packet]) -> None:
        """Deliver old messages of one link."""
        if packets:
            self.tell(f"old messages of {packets[0].source} arrive at {packets[0].target}", at=packets[0].target)
            self.repeat(packets)

    def serve(self, *names: str, verb: str = "APPEND", key: str = "x", text: str = "") -> None:
        """Connect these servers, by default all, and require answers to all open requests and to a new one."""
        self.run_together(names or self.names)
        self.require_answers(names or self.names, verb, key, text)

    # --- Progress ---

    def require_leader(self, names: Sequence[str]) -> str:
        """Wait until one of these servers leads, and most of them have no later term. Raises Stalled otherwise."""
        hosts = [self.hosts[name] for name in names]

        def leaders() -> list[str]:
            found = [(host.term, name) for name, host in zip(names, hosts, strict=True) if host.role == LEADER]
            return [name for term, name in sorted(found) if 2 * sum(other.term <= term for other in hosts) > len(hosts)]

        self.run(self.stall_timeout_ms // 2, leaders)
        term = max(host.term for host in hosts)
        if not self.run(self.stall_timeout_ms // 2, leaders):
            advice = NO_ELECTION if term == max(host.term for host in hosts) else ""
            raise self.stalled(NO_LEADER, f"after {self.stall_timeout_ms // 1000} s, {self._roles(names)}", advice)
        return leaders()[-1]

    def require_answers(self, names: Sequence[str], verb: str = "APPEND", key: str = "x", text: str = "") -> None:
        """Send requests to the leaders among these servers until all are answered. Raises Stalled if time runs out."""
        end_ms = self._deadline_ms()
        leader = self.require_leader(names)
        again = list(self.waiting.values())
        new = self.ask(leader, verb, key, text)
        terms = self._retry(names, again, end_ms, awaited=[*again, new])
        if self.waiting:
            raise self._stall_of_unanswered(names, new, terms[len(terms) // 2 :])

    def repeat_waiting(self, names: Sequence[str], only: Sequence[ClientCall] | None = None) -> None:
        """Require answers to the waiting requests without a new one, which could commit them as a side effect.

        Each goes to the server that first got it, and then to the leaders among these servers. With `only`, the other
        requests keep waiting."""
        calls = _unanswered(self.waiting.values() if only is None else only)
        if not calls:
            return
        self.require_leader(names)
        for call in _unanswered(calls):
            if call.first_server not in self.leaders or call.first_server not in names:
                self.ask_again(call.first_server, call)
        self._retry(names, _unanswered(calls), self._deadline_ms(), awaited=calls)
        if calls := _unanswered(calls):
            call = calls[0]
            finding = self.stalled(NO_ANSWER, self._in_vain(names, call), ONLY_AFTER_A_NEW_REQUEST).finding
            self.require_answers(names)  # If a new request does not help, the stall has another cause.
            raise Stalled(replace(finding, calls=[call.position]))

    def _deadline_ms(self) -> int:
        # Allow more time for a long log: a slow design needs two heartbeats to repair each entry, and each copy of a
        # request can be an entry.
        copies = sum(len(call.sent_at) for call in self.calls)
        factor = 1 if copies < 20 else 2 + copies // 40
        return self.now_ms + self.stall_timeout_ms * factor

    def _retry(
        self, names: Sequence[str], again: list[ClientCall], end_ms: int, awaited: list[ClientCall]
    ) -> list[int | None]:
        """Repeat the requests in `again`, and later all `awaited` ones. Returns the leader's term in each round."""
        pause_ms = RETRY_MS
        terms = []
        others = len(self.waiting) - len(_unanswered(awaited))
        while _unanswered(awaited) and self.now_ms < end_ms:
            leaders = [name for name in self.leaders if name in names]
            terms.append(max((self.hosts[name].term for name in leaders), default=None))
            for name, call in product(leaders, again):
                self.ask_again(name, call)
            before = len(_unanswered(awaited))
            self.run(pause_ms, lambda: len(self.waiting) <= others and not _unanswered(awaited))
            again = _unanswered(awaited)
            # Without longer pauses, a node that is stuck would copy a log of thousands of requests again and again.
            pause_ms = RETRY_MS if len(again) < before else min(2 * pause_ms, _MAX_PAUSE_MS)
        return terms

    def _stall_of_unanswered(self, names: Sequence[str], new: ClientCall, terms: list[int | None]) -> Stalled:
        """The error for requests without an answer. `terms` are the leaders' terms in the second half of the wait."""
        call = next(iter(self.waiting.values()))
        facts = self._in_vain(names, call)
        if set(terms) == {None}:
            symptom = NO_LEADER
        elif len(set(terms)) > 2:
            symptom = UNSTABLE
        else:
            symptom = NO_ANSWER
        finding = replace(self.stalled(symptom, facts).finding, calls=[call.position])
        if symptom is NO_ANSWER and new.is_answered:
            finding = replace(finding, advice=NO_SECOND_ANSWER, milestone=Milestone.CLIENTS)
        return Stalled(finding)

    def _in_vain(self, names: Sequence[str], call: ClientCall) -> str:
        waited_s = self.stall_timeout_ms // 1000
        return f"{call.client} has sent {call} for at least {waited_s} s in vain; {self._roles(names)}"

    def _roles(self, names: Sequence[str]) -> str:
        return ", ".join(f"{name} is a {self.hosts[name].role} in term {self.hosts[name].term}" for name in names)

    # --- The end of a run ---

    def audit(self, milestone: Milestone) -> None:
        """Heal the cluster, repeat requests, and then read and write with each server as the leader.

        What a node need not support yet at `milestone` is left out."""
        self.checkpoint()
        self.noise = None
        self.loses_answers = False
        for name, host in self.hosts.items():
            host.is_fragile = False
            if not host.is_up and milestone >= Milestone.CRASHES:
                self.restart(name)
        names = [name for name, host in self.hosts.items() if host.is_up] or self.names
        if len(self.links) < len(self.names) ** 2:
            self.tell("all links work again")
        self.connect(self.names)
        self.run_clocks(names)
        if milestone is Milestone.ELECTIONS:
            self.require_leader(names)
            return
        if milestone >= Milestone.CLIENTS:
            self._repeat_requests(names)
        self.require_answers(names, "GET")
        for name in sorted(names, key=lambda name: name not in self.leaders):
            self.elect(name, *self.names)
            self.request(name, "GET", RETRY_MS)
            self.request(name, "APPEND", RETRY_MS)

    def _repeat_requests(self, names: Sequence[str]) -> None:
        """Repeat the waiting requests, and then answered writes. `audit` reads x afterwards."""
        self.repeat_waiting(names)
        has_y = any(call.key == "y" for call in self.calls)
        # Read first, because a copy would make up for a write that has been lost.
        for key in "xy" if has_y else "x":
            self.require_answers(names, "GET", key)
        for call in self.repeatable_writes:
            self.ask_again(self.require_leader(names), call)
        self.run(2 * TICK_MS)
        if has_y:
            self.require_answers(names, "GET", "y")

    def checkpoint(self, *majorities: Sequence[str]) -> None:
        """Remember this moment for `after_crashes`.

        Each of `majorities` restarts in a run of its own. By default, there is one bare majority for each server."""
        size = len(self.names)
        if not majorities:
            ring = self.names * 2
            majorities = tuple(ring[first : first + size // 2 + 1] for first in range(size))
        hosts = {
            name: NodeHost(
                disk=host.disk_at_last_send,
                disk_at_last_send=host.disk_at_last_send,
                has_late_save=host.has_late_save,
                clock_ms=host.clock_ms,
                knowledge=host.knowledge,
            )
            for name, host in self.hosts.items()
        }
        self.checkpoints.append(Checkpoint(self.now_ms, len(self.events), len(self.sent), hosts, majorities))

    def after_crashes(self) -> Iterator[DirectedNetwork]:
        """The continuations of this run: at each checkpoint, all servers crash and only a bare majority restarts.

        That majority then elects a leader, which gets a read."""
        for point in self.checkpoints:
            if not any(call.answered_at <= point.events for call in self.calls):
                continue
            for group in point.majorities:
                world = self._crashed_at(point, group, self.observer)
                for name in group:
                    world.elect(name, *group)
                    if name in world.leaders:
                        world.request(name, "GET")
                        break
                yield world

    def restarted(self, observer: Observer | None) -> DirectedNetwork:
        """A run that continues this one from its last checkpoint, at which all servers crash and restart."""
        world = self._crashed_at(self.checkpoints[-1], (), observer)
        world.findings = dict(self.findings)
        world.retired = set(self.retired)
        world._guarantees = self._guarantees.copy()
        for name in self.names:
            world._guarantees.forget(name)
        world.start()
        return world

    def _crashed_at(self, point: Checkpoint, group: Sequence[str], observer: Observer | None) -> DirectedNetwork:
        world = DirectedNetwork(self._program, len(self.names), self._seed)
        world.now_ms = point.now_ms
        world.events = self.events[: point.events]
        world.sent = self.sent[: point.messages]
        world.hosts = {name: replace(host, is_up=True, timers={}) for name, host in point.hosts.items()}
        for call in self.calls:
            if call.sent_at[0] <= point.events:
                world._add_call(call.as_of(point.events))
        world.waiting = {call.client: call for call in world.calls if not call.is_answered}
        world.tell("all servers crash")
        for name, host in world.hosts.items():
            is_late = host.has_late_save and name in group
            world.crash(name, "has crashed right after its last send, before it saved again" if is_late else "")
        world.observer = observer
        world._witnesses = self._witnesses
        world._observe(world.events[point.events])
        for name in group:
            world.restart(name)
        return world

    def _found(self, violation: SeenSymptom, *calls: int) -> None:
        if violation.symptom.leads_to is LOST_WRITE and calls and violation.symptom not in self.findings:
            self.checkpoint()  # A crash at this moment shows the harm.
        super()._found(violation, *calls)


def _unanswered(calls: Iterable[ClientCall]) -> list[ClientCall]:
    return [call for call in calls if not call.is_answered]
