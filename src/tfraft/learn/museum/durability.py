"""Bugs in what a server has on disk before it sends a message (§3.8)."""

from tfraft.core.effects import Effects, Save
from tfraft.core.raft import Raft
from tfraft.learn.museum.exhibit import CLASSIC, Chapter
from tfraft.learn.museum.script import script
from tfraft.learn.museum.scripted_cluster import ScriptedCluster
from tfraft.ports import OnSaved
from tfraft.testing.simulator.machine.disk import SimulatedState, VirtualDisk

chapter = Chapter("Durability")
exhibit = chapter.exhibit

correct_take_effects = Raft.take_effects
correct_take_save = Raft._take_save
correct_put = SimulatedState._put
correct_write = VirtualDisk.write


# --- Scenarios ---


@script()
def a_new_leader_writes(cluster: ScriptedCluster) -> None:
    """An election, followed by a write."""
    cluster.elect("s1")
    cluster.write("s1", "x")
    cluster.settle()


@script()
def a_voter_restarts(cluster: ScriptedCluster) -> None:
    """s2 has voted for s1. After a restart, s3 asks for its vote in the same term."""
    cluster.partition("s1 s2", "s3")
    cluster.elect("s1")
    with cluster.drop_messages("s1"):
        cluster.crash("s1", "s2")
        cluster.settle(0.5)
    cluster.heal()
    cluster.start("s2")
    cluster.settle()


@script()
def entries_are_replaced_and_read_again(cluster: ScriptedCluster) -> None:
    """s1 has three entries that no other server has. One entry replaces them, and s1 restarts."""
    cluster.establish_leader("s1")
    cluster.partition("s1", "s2 s3")
    cluster.write_many("s1", 3)
    cluster.elect("s2")
    cluster.heal()
    cluster.settle(0.3)
    cluster.restart("s1")
    cluster.settle()


@script()
def a_term_comes_with_its_entries(cluster: ScriptedCluster) -> None:
    """s3 has missed the election, and learns of the new term with the first entry of the new leader."""
    cluster.establish_leader("s1")
    cluster.restart("s1")
    with cluster.drop_messages("s2", "s3"):
        cluster.elect("s2")
    cluster.settle(0.3)


# --- Bugs ---


@exhibit(Raft, "take_effects", "§3.8", "PySyncObj 84; many others", script=a_new_leader_writes)
def replies_do_not_wait_for_the_save(self: Raft, now: float | None = None) -> Effects:
    """Votes and acknowledgements are sent while the disk is still writing. Everything is faster, and all tests pass,
    until a power failure."""
    effects = correct_take_effects(self, now)
    early = self.state.replies
    self.state.replies = []
    effects.messages.extend(effects.replies + early)
    effects.replies.clear()
    return effects


@exhibit(Raft, "_take_save", "§3.8", "openraft, the order of its writes", script=a_term_comes_with_its_entries)
def a_term_is_written_after_its_entries(self: Raft) -> Save:
    """Entries of a new term are written first, and the term itself only with the next write. After a crash between the
    two, the server has entries of a term that it does not know, and can vote in that term again."""
    raft = self.state
    has_entries_of_new_term = 0 < raft.saved_term < raft.current_term and raft.dirty_from
    save = correct_take_save(self)
    if not has_entries_of_new_term:
        return save
    late = Save(raft.saved_term, raft.saved_vote, save.first_index, save.entries, save.base)
    raft.save_in_progress = late
    return late


@exhibit(SimulatedState, "save", "§3.8", "the first tf-raft, which never called fsync", script=a_new_leader_writes)
def a_disk_says_done_before_it_is(self: SimulatedState, save: Save, on_saved: OnSaved) -> None:
    """A write is reported as durable when it has only reached the page cache. This survives a crash of the process, but
    not of the machine."""
    correct_put(self, save, lambda error: None)
    self._run("saved", on_saved, None)


@exhibit(
    VirtualDisk, "write", "§3.8", "the first tf-raft, which forgot everything in a restart", script=a_voter_restarts
)
def a_disk_forgets_the_vote(self: VirtualDisk, save: Save) -> None:
    """The log is stored, but the vote is not, because it is "only for elections". A restart during an election can then
    lead to two leaders in one term."""
    correct_write(self, save)
    self.voted_for = None


@exhibit(VirtualDisk, "write", "§3.5", CLASSIC, script=entries_are_replaced_and_read_again)
def a_disk_appends_and_never_overwrites(self: VirtualDisk, save: Save) -> None:
    """Conflicting entries are removed from the log in memory, but stay in the file, before the new ones. After a
    restart they are back."""
    end = save.first_index - 1 - self.base.index + len(save.entries)
    old_terms = self._terms[end:]
    old_kinds = self._kinds[end:]
    old_data = self._data[end:]
    correct_write(self, save)
    if save.first_index and save.base is None:
        self._terms.extend(old_terms)
        self._kinds += old_kinds
        self._data += old_data
