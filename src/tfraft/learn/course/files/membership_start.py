"""Step 5, membership (§4.1 and §4.2 of Ongaro's dissertation).

Servers are added and removed while the cluster works. The set of servers is called the configuration. To change it, the
leader appends an entry with the new one, which is replicated like any other. The dissertation lacks one rule, which
Ongaro added in 2015: a leader commits an entry of its own term before it begins a change.

Your functions answer questions, and change nothing. `me` is the server on which a function runs:

    me.server_id            its name, such as "s1"
    me.current_term         its term
    me.commit_index         the index of the last committed entry
    me.last_log_index       the index of the last entry in its log
    me.term_at(index)       the term of an entry; 0 for index 0
    me.servers_at(index)    the configuration in an entry, a set such as {"s1", "s2", "s3"}; None if the entry is an
                            ordinary command. Index 0 has the configuration with which the cluster began
    me.votes_granted        as a candidate: the set of servers that have voted for it, itself included. Servers that
                            are not in the configuration can be in it, too
    me.match_index          of a leader: for each other server the last index it is known to have, a dict. Servers that
                            are not in the configuration can be in it, too

    tf-raft learn check membership      test this file
    tf-raft learn hint membership       a hint, and one more each time
"""


def configuration(me):
    """Return the configuration that this server uses now, a set.

    - A server uses the latest configuration in its log, committed or not."""


def may_change(me, servers):
    """You are the leader. An operator wants the configuration to be `servers`, a set. Return True to begin.

    - A change adds or removes exactly one server.
    - The previous change must be committed, and so must an entry of the leader's current term."""
    return False


def has_won(me):
    """You are a candidate, and have got a vote. Return True if you are the leader now.

    - It needs the votes of more than half of its configuration. Other votes do not count."""
    return False


def is_committed(me, index):
    """You are the leader. Return True if the entry at `index`, which is of your own term, is committed now.

    - More than half of the configuration must have the entry. The leader counts only if it is a member."""
    return False


def steps_down(me):
    """You are the leader. Return True if you must give up because you were removed.

    - A leader that is not in its configuration leads until that configuration is committed."""
    return False
