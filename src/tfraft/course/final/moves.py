"""The moves of which scenes are made, such as an election, and the audit with which each run ends.

A move is only an attempt: with a correct node, a server that lacks a committed entry is not elected, and the scene goes
on. The audit makes damage visible to clients that is still hidden in one server's state, or on the disks.
"""

from collections.abc import Iterable, Sequence
from itertools import product
from typing import Final

from tfraft.course.final.network import TICK_MS, ClientCall, NodeNetwork, Packet
from tfraft.course.server import CANDIDATE, LEADER
from tfraft.course.student import Broken, Guarantee, Mistake, Rule

PATIENCE_MS: Final = 20_000
"""The time in which a healthy majority must answer."""
ATTEMPT_MS: Final = 3_000
"""The time for something that may be impossible. It is enough for three election timeouts."""
RETRY_MS: Final = 300

ANSWERS: Final = Rule(
    "While a majority of servers can reach each other, every request gets an answer.", "§3.9", Guarantee.PROGRESS
)
KEEPS_LEADER: Final = Rule(
    "A healthy cluster has one leader and keeps it: its heartbeats prevent elections.", "§3.4", Guarantee.PROGRESS
)
NEEDS_MAJORITY: Final = Rule("A write is answered only when a majority has stored it.", "§3.5", Guarantee.DURABILITY)


class DirectedNetwork(NodeNetwork):
    """A cluster with the moves of which scenes are made."""

    @property
    def leaders(self) -> list[str]:
        """The servers that claim to lead."""
        return [name for name, host in self.hosts.items() if host.role == LEADER]

    def run_clocks(self, names: Iterable[str]) -> None:
        """From now on, only the clocks of these servers run."""
        for name, host in self.hosts.items():
            host.clock_runs = name in names

    def elect(self, name: str, *voters: str, role: str = LEADER) -> None:
        """Try to give a server this role in the latest term, and stop before others hear of it.

        It reaches only the voters, and only its own clock runs."""
        host, group = self.hosts[name], (name, *voters)
        least = host.term + (role == CANDIDATE)

        def has_role() -> bool:
            return host.role == role and host.term >= max(least, *(self.hosts[one].term for one in group))

        self.connect(group)
        self.run_clocks([name])
        if not self.run(ATTEMPT_MS, has_role):
            # In some designs, a server refuses its vote until its own election timeout has elapsed (§4.2.3).
            self.connect()
            self.run_clocks(voters)
            self.run(ATTEMPT_MS // 2)
            self.connect(group)
            self.run_clocks([name])
            self.run(ATTEMPT_MS, has_role)

    def request(self, name: str, verb: str = "APPEND", ms: int = ATTEMPT_MS) -> ClientCall:
        """Send a request to a server, and stop at the moment of the answer, if there is one."""
        call = self.ask(name, verb)
        self.run(ms if self.hosts[name].role == LEADER else 3 * TICK_MS, lambda: call.operation.has_returned)
        return call

    def lead(self, name: str, *voters: str, writes: int = 1) -> None:
        """Try to elect a server, and to write there."""
        self.elect(name, *voters)
        for _ in range(writes):
            self.request(name)

    def strand(self, name: str, writes: int) -> None:
        """Cut a leader off, and give it writes that it cannot commit."""
        self.connect()
        calls = [self.request(name, ms=TICK_MS) for _ in range(writes)]
        if early := next((call for call in calls if call.operation.has_returned), None):
            raise Broken(Mistake(NEEDS_MAJORITY, f"{name} has answered {early}, which no other server has received"))

    def delayed(self, packets: Sequence[Packet]) -> None:
        """Deliver old messages of one link."""
        if packets:
            self.tell("Tell", packets[0][1], f"old messages of {packets[0][0]} arrive at {packets[0][1]}")
            self.repeat(packets)

    def serve(self, *names: str, verb: str = "APPEND") -> None:
        """Connect these servers, by default all, and require answers to all open requests and to a new one."""
        self.connect(names or self.names)
        self.run_clocks(names or self.names)
        self.require_answers(names or self.names, verb)

    def require_answers(self, names: Sequence[str], verb: str = "APPEND") -> None:
        """Send requests to the leaders among these servers until all are answered. Raises Broken if time runs out."""
        end_ms = self.now_ms + PATIENCE_MS
        self.run(PATIENCE_MS, lambda: any(name in names for name in self.leaders))
        again = list(self.waiting.values())
        self.ask(next((name for name in self.leaders if name in names), names[0]), verb)
        while self.waiting and self.now_ms < end_ms:
            for name, call in product(self.leaders, again):
                if name in names:
                    self.ask_again(name, call)
            self.run(RETRY_MS, lambda: not self.waiting)
            again = list(self.waiting.values())
        if self.waiting:
            call = next(iter(self.waiting.values()))
            roles = ", ".join(f"{one} is a {self.hosts[one].role} in term {self.hosts[one].term}" for one in names)
            facts = f"{call.client} has sent {call} for {PATIENCE_MS // 1000} s without an answer; {roles}"
            raise Broken(Mistake(ANSWERS, facts))

    def audit(self) -> None:
        """Heal the cluster, and read from each server as the leader, and then from the disks alone."""
        self.noise, self.loses_answers = None, False
        self.tell("Tell", None, "all faults end")
        for name, host in self.hosts.items():
            host.is_fragile = False
            if not host.is_up:
                self.restart(name)
        self.serve()
        self.request(self.leaders[0] if self.leaders else "s1", "GET")
        for name in self.names:
            self.elect(name, *self.names)
            self.request(name, "GET", RETRY_MS)
        for name in self.names:
            self.restart(name)
        self.serve(verb="GET")
