"""Step 4, snapshots (§5.1 of Ongaro's dissertation).

A log cannot grow for ever. From time to time a server saves its state, which is much smaller than all the commands that
led to it, and discards these entries. A leader sends its snapshot to followers that still need them.

Every server of the cluster runs the three functions below. `me` is the server on which a function runs:

    me.server_id            its name, such as "s1"
    me.commit_index         the index of the last committed entry; you can set it
    me.state                the state after that entry, a dict; you can set it
    me.last_log_index       the index of the last entry in its log
    me.snapshot_index       entries up to this index are discarded; 0 if none are
    me.term_at(index)       the term of an entry; None if there is none, or if it is discarded. The last discarded
                            entry still has its term
    me.next_index           of a leader: for each other server the index of the entry to send next, a dict

    me.save_snapshot(last_index, last_term, state)      saves a snapshot, with the index and term of its last entry
    me.discard_through(index)                           discards all entries up to this index, this one included
    me.delete_from(index)                               deletes the entry at this index and all that follow it

Messages can be late, arrive twice, or never. Elections and AppendEntries are not your concern in this step.

    tf-raft learn check snapshots       test this file
    tf-raft learn hint snapshots        a hint, and one more each time
"""


def take_snapshot(me):
    """The log has become long: save a snapshot, and discard the entries that it makes superfluous.

    - A snapshot has the state, with the index and term of the last entry that the state includes.
    - Only entries that a saved snapshot includes may be discarded."""


def needs_snapshot(me, server):
    """You are the leader, and about to send entries to this server. Return True to send your snapshot instead.

    - A follower needs the snapshot if the next entry for it is discarded."""
    return False


def on_install_snapshot(me, request):
    """The leader has sent its snapshot.

    The request has: leader_id, last_index and last_term (of the last entry in the snapshot), state.

    - A snapshot that goes no further than the follower's commit index changes nothing.
    - The follower keeps the entries after the snapshot only if it has the snapshot's last entry, with the same term.
    - It saves the snapshot, discards the entries that it includes, and takes its state. Those entries are committed."""
