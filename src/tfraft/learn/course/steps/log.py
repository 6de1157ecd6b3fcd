"""Step 2, the log: how a student's followers store entries, and which of them the leader commits.

The file has the step's rules, the cluster that checks them, the scenes and the hints. The package `course` defines
scene, and `guarantees.py` has `violates` and `suspects`.
"""

from collections.abc import Iterator
from functools import partial
from itertools import product
from typing import ClassVar, Final

from tfraft.learn.course.server import LEADER, AppendEntries, AppendEntriesReply, Entry, Server
from tfraft.learn.course.steps.guarantees import CheckedWorld, describe_change
from tfraft.learn.course.steps.runs import CourseScene
from tfraft.learn.course.steps.world import Sent, log_after
from tfraft.learn.course.student import Call, Guarantee, Rule
from tfraft.learn.course.student_api import Me, Received, Replica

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
LEARNS_COMMIT: Final = Rule(
    "A follower commits what the leader has committed, as far as its log matches.", "§3.5", Guarantee.PROGRESS
)
MATCH_GROWS: Final = Rule(
    "After a success, match_index is the last index that the follower has acknowledged.", "§3.5", Guarantee.PROGRESS
)
NEXT_FALLS: Final = Rule(
    "After a refusal the leader tries an earlier entry: next_index goes down.", "§3.5", Guarantee.PROGRESS
)
NEXT_GROWS: Final = Rule("After a success the leader goes on with the entries that follow.", "§3.5", Guarantee.PROGRESS)
COMMITS_WHAT_IT_CAN: Final = Rule(
    "A leader commits the last entry of its term that a majority has.", "§3.6.2", Guarantee.PROGRESS
)


class Replication(CheckedWorld):
    """A cluster whose logs are the student's."""

    functions: ClassVar[tuple[str, ...]] = ("on_append_entries", "on_append_entries_reply", "advance_commit_index")
    api: ClassVar[type[Me]] = Replica

    def store_entries(self, server: Server, request: AppendEntries, sent: Sent) -> bool:
        """Call the student's function, and check the answer and the log of the follower."""
        with self.calling("on_append_entries", server, Received(request), message=request) as (call, before):
            self.report_entries(server, request, call.answer, sent)
            if call.answer:
                self._check_accepted(server, before, request, call)
            else:
                self._check_refused(server, before, request, call)
        return call.answer

    def process_reply(self, server: Server, reply: AppendEntriesReply, sent: Sent) -> None:
        """Call the student's functions for a reply, and for the commit index."""
        name = server.server_id
        follower = reply.server_id
        next_before = server.next_index[follower]
        match_before = server.match_index[follower]
        with self.calling("on_append_entries_reply", server, Received(reply), message=reply) as (call, earlier):
            answer = f"has its log up to entry {reply.match_index}" if reply.success else "has refused its entries"
            self.report_action(
                "HandleAppendEntriesResponse", server, f"{name} learns that {follower} {answer}", "§3.5", sent
            )
        self._check_reply(server, next_before, match_before, reply, call)
        if server.role != LEADER:
            return
        with self.calling("advance_commit_index", server) as (call, _):
            if server.commit_index != earlier.commit_index:
                self.report_commit(server)
            index = server.last_index
            term = server.current_term
            is_own_and_uncommitted = server.commit_index < index and server.term_at(index) == term
            copies = self.copies(server, index)
            if is_own_and_uncommitted and server.is_majority(copies):
                facts = f"{copies} of {len(server.servers)} servers have entry {index} of term {term}, and {name}'s "
                line = call.computed("commit_index") or call.skipped("commit_index")
                self.suspects(call, COMMITS_WHAT_IT_CAN, f"{facts}commit_index is {server.commit_index}", line)

    # --- Rules ---

    def _check_accepted(self, server: Server, before: Server, request: AppendEntries, call: Call) -> None:
        name = server.server_id
        index = request.prev_log_index
        if before.term_at(index) != request.prev_log_term:
            facts = f"{_entry_text(name, before.log, index)}, and it accepts what follows entry {index} of term "
            line = call.tested("prev_log_term") or call.compared("prev_log_index")
            self.violates(call, NEEDS_ENTRY_BEFORE, f"{facts}{request.prev_log_term}", line)
            return
        expected = log_after(before.log, request)
        end = index + len(request.entries)
        if server.log != expected:
            entries = _entries_text(request)
            change = describe_change(before.log, server.log)
            facts = f"{name}'s log {change}, and {request.leader_id} has sent {entries}"
            rule, line = _wrong_log(server.log, expected, end, call)
            self.violates(call, rule, facts, line)
        if server.commit_index < min(request.leader_commit, end):
            facts = f"{name}'s commit_index is {server.commit_index}; the request confirms its log up to entry {end}"
            facts += f", and {request.leader_id} has committed entry {request.leader_commit}"
            self.suspects(call, LEARNS_COMMIT, facts, call.computed("commit_index") or call.skipped("commit_index"))

    def _check_refused(self, server: Server, before: Server, request: AppendEntries, call: Call) -> None:
        name = server.server_id
        index = request.prev_log_index
        log = before.log
        has_previous_entry = before.term_at(index) == request.prev_log_term
        # A follower that refuses may delete its entries from a conflict on. It must keep those before.
        kept = min(len(log), index - 1)
        if has_previous_entry:
            conflicts = (
                position
                for position, entry in enumerate(request.entries, index)
                if log[position : position + 1] != [entry]
            )
            kept = min(len(log), next(conflicts, len(log)))
            has = (
                f"{_entry_text(name, log, index)}, as {request.leader_id}'s is"
                if index
                else "no entry is before entry 1"
            )
            facts = f"{has}, and {name} refuses"
            if call.result is None and not call.can_say_yes():
                facts += ", because it returns None. Is `return True` missing?"
            self.suspects(call, ACCEPTS_WHAT_FITS, facts, call.decided() if call.can_say_yes() else None)
        allowed = (log, log_after(log, request)) if has_previous_entry else (log,)
        is_allowed_prefix = any(server.log == whole[: len(server.log)] for whole in allowed)
        if len(server.log) < kept or not is_allowed_prefix:
            facts = f"{name} refuses, and its log {describe_change(log, server.log)}"
            self.violates(call, KEEPS_THE_REST, facts, call.wrote("log"))

    def _check_reply(
        self, server: Server, next_before: int, match_before: int, reply: AppendEntriesReply, call: Call
    ) -> None:
        name = server.server_id
        follower = reply.server_id
        next_now = server.next_index[follower]
        match_now = server.match_index[follower]
        sends = f"{name} would send entry {next_now} next"
        if reply.success and match_now < reply.match_index:
            facts = f"{follower} has acknowledged entry {reply.match_index}, and {name} has match_index {match_now}"
            self.suspects(call, MATCH_GROWS, facts, call.computed("match_index") or call.skipped("match_index"))
        if match_before < reply.match_index == match_now and next_now <= min(next_before, match_now):
            # The leader sends a limited number of entries, so it would send the same ones for ever.
            self.violates(
                call, NEXT_GROWS, f"{follower} has entry {match_now}, and {sends}", call.computed("next_index")
            )
        if not reply.success and next_now >= next_before:
            line = call.computed("next_index")
            self.suspects(call, NEXT_FALLS, f"{follower} has refused entry {next_before}, and {sends}", line)


def _wrong_log(log: list[Entry], expected: list[Entry], end: int, call: Call) -> tuple[Rule, int | None]:
    """The rule that a follower's wrong log breaks, and the suspected line. The request ends at index `end`."""
    deleted = call.tested("delete_from")
    appended = call.tested("append")
    if log[:end] == expected[:end] and len(log) <= len(expected):
        return KEEPS_THE_REST, call.outline.condition_of(deleted) or deleted or call.wrote("log")
    if log[:end] == expected[:end]:
        return DELETES_CONFLICTS, deleted or call.skipped("delete_from")
    if len(log) < end:
        return STORES_ENTRIES, (deleted or appended) if appended else call.skipped("append")
    return STORES_ENTRIES, deleted or call.skipped("delete_from")


def _entry_text(name: str, log: list[Entry], index: int) -> str:
    if 0 < index <= len(log):
        return f"{name}'s entry {index} is of term {log[index - 1].term}"
    return f"{name} has no entry {index}"


def _entries_text(request: AppendEntries) -> str:
    if not request.entries:
        return "no entries"
    first = request.prev_log_index + 1
    terms = " ".join(str(entry.term) for entry in request.entries)
    return f"entry {first} of term {terms}" if len(request.entries) == 1 else f"the terms {terms} from entry {first} on"


# --- The scenes that show typical mistakes, and the hints ---


def _first_entries(world: Replication) -> None:
    world.elect("s1")
    world.write("s1", times=2)
    for follower in ("s2", "s3", "s2", "s3"):
        world.replicate("s1", follower)


def _missing_entries(world: Replication) -> None:
    world.elect("s1")
    world.replicate("s1", "s2", 5)


def _late_request(world: Replication) -> None:
    """The requests have no, one, two and three entries. The last one arrives first, and is acknowledged."""
    world.elect("s1")
    world.send("s1", "s2")
    for _ in range(3):
        world.write("s1")
        world.send("s1", "s2")
    world.deliver_last("s1", "s2")
    world.deliver("s2", "s1")
    for _ in range(3):
        world.deliver_last("s1", "s2")
    world.deliver_all()


def _request_twice(world: Replication) -> None:
    """The second request overlaps with the first."""
    world.elect("s1")
    for _ in range(2):
        world.write("s1", times=2)
        world.send("s1", "s2")
        world.deliver_twice("s1", "s2")
    world.deliver_twice("s2", "s1")
    world.deliver_twice("s2", "s1")


def _a_part_of_the_entries(world: Replication) -> None:
    """The leader has committed more than it sends, and s3 has other entries after those that it gets."""
    world.elect("s1")
    world.write("s1", times=2, copied_to=["s2"])
    for max_entries in (0, 0, 0, 0, 1, 0, 1, 1, 0, 1, 1):
        world.replicate("s1", "s3", max_entries=max_entries)


def _conflict_in_the_middle(world: Replication) -> None:
    """s2 refuses, and the refusal arrives often. So the leader sends entries that s2 has, and then others."""
    world.elect("s1")
    world.send("s1", "s2")
    world.deliver("s1", "s2")
    for _ in range(3):
        world.copy("s2", "s1")
    world.replicate("s1", "s2", 2)


def _commit_beyond_the_request(world: Replication) -> None:
    """s2 has committed entry 2 when a request with the first entry alone brings a higher commit index."""
    world.elect("s1")
    world.write("s1", times=2)
    for _ in range(2):
        world.catch_up("s1", "s3")
        world.write("s1")
        world.send("s1", "s2", 9 if world.servers["s2"].last_index == 0 else 1)
        world.deliver("s1", "s2")
        world.lose_all()


def _late_heartbeat(world: Replication) -> None:
    """A late heartbeat has a lower commit index than the follower has by then."""
    world.elect("s1")
    world.send("s1", "s2", 0)
    world.write("s1")
    world.send("s1", "s3")
    world.deliver("s1", "s3")
    world.deliver("s3", "s1")
    world.send("s1", "s2")
    world.deliver_last("s1", "s2")
    world.deliver("s1", "s2")


def _late_commit_index(world: Replication) -> None:
    """Both requests confirm the whole log, and the one with the lower commit index arrives last."""
    world.elect("s1")
    world.write("s1", copied_to=["s3"])
    world.write("s1")
    world.send("s1", "s2")
    world.catch_up("s1", "s3")
    world.send("s1", "s2")
    world.deliver_last("s1", "s2")
    world.deliver_all()


def _heartbeat_before_old_entries(world: Replication) -> None:
    """s2 has old entries at indexes where the leader has committed different entries."""
    world.elect("s1")
    world.write("s1")
    world.replicate("s1", "s3")
    world.replicate("s1", "s2")
    world.replicate("s1", "s2", max_entries=0)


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


def _late_refusal(world: Replication) -> None:
    """Copies of a refusal arrive after the follower has acknowledged all entries."""
    world.elect("s1")
    world.send("s1", "s2")
    world.deliver("s1", "s2")
    world.write("s1", copied_to=["s2"])
    for _ in range(4):
        world.copy("s2", "s1")


def _more_than_was_sent(world: Replication) -> None:
    """The leader has a second entry when the first is acknowledged. The followers' logs then differ in length."""
    world.elect("s1")
    for follower in ("s2", "s3", "s4", "s2", "s3"):
        world.write("s1")
        world.send("s1", follower)
        world.write("s1")
        world.deliver_all()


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
    """An entry of an older term reaches a majority, before and after the leader has one of its own term."""
    world.elect("s1", "s2")
    world.catch_up("s1", "s2")
    world.write("s1")
    world.send("s1", "s2", 0)
    world.deliver_among(("s1", "s2"))


def _a_leader_again(world: Replication) -> None:
    """What s1 knew in its first term is no longer true in its second: s2 has lost the entries."""
    world.elect("s1")
    world.write("s1", times=2, copied_to=["s2"])
    world.elect("s3", "s4", "s5")
    world.lose_all()
    world.write("s3", copied_to=["s1", "s2"])
    world.elect("s1", "s2", "s4")
    world.write("s1", copied_to=["s4"])


def _a_new_leader(world: Replication) -> None:
    """The new leader has committed the first entry, and has a second entry of the old term."""
    world.elect("s1")
    for _ in range(2):
        world.write("s1", copied_to=["s2"])
    world.elect("s2", "s3")
    world.catch_up("s2", "s3")


def _all_requests() -> Iterator[CourseScene]:
    """For many logs of s3, play each request whose previous entry s3 has, and each that s3 must refuse.

    The leader has committed its whole log."""
    leader = (1, 2, 2, 4)

    def play(matching: int, first: int, max_entries: int, world: Replication) -> None:
        world.elect("s1", "s2")
        world.write("s1", copied_to=["s2"])
        # The requests that s3 must refuse come once at the start, and once after a heartbeat has committed an entry.
        refused = range(matching + 2, 7)
        if first == 1 and max_entries == 1:
            first_indexes = [*refused, first]
        elif first == 2 and max_entries == 0:
            first_indexes = [first, *refused]
        else:
            first_indexes = [first]
        for first_index in first_indexes:
            world.act("send_from", "s1", "s3", str(max_entries), str(first_index))
            world.deliver_last("s1", "s3")

    for terms in ("1", "11", "111111", "133", "12", "1222", "12333", "122333", "1224", "122444"):
        log = tuple(map(int, terms))
        matching = sum(ours == theirs for ours, theirs in zip(leader, log, strict=False))
        for first, max_entries in product(range(1, matching + 2), (0, 1, 2, 9)):
            yield CourseScene(
                "", partial(play, matching, first, max_entries), (leader, leader, log), checks_progress=False
            )


SCENES: Final = (
    CourseScene("a leader sends its first entries", _first_entries),
    CourseScene("a follower lacks entries", _missing_entries, ((1, 1, 1), (), (1, 1, 1))),
    CourseScene("a follower has entries of an old leader", _missing_entries, ((1, 2), (1, 1, 1), (1,))),
    CourseScene("logs differ in many ways", _missing_entries, ((1, 3), (1, 2, 2), (1,)), also=tuple(_all_requests())),
    CourseScene("a conflict is in the middle of a request", _conflict_in_the_middle, ((1, 1, 2, 2), (1,) * 6, (1, 1))),
    CourseScene("a request arrives twice", _request_twice, ((),) * 5),
    CourseScene("a request with fewer entries arrives late", _late_request),
    CourseScene("a request has only a part of the entries", _a_part_of_the_entries, ((1, 1, 2), (1, 1, 2), (1,) * 5)),
    CourseScene("a request ends before the commit index", _commit_beyond_the_request),
    CourseScene("a heartbeat arrives late", _late_heartbeat),
    CourseScene("an old commit index arrives late", _late_commit_index),
    CourseScene(
        "a heartbeat reaches a follower with old entries", _heartbeat_before_old_entries, ((1, 2), (1, 1, 1), (1, 2))
    ),
    CourseScene("replies arrive in another order", _late_reply),
    CourseScene("a refusal arrives twice", _refused_twice, ((1,), (), ())),
    CourseScene("a refusal arrives late", _late_refusal, ((1, 1), (), ())),
    CourseScene("the log grows while a request is in flight", _more_than_was_sent, ((),) * 5),
    CourseScene("two of four servers have an entry", _half_the_servers, ((),) * 4),
    CourseScene("a majority has an entry of an older term (Figure 3.7)", _figure_3_7, ((1, 2), (1,), (1, 3))),
    CourseScene("a new leader has an entry that is not committed", _a_new_leader),
    CourseScene("a server leads a second time", _a_leader_again, ((),) * 5),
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
