"""Early replies, so that a read does not wait for the saves of writes (§6.4).

A round of reads only needs to know that a majority is still in the leader's term. So if the usual reply must wait for a
save, the follower confirms its term at once. An early reply says nothing about the log or the disk: commits, leases and
the health of a follower still depend on the usual replies.

It has the form of a rejection at index 0, where all logs match. Leaders of earlier releases count its round, too, and
ignore the rejection as outdated.
"""

from tfraft.core.messages import AppendEntries, AppendEntriesReply
from tfraft.core.state import RaftState


def is_early(reply: AppendEntriesReply) -> bool:
    """Whether `reply` only answers a round of reads."""
    return not reply.success and reply.prev_log_index == 0 and reply.read_round > 0


def note_round(raft: RaftState, request: AppendEntries) -> bool:
    """Record the round of `request`, and return whether it is new."""
    read_round = (request.term, request.read_round)
    if not request.read_round or read_round <= raft.reads.seen_round:
        return False
    raft.reads.seen_round = read_round
    return True


def answer_round(raft: RaftState, request: AppendEntries) -> bool:
    """Answer a new round early, if necessary. Returns whether `request` has nothing else for us."""
    if not note_round(raft, request) or not raft.log.has_entry(request.prev_log_index, request.prev_log_term):
        return False
    if raft.saved_term != raft.current_term:
        return False  # No reply has a term that a crash could undo.
    if raft.disk_hangs:
        return False  # Leaders of earlier releases take any reply for a sign of health.
    reply = AppendEntriesReply(
        term=raft.current_term,
        server_id=raft.server_id,
        success=False,
        read_round=request.read_round,
        incarnation=raft.repair.incarnation,
        priority=raft.config.priority,
    )
    if raft.save_in_progress is None:
        raft.reads.early_reply = (request.leader_id, reply)
        return False
    raft.messages.append((request.leader_id, reply))
    # Usual replies to all these heartbeats would leave when the save ends, and the last would hide how long it took.
    return not request.entries.data and request.leader_commit <= raft.commit_index


def end_turn(raft: RaftState) -> None:
    """Send the early reply of this turn if a save has begun. Otherwise the usual reply is just as quick."""
    if raft.reads.early_reply is not None:
        if raft.save_in_progress is not None and raft.saved_term == raft.current_term:
            raft.messages.append(raft.reads.early_reply)
        raft.reads.early_reply = None
