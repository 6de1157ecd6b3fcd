"""Step 2, the log: the scenes that show typical mistakes, and the hints."""

from typing import Final

from tfraft.course.log import Replication
from tfraft.course.runs import CourseScene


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
