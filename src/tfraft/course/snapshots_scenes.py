"""Step 4, snapshots: the scenes that show typical mistakes, and the hints."""

from typing import Final

from tfraft.course.runs import CourseScene
from tfraft.course.snapshots import Snapshots


def _all_committed(world: Snapshots) -> None:
    world.elect("s1")
    world.write("s1")
    world.write("s1")
    world.replicate("s1", "s2", 2)
    world.snapshot("s2")
    world.snapshot("s1")
    world.write("s1")
    world.replicate("s1", "s2")


def _some_committed(world: Snapshots) -> None:
    world.elect("s1")
    world.write("s1")
    world.replicate("s1", "s2")
    world.write("s1")
    world.snapshot("s1")


def _a_slow_follower(world: Snapshots) -> None:
    world.elect("s1")
    world.write("s1")
    world.write("s1")
    world.replicate("s1", "s2")
    world.snapshot("s1")
    world.replicate("s1", "s3")
    world.write("s1")
    world.replicate("s1", "s3")


def _a_late_snapshot(world: Snapshots) -> None:
    """The first snapshot arrives after the second one."""
    world.elect("s1")
    world.write("s1")
    world.replicate("s1", "s2")
    world.snapshot("s1")
    world.send("s1", "s3")
    world.write("s1")
    world.send("s1", "s2")
    world.deliver("s1", "s2")
    world.deliver("s2", "s1")
    world.snapshot("s1")
    world.send("s1", "s3")
    world.deliver_last("s1", "s3")
    world.deliver("s1", "s3")


def _more_than_the_snapshot(world: Snapshots) -> None:
    """s3 has confirmed three entries, but the leader has not received the reply, and sends a snapshot of two."""
    world.elect("s1")
    for _ in range(3):
        world.write("s1")
    world.send("s1", "s3")
    world.deliver("s1", "s3")
    world.lose_all()
    world.send("s1", "s2", 2)
    world.deliver_all()
    world.snapshot("s1")
    world.replicate("s1", "s3")


def _other_entries(world: Snapshots) -> None:
    world.elect("s1")
    world.write("s1")
    world.replicate("s1", "s2")
    world.snapshot("s1")
    world.replicate("s1", "s3")


SCENES: Final = (
    CourseScene("servers take snapshots of all that they have", _all_committed),
    CourseScene("a leader takes a snapshot, and its last entry is not committed", _some_committed),
    CourseScene("a follower needs entries that are discarded", _a_slow_follower),
    CourseScene("a snapshot arrives after a newer one", _a_late_snapshot),
    CourseScene("a follower has entries after the snapshot", _more_than_the_snapshot),
    CourseScene("a follower has entries of an old leader", _other_entries, ((1, 2), (1, 2), (1, 1, 1, 1))),
)
HINTS: Final = (
    "take_snapshot has three parts: find the last entry that the state contains, save the snapshot, and only then "
    "discard the entries up to there.",
    "me.state contains the entries up to me.commit_index, not up to me.last_log_index. me.term_at() has the term.",
    "A leader can send entry n only if its log still has it. It has discarded all entries up to me.snapshot_index.",
    "on_install_snapshot first asks whether the snapshot is news: if you have committed its last entry already, it "
    "changes nothing.",
    "A snapshot may end in the middle of your log. If your entry at request.last_index has the term request.last_term, "
    "what follows it is still good. Otherwise none of your entries is: delete them from me.snapshot_index + 1 on.",
)
