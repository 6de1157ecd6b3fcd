"""Step 5, membership: the scenes that show typical mistakes, and the hints."""

from typing import Final

from tfraft.course.membership import Membership
from tfraft.course.runs import CourseScene


def _lead(world: Membership) -> None:
    """s1 leads, and has committed an entry of its term."""
    world.elect("s1")
    world.write("s1")
    world.replicate("s1", "s2")


def _a_server_is_added(world: Membership) -> None:
    _lead(world)
    world.change("s1", "+s4")
    world.replicate("s1", "s2")
    world.replicate("s1", "s3")
    world.replicate("s1", "s4", 3)
    world.elect("s4")


def _two_at_once(world: Membership) -> None:
    _lead(world)
    world.change("s1", "+s4+s5")
    world.change("s1", "-s3+s4")


def _two_in_a_row(world: Membership) -> None:
    _lead(world)
    world.change("s1", "+s4")
    world.change("s1", "+s5")


def _a_new_leader(world: Membership) -> None:
    """It has committed entries, but none of its own term."""
    _lead(world)
    world.replicate("s1", "s2")
    world.elect("s2")
    world.change("s2", "+s4")


def _the_leader_is_removed(world: Membership) -> None:
    _lead(world)
    world.change("s1", "-s1")
    world.replicate("s1", "s2")
    world.replicate("s1", "s3")


def _a_change_is_undone(world: Membership) -> None:
    """Only s1 has the entry with the change, and the next leader replaces it."""
    _lead(world)
    world.replicate("s1", "s3", 2)
    world.change("s1", "+s4")
    world.timeout("s2")
    world.deliver("s2", "s3")
    world.deliver("s3", "s2")
    world.lose_all()
    world.write("s2")
    world.replicate("s2", "s1", 3)


def _a_removed_server_answers(world: Membership) -> None:
    """s3 has the entry, but is no longer a member."""
    _lead(world)
    world.change("s1", "+s4")
    world.replicate("s1", "s2")
    world.replicate("s1", "s3", 2)
    world.change("s1", "-s3")
    world.send("s1", "s3")
    world.deliver_all()


SCENES: Final = (
    CourseScene("a fourth server is added", _a_server_is_added, ((),) * 4),
    CourseScene("an operator wants to change two servers at once", _two_at_once, ((),) * 5),
    CourseScene("an operator wants a second change before the first is committed", _two_in_a_row, ((),) * 5),
    CourseScene("a new leader is asked for a change", _a_new_leader, ((),) * 4),
    CourseScene("the leader is removed", _the_leader_is_removed),
    CourseScene("a new leader deletes the entry with a change", _a_change_is_undone, ((),) * 4),
    CourseScene("a server that is being removed has the entry", _a_removed_server_answers, ((),) * 4),
)
HINTS: Final = (
    "Start with a function that finds the index of the latest configuration: go back from me.last_log_index until "
    "me.servers_at(index) is not None. Index 0 always has one.",
    "A configuration counts as soon as it is in the log. me.commit_index plays no part in configuration(me).",
    "has_won and is_committed are the same question: are more than half of the members among those that agree? With "
    "sets, `me.votes_granted & configuration(me)` are the members among the voters.",
    "In is_committed the leader has the entry, too, but it counts only if it is a member. The same holds for servers "
    "that are in me.match_index and no longer in the configuration.",
    "may_change has three conditions: one server more or less, the latest configuration is committed, and so is an "
    "entry of your own term. For the last one, look at the term of the entry at me.commit_index.",
    "A leader that removes itself must still replicate that entry. steps_down is True only when it is committed.",
)
