"""Step 3, persistence: what a student's server must have saved before others may rely on it.

After each promise of a server (a candidacy, a vote, confirmed entries, a client's command), the student's `on_restart`
builds a second server from the contents of the disk at that moment. This second server must keep the promise.
"""

import random
from copy import deepcopy
from typing import Any, Final

from tfraft.course.election import Election
from tfraft.course.log import Replication
from tfraft.course.runs import CourseScene
from tfraft.course.server import FOLLOWER, AppendEntries, Entry, RequestVote, Server
from tfraft.course.student import Call, Guarantee, Rule, Student
from tfraft.course.student_api import Durable
from tfraft.course.world import EMPTY, Logs, Observer, Sent

SAVES_TERM: Final = Rule(
    "A server saves its term before others rely on it. Otherwise it could follow an old leader.",
    "§3.8",
    Guarantee.DURABILITY,
)
SAVES_VOTE: Final = Rule(
    "A server saves its vote before others rely on it. Otherwise it could vote twice in a term.",
    "§3.8",
    Guarantee.ELECTION_SAFETY,
)
SAVES_LOG: Final = Rule(
    "A server saves entries before others rely on them. Otherwise committed ones could be lost.",
    "§3.8",
    Guarantee.DURABILITY,
)
STARTS_AS_FOLLOWER: Final = Rule("A server that starts again is a follower.", "§3.4", Guarantee.ELECTION_SAFETY)
APPENDS_COMMAND: Final = Rule(
    "A leader appends the command of a client to its log, in its own term.", "§3.5", Guarantee.PROGRESS
)


class Persistence(Election, Replication):
    """A cluster whose elections, logs and disks are the student's."""

    functions = (*Election.functions, *Replication.functions, "on_client_request", "on_restart")
    starts_empty = True

    def __init__(self, student: Student, logs: Logs = EMPTY, observer: Observer | None = None) -> None:
        self._confirmed: dict[str, list[Entry]] = {}
        """The entries of each server that others may rely on."""
        super().__init__(student, logs, observer)

    def voter(self, server: Server) -> Durable:
        """`me` for a call."""
        return Durable(server)

    def replica(self, server: Server) -> Durable:
        """`me` for a call."""
        return Durable(server)

    def restart(self, server_id: str) -> None:
        """Restart a server, which loses everything that was only in memory."""
        self.act("restart", server_id)

    def random_action(self, rng: random.Random) -> tuple[str, ...]:
        """A random action, which is sometimes a restart."""
        return ("restart", rng.choice(list(self.servers))) if rng.random() < 0.04 else super().random_action(rng)

    def _restart(self, server_id: str) -> None:
        again, call = self._restarted(server_id, self.servers[server_id].disk)
        again.disk = self.servers[server_id].disk
        self.servers[server_id] = again
        self.report_action(
            "Restart", again, f"{server_id} stops, and starts again in term {again.current_term}", "§3.8"
        )
        if call is not None and again.role != FOLLOWER:
            raise call.breaks(STARTS_AS_FOLLOWER, f"{server_id} starts again as a {again.role}", "role")

    def _restarted(self, server_id: str, disk: Any) -> tuple[Server, Call | None]:
        """The server as it would be after a restart from this disk."""
        again = Server(server_id, self.servers[server_id].servers, [], 0)
        if disk is None:
            return again, None
        return again, self.student.call("on_restart", Durable(again), deepcopy(disk))

    # --- Promises ---

    def on_election_timeout(self, server: Server) -> None:
        """After the rules of step 1: the candidate has saved its vote for itself before it asks others."""
        super().on_election_timeout(server)
        what = f"{server.server_id} asks for votes in term {server.current_term}"
        decided_by = "save" if server.disk is server.disk_at_request else "request_votes"
        self._check_disk(server, server.disk_at_request, what, 0, decided_by)

    def on_request_vote(self, server: Server, request: RequestVote, sent: Sent) -> bool:
        """After the rules of step 1: a vote is saved before it is given."""
        granted = super().on_request_vote(server, request, sent)
        if granted:
            what = f"{server.server_id} votes for {request.candidate_id} in term {request.term}"
            self._check_disk(server, server.disk, what, 0)
        return granted

    def store_entries(self, server: Server, request: AppendEntries, sent: Sent) -> bool:
        """After the rules of step 2: entries are saved before they are confirmed."""
        success = super().store_entries(server, request, sent)
        if success:
            confirmed = request.prev_log_index + len(request.entries)
            what = f"{server.server_id} confirms its log up to entry {confirmed} in term {request.term}"
            self._check_disk(server, server.disk, what, confirmed)
        return success

    def on_client_request(self, server: Server, command: str) -> None:
        """Call the student's function: the leader counts itself among those that have the entry."""
        expected = [*server.log, Entry(server.current_term, command)]
        call = self.student.call("on_client_request", Durable(server), command)
        if server.log != expected:
            facts = f"{server.server_id} has not appended {command!r} to its log, or not only that"
            raise call.breaks(APPENDS_COMMAND, facts, "log")
        self._check_disk(server, server.disk, f"{server.server_id} appends entry {len(expected)}", len(expected))

    def _check_disk(self, server: Server, disk: Any, what: str, confirmed: int, decided_by: str = "save") -> None:
        """Check that the server would keep its promises after a restart. `what` is the latest one.

        `confirmed` is the number of entries of its log on which others may rely because of this promise."""
        call = self.student.last_call
        name, term = server.server_id, server.current_term
        earlier = self._confirmed.get(name, [])
        if server.log[: len(earlier)] == earlier:
            confirmed = max(confirmed, len(earlier))
        self._confirmed[name] = promised = server.log[:confirmed]
        again, _ = self._restarted(name, disk)
        gets = "nothing was saved" if disk is None else f"on_restart() would get {disk!r:.70}"
        would = f"{what}; {gets}, and it would start again"
        if again.current_term < term:
            raise call.breaks(SAVES_TERM, f"{would} in term {again.current_term}", decided_by)
        vote = self.votes.get((name, term))
        if again.current_term == term and vote not in (None, again.voted_for):
            raise call.breaks(SAVES_VOTE, f"{would} with voted_for {again.voted_for}, not {vote}", decided_by)
        if again.log[:confirmed] != promised:
            facts = f"{would} with {len(again.log)} entries, and others rely on {confirmed}"
            raise call.breaks(SAVES_LOG, facts, decided_by)


# --- The scenes that show typical mistakes, and the hints ---


def _election(world: Persistence) -> None:
    world.elect("s1")


def _entries(world: Persistence) -> None:
    world.elect("s1")
    world.write("s1")
    world.replicate("s1", "s2")
    world.write("s1")
    world.replicate("s1", "s2")


def _heartbeat_of_a_new_term(world: Persistence) -> None:
    """s3 learns of the term from the leader, not from a candidate."""
    world.timeout("s1")
    world.deliver("s1", "s2")
    world.deliver("s2", "s1")
    world.send("s1", "s3", 0)
    world.deliver_last("s1", "s3")


def _entries_then_votes(world: Persistence) -> None:
    """A vote that is saved must not replace the log on the disk."""
    world.elect("s1")
    world.write("s1")
    world.replicate("s1", "s2")
    world.replicate("s1", "s3")
    world.elect("s2")


def _restarts(world: Persistence) -> None:
    world.elect("s1")
    world.write("s1")
    world.replicate("s1", "s2")
    for server in ("s1", "s2", "s3"):
        world.restart(server)
    world.elect("s2")
    world.write("s2")
    world.replicate("s2", "s1")


SCENES: Final = (
    CourseScene("servers stop during an election", _election),
    CourseScene("servers stop when they have new entries", _entries),
    CourseScene("a server stops after the first heartbeat of a term", _heartbeat_of_a_new_term),
    CourseScene("a server votes when it has entries, and stops", _entries_then_votes),
    CourseScene("all servers stop, and start again", _restarts),
)
HINTS: Final = (
    "Three things must survive: the current term, the vote in it, and the log (Figure 3.1, “persistent state”). The "
    "rest can be found out again.",
    "Write one function that saves all three, for example as a dict, and call it wherever it is needed. me.save() "
    "replaces what was saved before, so saving the vote alone would lose the log.",
    "Ask of each message what others will do because of it. A vote, a request for votes, and a success promise "
    "something. Save before they leave: before `return True`, and before me.request_votes().",
    "The leader counts itself when it counts copies of an entry. So it has to save a client's command as well.",
    "on_restart gets what you saved last. It sets me.current_term, me.voted_for and me.log from it.",
)
