"""Step 2, the log: how a student's followers store entries, and which of them the leader commits."""

from typing import ClassVar, Final

from tfraft.course.runs import CourseScene
from tfraft.course.server import AppendEntries, AppendEntriesReply, Entry, Server
from tfraft.course.student import Call, Guarantee, Rule
from tfraft.course.student_api import Received, Replica
from tfraft.course.world import CourseWorld, Sent, committed, log_after, stored

ANSWERS_YES_OR_NO: Final = Rule("on_append_entries() returns True to accept the entries, and False to refuse.")
NEEDS_ENTRY_BEFORE: Final = Rule(
    "A follower accepts entries only if its log has the entry before them, with the same term.",
    "§3.5",
    Guarantee.LOG_MATCHING,
)
ACCEPTS_WHAT_FITS: Final = Rule(
    "A follower accepts entries if its log has the entry before them, with the same term.", "§3.5", Guarantee.PROGRESS
)
STORES_ENTRIES: Final = Rule(
    "A follower that accepts entries has all of them in its log, at their index.", "§3.5", Guarantee.LOG_MATCHING
)
DELETES_CONFLICTS: Final = Rule(
    "An entry that conflicts with the leader's is deleted, and all after it.", "§3.5", Guarantee.LOG_MATCHING
)
KEEPS_THE_REST: Final = Rule(
    "Only a conflict deletes entries. A request that arrives late has fewer entries than the log, and no conflict.",
    "§3.5",
    Guarantee.DURABILITY,
)
COMMIT_GROWS: Final = Rule(
    "The commit index never goes down. Messages may arrive late.", "§3.5", Guarantee.STATE_MACHINE_SAFETY
)
COMMITS_WHAT_MATCHES: Final = Rule(
    "A follower commits only up to the last entry that the request confirms. Later ones may be others.",
    "§3.5",
    Guarantee.STATE_MACHINE_SAFETY,
)
LEARNS_COMMIT: Final = Rule(
    "A follower commits what the leader has committed, as far as its log matches.", "§3.5", Guarantee.PROGRESS
)
MATCH_GROWS: Final = Rule("match_index never goes down. Replies may arrive late.", "§3.5", Guarantee.PROGRESS)
KNOWS_MATCH: Final = Rule(
    "After a success, match_index is the last index that the follower has confirmed.",
    "§3.5",
    Guarantee.LEADER_COMPLETENESS,
)
NEXT_FALLS: Final = Rule(
    "After a refusal the leader tries an earlier entry: next_index goes down.", "§3.5", Guarantee.PROGRESS
)
NEXT_IS_VALID: Final = Rule(
    "next_index is the index of the next entry to send: from 1 to the one after the leader's last entry.",
    "§3.5",
    Guarantee.PROGRESS,
)
NEXT_GROWS: Final = Rule("After a success the leader goes on behind what the follower has.", "§3.5", Guarantee.PROGRESS)
NEEDS_MAJORITY: Final = Rule(
    "An entry is committed when a majority of the servers has it, the leader included.",
    "§3.5",
    Guarantee.LEADER_COMPLETENESS,
)
OWN_TERM_ONLY: Final = Rule(
    "A leader counts copies only for entries of its own term. Older ones can still be overwritten, see Figure 3.7; "
    "they are committed together with a newer one.",
    "§3.6.2",
    Guarantee.LEADER_COMPLETENESS,
)
COMMITS_WHAT_IT_CAN: Final = Rule(
    "A leader commits the last entry of its term that a majority has.", "§3.6.2", Guarantee.PROGRESS
)


class Replication(CourseWorld):
    """A cluster whose logs are the student's."""

    functions: ClassVar[tuple[str, ...]] = ("on_append_entries", "on_append_entries_reply", "advance_commit_index")

    def replica(self, server: Server) -> Replica:
        """`me` for a call."""
        return Replica(server)

    def store_entries(self, server: Server, request: AppendEntries, sent: Sent) -> bool:
        """Call the student's function, and check the log and the commit index of the follower."""
        log, commit_index = list(server.log), server.commit_index
        call = self.student.call("on_append_entries", self.replica(server), Received(request))
        if call.result is not None and type(call.result) is not bool:
            raise call.breaks(ANSWERS_YES_OR_NO, f"on_append_entries() has returned {call.result!r:.60}")
        success = bool(call.result)
        self.report_entries(server, request, success, sent)
        _check_answer(server, log, request, success, call)
        _check_log(server, log, request, success, call)
        _check_follower_commit(server, commit_index, request, success, call)
        return success

    def process_reply(self, server: Server, reply: AppendEntriesReply, sent: Sent) -> None:
        """Call the student's functions, and check what the leader knows and commits."""
        follower = reply.server_id
        following, match = server.next_index[follower], server.match_index[follower]
        call = self.student.call("on_append_entries_reply", self.replica(server), Received(reply))
        answer = f"has its log up to entry {reply.match_index}" if reply.success else "has refused its entries"
        self.report_action(
            "HandleAppendEntriesResponse", server, f"{server.server_id} learns that {follower} {answer}", "§3.5", sent
        )
        _check_indexes(server, following, match, reply, call)
        before = server.commit_index
        call = self.student.call("advance_commit_index", self.replica(server))
        if server.commit_index != before:
            text = f"{server.server_id} commits its log up to entry {server.commit_index}"
            self.report_action("AdvanceCommitIndex", server, text, "§3.6.2")
        _check_leader_commit(server, before, call)


def _check_answer(server: Server, log: list[Entry], request: AppendEntries, success: bool, call: Call) -> None:
    name, index = server.server_id, request.prev_log_index
    own = log[index - 1].term if 0 < index <= len(log) else None
    fits = index == 0 or own == request.prev_log_term
    has = f"{name} has no entry {index}" if own is None else f"{name}'s entry {index} is of term {own}"
    if success and not fits:
        facts = f"{has}, and it accepts what follows entry {index} of term {request.prev_log_term}"
        raise call.breaks(NEEDS_ENTRY_BEFORE, facts)
    if fits and not success:
        before = f"{has}, as {request.leader_id}'s is" if index else "there is no entry before entry 1"
        raise call.breaks(ACCEPTS_WHAT_FITS, f"{before}, and {name} refuses")


def _check_log(server: Server, log: list[Entry], request: AppendEntries, success: bool, call: Call) -> None:
    name, end = server.server_id, request.prev_log_index + len(request.entries)
    if not success:
        # It may delete an entry that it has found to be in conflict, though it need not.
        kept = min(len(log), request.prev_log_index - 1)
        if server.log != log[: len(server.log)] or len(server.log) < kept:
            raise call.breaks(KEEPS_THE_REST, f"{name} refuses, and its log {_changed(log, server.log)}", "log")
        return
    expected = log_after(log, request)
    if server.log == expected:
        return
    facts = f"{name}'s log {_changed(log, server.log)}, and {request.leader_id} has sent {_sent(request)}"
    if server.log[:end] != expected[:end]:
        raise call.breaks(STORES_ENTRIES, facts, "log")
    if len(server.log) > len(expected):
        raise call.breaks(DELETES_CONFLICTS, facts, "log")
    raise call.breaks(KEEPS_THE_REST, facts, "log")


def _check_follower_commit(server: Server, before: int, request: AppendEntries, success: bool, call: Call) -> None:
    name, commit_index = server.server_id, server.commit_index
    confirmed = request.prev_log_index + len(request.entries) if success else 0
    expected = max(before, min(request.leader_commit, confirmed))
    moved = f"{name}'s commit_index goes from {before} to {commit_index}"
    told = (
        f"the request confirms its log up to {confirmed}, and {request.leader_id} has committed {request.leader_commit}"
    )
    if commit_index < before:
        raise call.breaks(COMMIT_GROWS, moved, "commit_index")
    if commit_index > expected:
        raise call.breaks(COMMITS_WHAT_MATCHES, f"{moved}; {told}", "commit_index")
    if commit_index < expected:
        raise call.breaks(LEARNS_COMMIT, f"{name}'s commit_index is {commit_index}; {told}", "commit_index")


def _check_indexes(server: Server, following: int, match: int, reply: AppendEntriesReply, call: Call) -> None:
    name, follower = server.server_id, reply.server_id
    next_now, match_now = server.next_index.get(follower), server.match_index.get(follower)
    if type(next_now) is not int or not 1 <= next_now <= server.last_index + 1:
        facts = f"{name} has next_index[{follower!r}] = {next_now!r:.60}, and {server.last_index} entries"
        raise call.breaks(NEXT_IS_VALID, facts)
    moved = f"{name} changes match_index[{follower!r}] from {match} to {match_now!r:.60}"
    if type(match_now) is int and match_now < match:
        raise call.breaks(MATCH_GROWS, moved)
    if match_now != max(match, reply.match_index):
        confirmed = f"{follower} has confirmed {reply.match_index}" if reply.success else f"{follower} has refused"
        raise call.breaks(
            KNOWS_MATCH, f"{moved if match_now != match else f'{name} leaves match_index at {match}'}; {confirmed}"
        )
    if reply.success and reply.match_index > match and next_now <= match_now:
        raise call.breaks(NEXT_GROWS, f"{follower} has entry {match_now}, and {name} would send entry {next_now} next")
    if not reply.success and next_now >= following > match + 1:
        raise call.breaks(NEXT_FALLS, f"{follower} has refused, and {name} would send entry {next_now} next again")


def _check_leader_commit(server: Server, before: int, call: Call) -> None:
    name, index = server.server_id, server.commit_index
    if index < before:
        raise call.breaks(COMMIT_GROWS, f"{name}'s commit_index goes from {before} to {index}", "commit_index")
    if index > before:
        if index > server.last_index or not server.is_majority(stored(server, index)):
            count = 0 if index > server.last_index else stored(server, index)
            facts = f"{name} commits entry {index}, which {count} of {len(server.servers)} servers have"
            raise call.breaks(NEEDS_MAJORITY, facts, "commit_index")
        if server.term_at(index) != server.current_term:
            facts = (
                f"{name} leads in term {server.current_term}, and commits entry {index} of term {server.term_at(index)}"
            )
            raise call.breaks(OWN_TERM_ONLY, facts, "commit_index")
    if (possible := committed(server)) > index:
        owners = f"{stored(server, possible)} of {len(server.servers)} servers"
        facts = f"{owners} have entry {possible} of term {server.current_term}"
        raise call.breaks(COMMITS_WHAT_IT_CAN, f"{facts}, and {name}'s commit_index is {index}", "commit_index")


def _changed(before: list[Entry], after: list[Entry]) -> str:
    return f"had the terms {_terms(before)}, and has {_terms(after)} now"


def _terms(log: list[Entry]) -> str:
    return " ".join(str(entry.term) for entry in log) or "(empty)"


def _sent(request: AppendEntries) -> str:
    if not request.entries:
        return "no entries"
    terms = " ".join(str(entry.term) for entry in request.entries)
    return f"the terms {terms} from entry {request.prev_log_index + 1} on"


# --- The scenes that show typical mistakes, and the hints ---


def _first_entries(world: Replication) -> None:
    world.elect("s1")
    world.write("s1")
    world.write("s1")
    for follower in ("s2", "s3", "s2", "s3"):
        world.replicate("s1", follower)


def _missing_entries(world: Replication) -> None:
    world.elect("s1")
    world.replicate("s1", "s2", 5)


def _late_request(world: Replication) -> None:
    """The first request has one entry, the second one has two and arrives first."""
    world.elect("s1")
    world.write("s1")
    world.send("s1", "s2")
    world.write("s1")
    world.send("s1", "s2")
    world.deliver_last("s1", "s2")
    world.deliver("s1", "s2")


def _late_heartbeat(world: Replication) -> None:
    """It is older than the commit index."""
    world.elect("s1")
    world.send("s1", "s2", 0)
    world.write("s1")
    world.send("s1", "s3")
    world.deliver("s1", "s3")
    world.deliver("s3", "s1")
    world.send("s1", "s2")
    world.deliver_last("s1", "s2")
    world.deliver("s1", "s2")


def _heartbeat_before_old_entries(world: Replication) -> None:
    """s2 has old entries at indexes that the leader has committed with others."""
    world.elect("s1")
    world.write("s1")
    world.replicate("s1", "s3")
    world.replicate("s1", "s2")
    world.send("s1", "s2", 0)
    world.deliver_all()


def _late_reply(world: Replication) -> None:
    world.elect("s1")
    world.write("s1")
    world.send("s1", "s2")
    world.write("s1")
    world.send("s1", "s2")
    world.deliver("s1", "s2")
    world.deliver("s1", "s2")
    world.deliver_last("s2", "s1")
    world.deliver("s2", "s1")


def _refused_twice(world: Replication) -> None:
    world.elect("s1")
    world.send("s1", "s2")
    world.deliver("s1", "s2")
    world.deliver_twice("s2", "s1")


def _half_the_servers(world: Replication) -> None:
    world.elect("s1")
    world.write("s1")
    world.replicate("s1", "s2")


def _figure_3_7(world: Replication) -> None:
    """An entry of an older term reaches a majority; then one of the leader's own term does."""
    world.elect("s1")
    world.replicate("s1", "s2", 2)
    world.write("s1")
    world.replicate("s1", "s2")


SCENES: Final = (
    CourseScene("a leader sends its first entries", _first_entries),
    CourseScene("a follower lacks entries", _missing_entries, ((1, 1, 1), (), (1, 1, 1))),
    CourseScene("a follower has entries of an old leader", _missing_entries, ((1, 2), (1, 1, 1), (1,))),
    CourseScene("a request with fewer entries arrives late", _late_request),
    CourseScene("a heartbeat arrives late", _late_heartbeat),
    CourseScene(
        "a heartbeat reaches a follower with old entries", _heartbeat_before_old_entries, ((1, 2), (1, 1, 1), (1, 2))
    ),
    CourseScene("replies arrive in another order", _late_reply),
    CourseScene("a refusal arrives twice", _refused_twice, ((1,), (), ())),
    CourseScene("two of four servers have an entry", _half_the_servers, ((),) * 4),
    CourseScene("a majority has an entry of an older term (Figure 3.7)", _figure_3_7, ((1, 2), (1,), (1,))),
)
HINTS: Final = (
    "on_append_entries begins with a comparison: does your log have an entry at prev_log_index with the term "
    "prev_log_term? me.term_at(0) is 0, so the very first entry needs no special case.",
    "Go through the entries of the request one by one. An entry at prev_log_index + 1 is the first. If your log has an "
    "entry with the same term there, leave it alone. Otherwise delete from there on, and append.",
    "Never delete an entry only because the request ends before it: the request may be an old one.",
    "The request confirms your log up to prev_log_index + len(entries), and no further. You can commit up to there, or "
    "up to leader_commit if that is less, but never go back.",
    "In on_append_entries_reply, a success may be older than what you know already: match_index[server] is the higher "
    "of the two. After a refusal, next_index[server] goes down by one, but not below 1.",
    "advance_commit_index looks for the highest index that a majority has. The leader has all its entries itself; the "
    "others are in match_index.",
    "Read Figure 3.7 and section 3.6.2: the entry at the new commit index must be of the leader's current term.",
)
