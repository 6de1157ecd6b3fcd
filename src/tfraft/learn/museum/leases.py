"""Bugs in lease reads, which rely on clocks instead of messages (§6.4.1)."""

from collections.abc import Callable
from operator import attrgetter

from tfraft.core import reads
from tfraft.core.configuration import ServerId
from tfraft.core.effects import RequestHandle
from tfraft.core.progress import Progress
from tfraft.core.requests import Consistency, TransferLeadership
from tfraft.core.state import RaftState
from tfraft.learn.museum.exhibit import CLASSIC, OURS, Chapter
from tfraft.learn.museum.reads import elect_a_leader_with_an_old_commit_index
from tfraft.learn.museum.script import script
from tfraft.learn.museum.scripted_cluster import MOMENT_S, ScriptedCluster

chapter = Chapter("Lease reads")
exhibit = chapter.exhibit

correct_query = reads.query


@script(clocks=(0.75, 1.33), lease_reads=True, clock_drift_bound=1.8)
def a_slow_leader_is_cut_off(cluster: ScriptedCluster) -> None:
    """The clocks of the other servers are faster, so that their election timeouts end earlier."""
    leader = cluster.slowest_server()
    cluster.establish_leader(leader)
    with cluster.drop_messages(leader):
        keep_reading(cluster, leader)


@script(lease_reads=True, clock_drift_bound=1.05)
def replies_to_a_leader_are_late(cluster: ScriptedCluster) -> None:
    """Each reply takes half a second, and no more messages from the leader arrive."""
    cluster.establish_leader("s1")
    with cluster.delay_messages("s2", "s1", 0.5), cluster.delay_messages("s3", "s1", 0.5):
        cluster.settle(1.0)
        with cluster.drop_messages("s1"):
            keep_reading(cluster, "s1")


@script(lease_reads=True)
def a_leader_hands_over(cluster: ScriptedCluster) -> None:
    """During a transfer to the next leader, clients read from the old one."""
    cluster.establish_leader("s1")
    cluster.request("s1", TransferLeadership("s2"))
    for _ in range(40):
        cluster.read("s1", Consistency.LEASE)
        cluster.settle(MOMENT_S)


@script(servers=5, lease_reads=True, max_batch_entries=1)
def a_new_leader_has_an_old_commit_index(cluster: ScriptedCluster) -> None:
    """s1 has confirmed a write. s2, which has it as well, becomes the leader of servers that do not."""
    elect_a_leader_with_an_old_commit_index(cluster)
    for _ in range(100):
        cluster.read("s2", Consistency.LEASE)
        cluster.settle(MOMENT_S)


@script(lease_reads=True)
def a_leader_is_paused(cluster: ScriptedCluster) -> None:
    """During a pause of the leader, another one is elected and writes. After the pause, the old one gets a read."""
    cluster.establish_leader("s1")
    cluster.pause("s1")
    cluster.read("s1", Consistency.LEASE)
    cluster.elect("s2")
    cluster.write("s2", "new")
    cluster.settle()
    cluster.read("s1", Consistency.LEASE)
    cluster.settle()
    cluster.resume("s1")
    cluster.settle()


def keep_reading(cluster: ScriptedCluster, server: ServerId) -> None:
    """Send lease reads to `server` for longer than any lease lasts."""
    for _ in range(150):
        cluster.read(server, Consistency.LEASE)
        cluster.settle(0.01)


def has_lease(
    raft: RaftState, length_s: float, begin: Callable[[Progress], float] = attrgetter("acked_sent_at")
) -> bool:
    """Whether a lease of this length is running. `begin` gives the time from which a follower counts for it."""
    answered = {server: begin(progress) for server, progress in raft.progress.items()}
    answered[raft.server_id] = raft.now
    lease_end = raft.configuration.quorum_value(answered) + length_s
    return raft.config.lease_reads and not raft.reads.lease_broken and raft.now < lease_end


def is_lease_valid_for(raft: RaftState, timeouts: float) -> bool:
    """Whether a lease with a length of `timeouts` election timeouts is valid."""
    return raft.has_committed_in_term and has_lease(raft, timeouts * raft.config.election_timeout_s)


@exhibit(reads, "lease_is_valid", "§6.4.1", CLASSIC, a_slow_leader_is_cut_off)
def a_lease_is_longer_than_the_election_timeout(raft: RaftState) -> bool:
    """Followers elect another leader after an election timeout. A leader that relies on its lease for longer returns
    old values while the next leader accepts writes."""
    return is_lease_valid_for(raft, 3.0)


@exhibit(reads, "lease_is_valid", "§6.4.1", CLASSIC, a_slow_leader_is_cut_off)
def a_lease_counts_on_clocks_that_are_all_alike(raft: RaftState) -> bool:
    """The lease is as long as the election timeout. But the clocks of the followers may run faster than the leader's.
    The lease must be shorter by the maximum clock drift, which must be configured."""
    return is_lease_valid_for(raft, 1.0)


@exhibit(reads, "lease_is_valid", "§6.4.1", CLASSIC, a_leader_hands_over)
def a_lease_outlives_a_transfer(raft: RaftState) -> bool:
    """The leader has asked another server to start an election at once. That server does not wait for a timeout and may
    already be the leader, while the old one still relies on its lease."""
    raft.reads.lease_broken = False
    return is_lease_valid_for(raft, 1 / raft.config.clock_drift_bound)


@exhibit(reads, "lease_is_valid", "§6.4.1", CLASSIC, replies_to_a_leader_are_late)
def a_lease_begins_when_the_answer_comes(raft: RaftState) -> bool:
    """A follower's timeout starts when it receives the heartbeat, and its reply may take a second. If the lease starts
    with the reply, it ends a second after the timeout. It must start when the heartbeat was sent."""
    length_s = raft.config.election_timeout_s / raft.config.clock_drift_bound
    return raft.has_committed_in_term and has_lease(raft, length_s, begin=attrgetter("heard_at"))


@exhibit(reads, "lease_is_valid", "§6.4", CLASSIC, a_new_leader_has_an_old_commit_index)
def a_lease_needs_no_entry_of_the_term(raft: RaftState) -> bool:
    """A lease proves that there is no other leader, but not which entries are committed. A new leader only knows this
    after an entry of its own term is committed."""
    return has_lease(raft, raft.config.election_timeout_s / raft.config.clock_drift_bound)


@exhibit(reads, "query", "§6.4.1", OURS, a_leader_is_paused)
def a_lease_is_judged_by_an_old_clock(
    raft: RaftState, handle: RequestHandle, now: float, consistency: Consistency, max_staleness_s: float
) -> None:
    """The process was paused for seconds, by a debugger or a garbage collector. The next read is compared with the time
    of the last message before the pause, so the lease still seems valid."""
    correct_query(raft, handle, raft.now, consistency, max_staleness_s)
