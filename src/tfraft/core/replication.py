"""Log replication (§3.5), the commit rule (§3.6.2), and pipelining (§10.2).

The leader keeps a `Progress` for each peer, with its nextIndex and matchIndex. Once per turn, `replicate` sends each
peer the entries from nextIndex on, without waiting for earlier replies, up to a limit on outstanding entries.

A follower accepts entries only if its log contains the entry before them. If not, its reply names the conflicting term,
and the leader moves nextIndex back by a whole term at a time. A successful reply raises matchIndex, and an entry of the
current term is committed once a majority has stored it.
"""

from math import inf

from tfraft.core.busy import alive_until
from tfraft.core.configuration import ServerId
from tfraft.core.messages import AppendEntries, AppendEntriesReply
from tfraft.core.progress import Progress
from tfraft.core.roles import become_follower, on_leader_contact
from tfraft.core.state import RaftState

# --- The follower's side ---


def on_append_entries(raft: RaftState, request: AppendEntries) -> None:
    """Follow the leader of this term, and store its entries if our log contains the entry before them (§3.5).

    The reply is sent after the entries are saved."""
    if request.term < raft.current_term:
        # Reply with our term only. The sender may lead again by now, and would count the read_round of this old request
        # as the confirmation of one of its current rounds (§6.4).
        reply = AppendEntriesReply(raft.current_term, raft.server_id, success=False, incarnation=raft.incarnation)
        raft.replies.append((request.leader_id, reply))
        return
    on_leader_contact(raft, request.term, request.leader_id)
    if request.sent_at > raft.leader_busy_sent_at:
        raft.leader_busy_until = -inf
    if raft.now - raft.woke_at >= raft.config.heartbeat_interval_s:  # Others were delayed by our pause.
        raft.clock_offset_s = min(raft.clock_offset_s, raft.now - request.sent_at)
    if raft.repairing and raft.repair_index is None:
        raft.repair_index = request.leader_commit
    if raft.log.has_entry(request.prev_log_index, request.prev_log_term):
        store_entries(raft, request)
        raft.replies.append((request.leader_id, success_reply(raft, request)))
    else:
        raft.replies.append((request.leader_id, rejection_reply(raft, request)))


def store_entries(raft: RaftState, request: AppendEntries) -> None:
    """Append the missing entries. Existing ones are removed only from the first one with a different term on (§3.5).

    Entries after those of the request are kept, because the request may be an old one. The commit index does not
    advance beyond the entries that this request has verified."""
    if request.prev_log_index == raft.log.last_index:  # As nearly always: there is nothing to compare.
        fresh = request.entries
        first = request.prev_log_index + 1
    else:
        known = raft.log.count_matching(request.prev_log_index, request.entries)
        fresh = request.entries.skip(known)
        first = request.prev_log_index + known + 1
    if fresh.data:
        if first <= raft.log.last_index:
            raft.truncate_log(first)
        raft.extend_log(fresh)
    verified = request.prev_log_index + len(request.entries.data)
    raft.commit_index = max(raft.commit_index, min(request.leader_commit, verified))
    if raft.commit_index >= request.leader_commit and raft.has_committed_in_term:
        # A leader that has not committed an entry of its own term may not know the latest commit index.
        raft.fresh_at = max(raft.fresh_at, request.sent_at)


def success_reply(raft: RaftState, request: AppendEntries) -> AppendEntriesReply:
    """Confirm that our log matches the leader's through the last entry of `request`. Later entries may differ."""
    return AppendEntriesReply(
        term=raft.current_term,
        server_id=raft.server_id,
        success=True,
        match_index=request.prev_log_index + len(request.entries.data),
        prev_log_index=request.prev_log_index,
        read_round=request.read_round,
        sent_at=request.sent_at,
        incarnation=raft.incarnation,
        priority=raft.config.priority,
    )


def rejection_reply(raft: RaftState, request: AppendEntries) -> AppendEntriesReply:
    """Report that we lack the entry before `request`. The conflict lets the leader skip a whole term (§3.5)."""
    conflict_term = raft.log.term_at(request.prev_log_index)
    too_short = request.prev_log_index > raft.log.last_index
    return AppendEntriesReply(
        term=raft.current_term,
        server_id=raft.server_id,
        success=False,
        prev_log_index=request.prev_log_index,
        conflict_index=raft.log.last_index + 1 if too_short else raft.log.first_index_of(conflict_term),
        conflict_term=conflict_term,
        read_round=request.read_round,
        sent_at=request.sent_at,
        incarnation=raft.incarnation,
        priority=raft.config.priority,
    )


# --- The leader's side ---


def on_append_entries_reply(raft: RaftState, reply: AppendEntriesReply) -> None:
    """Update a peer's progress. Replies from earlier terms and from unknown servers are ignored."""
    if reply.term > raft.current_term:
        become_follower(raft, reply.term)
        return
    progress = raft.progress.get(reply.server_id)
    if reply.term < raft.current_term or progress is None:
        return
    progress.heard_at = raft.now
    progress.priority = reply.priority
    if reply.incarnation < progress.incarnation:
        return
    if reply.incarnation > progress.incarnation or has_lost_entries(progress, reply):
        # The peer has lost data: its log is unknown, and earlier replies no longer count.
        new_progress = Progress(
            raft.log.last_index + 1, raft.now, incarnation=reply.incarnation, priority=reply.priority
        )
        raft.progress[reply.server_id] = new_progress
        return
    progress.acked_round = max(progress.acked_round, reply.read_round)
    progress.acked_sent_at = max(progress.acked_sent_at, reply.sent_at)
    if reply.success:
        progress.accepted(reply.match_index)
        progress.accepted_at = raft.now
    else:
        progress.rejected(reply.prev_log_index, next_index_after_rejection(raft, reply))


def has_lost_entries(progress: Progress, reply: AppendEntriesReply) -> bool:
    """Whether a peer rejects a request for an entry that it had acknowledged before the request was sent.

    Raft assumes that this never happens, but a faulty disk or an old copy of a directory can cause it."""
    return not reply.success and reply.prev_log_index <= progress.match_index and reply.sent_at > progress.accepted_at


def next_index_after_rejection(raft: RaftState, reply: AppendEntriesReply) -> int:
    """The nextIndex after a rejection: behind our last entry of the conflicting term, or before that term (§3.5)."""
    shared = raft.log.last_index_of(reply.conflict_term)
    return min(shared + 1, reply.prev_log_index) if shared else reply.conflict_index


def advance_commit_index(raft: RaftState) -> None:
    """Commit the entries that a majority has stored, if the last of them is of the current term.

    The leader counts itself once its own disk has the entry. Entries of earlier terms are committed only together with
    a later one: Figure 3.7 shows how they could be lost otherwise (§3.6.2)."""
    agreed = raft.quorum_match_index()
    if agreed > raft.commit_index and raft.log.term_at(agreed) == raft.current_term:
        raft.commit_through(agreed)


def on_heartbeat_timeout(raft: RaftState) -> None:
    """Send a heartbeat to all peers in this turn (§3.4), and resend what may have been lost.

    Other broadcasts do not postpone the heartbeat: under a steady load of reads, it would never be sent."""
    raft.broadcast_due = True
    raft.heartbeat_deadline = raft.now + raft.config.heartbeat_interval_s
    for progress in raft.progress.values():
        progress.probe_again()
        if progress.sending is not None:
            progress.sending.try_again(raft.now, raft.config.election_timeout_s)
    if raft.transfer is not None:
        raft.transfer.timeout_now_due = True


def must_step_down(raft: RaftState) -> bool:
    """Whether a majority has been silent, or our own disk busy, for an election timeout (§6.2).

    A leader that cannot commit must step down: clients would keep waiting, and followers would take its heartbeats as a
    sign that all is well."""
    limit = raft.now - raft.config.election_timeout_s
    heard = {server: alive_until(progress) for server, progress in raft.valid_progress()}
    heard[raft.server_id] = raft.now
    return raft.disk_hangs or raft.configuration.quorum_value(heard) < limit


def replicate(raft: RaftState) -> None:
    """Send each peer its missing entries, as far as its window allows, or a heartbeat if one is due.

    A peer that needs compacted entries receives a snapshot (see `snapshot`), and heartbeats meanwhile."""
    made: dict[int, AppendEntries] = {}
    for server, progress in raft.progress.items():
        lacks_entries = progress.next_index <= raft.log.last_index
        if progress.next_index <= raft.log.base_index:
            if raft.broadcast_due:
                raft.messages.append((server, empty_heartbeat(raft)))
        elif not (lacks_entries and send_entries(raft, server, progress, made)) and raft.broadcast_due:
            raft.messages.append((server, append_entries_request(raft, progress.next_index, 0)))


def send_entries(raft: RaftState, server: ServerId, progress: Progress, made: dict[int, AppendEntries]) -> bool:
    """Fill the window of one peer. Returns whether anything was sent.

    `made` holds the requests of this turn by nextIndex. Peers at the same index share one request, which the network
    layer encodes only once."""
    sent = False
    while progress.next_index <= raft.log.last_index and progress.may_send(raft.config):
        request = made.get(progress.next_index)
        if request is None:
            request = append_entries_request(raft, progress.next_index, raft.config.max_batch_entries)
            made[progress.next_index] = request
        raft.messages.append((server, request))
        progress.sent(request.prev_log_index + len(request.entries.data), sum(map(len, request.entries.data)))
        sent = True
    return sent


def append_entries_request(raft: RaftState, next_index: int, max_entries: int) -> AppendEntries:
    """A request with up to `max_entries` entries, starting at `next_index`."""
    return AppendEntries(
        term=raft.current_term,
        leader_id=raft.server_id,
        prev_log_index=next_index - 1,
        prev_log_term=raft.log.term_at(next_index - 1),
        entries=raft.log.batch(next_index, max_entries, raft.config.max_batch_bytes),
        leader_commit=raft.commit_index,
        read_round=raft.read_round,
        leader_address=raft.address_of(raft.server_id),
        sent_at=raft.now,
    )


def empty_heartbeat(raft: RaftState) -> AppendEntries:
    """A heartbeat that every log accepts: it follows index 0, so it commits nothing."""
    return AppendEntries(
        term=raft.current_term,
        leader_id=raft.server_id,
        prev_log_index=0,
        prev_log_term=0,
        leader_commit=raft.commit_index,
        read_round=raft.read_round,
        leader_address=raft.address_of(raft.server_id),
        sent_at=raft.now,
    )


def overload_reason(raft: RaftState) -> str:
    """Why the leader rejects new proposals at the moment; an empty string if it accepts them."""
    config = raft.config
    waiting = len(raft.proposals) + len(raft.delayed_proposals)
    if waiting >= config.max_waiting:
        return f"{waiting} proposals are already waiting"
    waiting_bytes = raft.uncommitted_bytes + raft.delayed_bytes
    if waiting_bytes >= config.max_uncommitted_bytes:
        return f"{waiting_bytes} bytes of proposals are already waiting"
    return ""
