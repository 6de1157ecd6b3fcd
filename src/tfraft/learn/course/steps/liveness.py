"""The liveness check: a majority of servers that can talk to each other must elect a leader and commit a write.

Each run ends with this check. The conditions are ideal: no message is lost, the server with the most up-to-date
log times out undisturbed, and it has several times the attempts that it needs. So any strategy passes, however slow,
and only code that is stuck fails. The explanation is then a suspicion: something that the code has left undone in the
last attempt (see `suspects` in guarantees.py).
"""

from dataclasses import replace
from typing import Final

from tfraft.learn.course.server import LEADER, Server
from tfraft.learn.course.steps.world import CourseWorld, Evidence
from tfraft.learn.course.student import Broken, Guarantee, Mistake, Rule
from tfraft.support.sentences import join_names

PARTICIPANT_SETS: Final = ("majority", "failover", "all")
"""The sets of servers with which the check runs: a bare majority, a bare majority without the leader, or all."""
MAKES_PROGRESS: Final = Rule(
    "A majority of servers that can talk to each other elects a leader, and commits writes.", "§2.1", Guarantee.PROGRESS
)
_MAX_ELECTIONS: Final = 5


class ProgressCheck:
    """One liveness check. `group` is one of PARTICIPANT_SETS, and a message has at most `max_entries` entries."""

    def __init__(self, world: CourseWorld, group: str, max_entries: str) -> None:
        self._world = world
        self._most = max_entries
        self._servers = _participants(world, group)
        self._names = [server.server_id for server in self._servers]
        self._last_attempt = 0
        """The number of suspicions before the last attempt."""

    def check(self) -> None:
        """Raises Broken if the servers get stuck."""
        if not self._servers:
            return
        world = self._world
        leader = self._servers[0]
        world.in_flight.clear()
        world.suspicions.clear()
        down = [name for name in world.servers if name not in self._names]
        text = "no more messages are lost" + (f", but {join_names(down)} cannot be reached" if down else "")
        world.report_action("Tell", leader, f"from now on {text}")
        reports = world.reports
        if harm := self._elect(leader) or self._commit(leader):
            if not world.evidence:
                world.evidence.append(self._cause(harm, reports))
            raise Broken(Mistake(MAKES_PROGRESS, harm, harm=harm))

    def _elect(self, server: Server) -> str:
        """Try to elect the server. Returns a description of the harm if that fails, and otherwise ""."""
        for _ in range(_MAX_ELECTIONS):
            if server.role != LEADER:
                self._last_attempt = len(self._world.suspicions)
                self._world.do("timeout", server.server_id)
                self._deliver()
            if server.role == LEADER and any(other.current_term > server.current_term for other in self._servers):
                self._replicate_once(server)  # It learns that its term is over.
        if server.role == LEADER or not self._world.may_campaign(server):
            return ""
        timeouts = f"{_MAX_ELECTIONS} timeouts of {server.server_id}"
        return f"{join_names(self._names)} are a majority, but have no leader after {timeouts}"

    def _commit(self, leader: Server) -> str:
        """Try to commit a write on all participants. Returns a description of the harm if that fails, or else ""."""
        self._world.do("write", leader.server_id)
        index = leader.last_index
        rounds = 3 * leader.last_index + 5
        behind = self._names
        for _ in range(rounds):
            if not behind or not self._world.may_campaign(leader):  # A leader that was removed steps down.
                return ""
            self._replicate_once(leader)
            behind = [server.server_id for server in self._servers if server.commit_index < index]
        stuck = f"{behind[0]} never applies it" if leader.commit_index >= index else "it is never committed"
        return f"a client's write is entry {index} of {leader.server_id}, and {stuck}" if behind else ""

    def _replicate_once(self, leader: Server) -> None:
        self._last_attempt = len(self._world.suspicions)
        for name in self._names[1:]:
            self._world.do("send", leader.server_id, name, self._most)
        self._deliver()

    def _deliver(self) -> None:
        in_flight = self._world.in_flight
        while in_flight:
            sent = next(iter(in_flight.values()))
            self._world.do("arrival" if sent.target in self._names else "loss", str(sent.number))

    def _cause(self, harm: str, reports: int) -> Evidence:
        """The earliest suspicion whose rule was still broken in the last attempt."""
        world = self._world
        lasting = {suspicion.mistake.rule for suspicion in world.suspicions[self._last_attempt :]}
        for suspicion in world.suspicions:
            if suspicion.mistake.rule in lasting:
                return replace(suspicion, actions=len(world.performed))
        return Evidence(Mistake(MAKES_PROGRESS, harm), world.student.last_call, len(world.performed), reports)


def _participants(world: CourseWorld, group: str) -> list[Server]:
    """The server that can lead, followed by the servers that it can reach. Empty if they are no majority."""
    servers = [server for server in world.servers.values() if group != "failover" or server.role != LEADER]
    term = max((server.current_term for server in servers), default=0)
    leaders = [server for server in servers if server.role == LEADER and server.current_term == term]
    candidates = leaders or [server for server in servers if world.may_campaign(server)]
    first = max(candidates, key=lambda server: server.log_end, default=None)
    if first is None:
        return []
    members = [other for other in servers if other.server_id in first.others and other.log_end <= first.log_end]
    needed = first.others_for_majority
    if len(members) < needed:
        return []
    groups = {"majority": members[:needed], "failover": members[::-1][:needed], "all": members}
    return [first, *groups[group]]
