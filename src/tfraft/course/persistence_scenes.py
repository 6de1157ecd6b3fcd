"""Step 3, persistence: the scenes that show typical mistakes, and the hints."""

from typing import Final

from tfraft.course.persistence import Persistence
from tfraft.course.runs import CourseScene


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
