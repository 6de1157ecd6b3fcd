"""Step 2, the log (§3.5 and §3.6.2 of Ongaro's dissertation).

The leader adds the commands of clients to its log and sends them to the other servers with AppendEntries. An entry of
the leader's current term is committed when a majority has it, and all entries before it are committed with it. An entry
of an earlier term can be on a majority and still be overwritten. Committed entries are never lost, and the servers
execute them. Entries are numbered from 1.

Every server of the cluster runs the three functions below. `me` is the server on which a function runs:

    me.server_id            its name, such as "s1"
    me.servers              the names of all servers, with its own
    me.current_term         its term
    me.last_log_index       the index of its last entry, 0 if there is none
    me.term_at(index)       the term of an entry: 0 for index 0, None if there is no such entry
    me.delete_from(index)   deletes the entry at this index and all that follow it
    me.append(entry)        adds an entry of a request at the end of the log
    me.commit_index         the index of the last entry that it knows to be committed; you set it
    me.next_index           of a leader: for each other server the index of the entry to send next, a dict
    me.match_index          of a leader: for each other server the last index it is known to have, a dict

Messages can be late, arrive twice, or never. Elections and terms are not your concern in this step: your functions get
only messages of the current term. The leader sends entries from next_index on, not always all of them.

    tf-raft learn check log         test this file
    tf-raft learn hint log          a hint, and one more each time
"""


def on_append_entries(me, request):
    """The leader sends entries, or none as a heartbeat. Return True to accept them, and False to refuse.

    The request has: leader_id, prev_log_index and prev_log_term (the entry before the new ones), entries (each has a
    term and a command), leader_commit (the leader's commit_index).

    - A follower refuses unless its log has the entry before the new ones, with the same term.
    - It adds the entries that it lacks. If one of its own has another term than the new entry for that index, it
      first deletes that one and all that follow. It deletes nothing else.
    - It commits what the leader has committed, but not beyond the last entry of this request, and never less than
      before."""
    return False


def on_append_entries_reply(me, reply):
    """A follower has answered you, the leader. Update me.next_index and me.match_index.

    The reply has: server_id (the follower), success (True or False), match_index (after a success: up to here its log
    equals yours).

    - After a success, the leader notes how far the follower's log matches, and goes on with the entry after that. A
      late reply does not lower what it has noted.
    - After a refusal, it goes back to an earlier entry, but not below index 1."""


def advance_commit_index(me):
    """You are the leader and have just handled a reply. Set me.commit_index if more entries are committed now.

    - The leader commits the last entry that more than half of all servers have, itself included.
    - That entry must be of its current term. Entries of earlier terms are committed only along with it."""
