"""What students write for each milestone of the final step, and its hints."""

from typing import Final

from tfraft.learn.course.final.symptoms import Milestone
from tfraft.support.record import record


@record
class MilestoneTask:
    """The `goal` of a milestone, and its `rules`.

    The key of a rule is the function of the starter that implements it."""

    goal: str
    rules: dict[str, str]


_ELECTIONS: Final = MilestoneTask(
    "The servers elect one leader, keep it, and replace it after a crash. You need no log and no saves yet.",
    {
        "see_term": "A server that sees a higher term in any message adopts it, becomes a follower, and has not voted "
        "in it yet.",
        "on_election_timeout": "The server begins the next term as a candidate. It votes for itself, restarts its "
        "election timer, and sends a RequestVote to all others.",
        "on_request_vote": "A server grants a vote only in its current term, and to only one candidate in that term. "
        "If it does, it restarts its election timer. It sends a RequestVoteReply.",
        "on_request_vote_reply": "A candidate counts the votes of its current term, each server once. With more than "
        "half of all servers, it becomes the leader, and sends heartbeats at once.",
        "send_heartbeats": 'The leader sends an AppendEntries to all others, and sets the timer "heartbeat" to 50 ms.',
        "on_append_entries": "A server refuses a request of an older term, with an AppendEntriesReply. Otherwise it "
        "becomes a follower, and restarts its election timer.",
    },
)
_REPLICATION: Final = MilestoneTask(
    "Followers copy the leader's log. Clients need no answers yet if your node shows its log, as the starters do.",
    {
        "on_request": "The leader appends an entry with its term and the request, also for a GET. It then "
        "sends heartbeats at once, which carry the entry.",
        "on_request_vote_reply": "A new leader sets the next index of each follower to the index after its last entry, "
        "and the match index to 0.",
        "send_heartbeats": "Each AppendEntries has the entries from the follower's next index on, the index and term "
        "of the entry before them, and the commit index.",
        "on_append_entries": "A follower refuses unless it has that previous entry. It adds the entries that it lacks; "
        "only one with a different term deletes its own from there on. It replies in both cases; after a success, "
        "with the index of the last entry of this request.",
        "on_append_entries_reply": "Only the leader handles replies, and only those of its current term. A success "
        "raises the match index and the next index. After a refusal, it tries again with an earlier next index.",
    },
)
_LOG: Final = MilestoneTask(
    "The servers commit entries, answer GET, SET and APPEND, and keep committed entries when the leader changes.",
    {
        "advance_commit_index": "The leader commits the last entry of its own term that more than half of all servers "
        "have, and with it all before. Call this function whenever a match index rises.",
        "apply_committed": "Whenever the commit index rises, a server executes the newly committed entries in their "
        "order. The leader sends each result to its client.",
        "execute": "GET, SET and APPEND work on the values of the store, and return their result.",
        "on_append_entries": "A follower that accepts a request commits what the leader has committed, but not beyond "
        "the last entry of this request, and never less than before.",
        "on_request_vote": "A RequestVote now has the index and term of the candidate's last entry. A server refuses "
        "if its own last entry has a later term, or the same term and a higher index.",
        "see_term": "A leader that steps down restarts its election timer: it may be the only server whose log can win "
        "the next election.",
    },
)
_CRASHES: Final = MilestoneTask(
    "A server that crashes and starts again keeps its promises. Only its disk survives.",
    {
        "persist": "The current term, the vote and the log are saved together, as one value. Call this function "
        "wherever one of them changes: after all changes that belong together, and before the next send.",
        "on_restart": "A server takes these three from the saved value. It is a follower, and executes its entries "
        "again when it learns that they are committed.",
    },
)
_CLIENTS: Final = MilestoneTask(
    "A client repeats a request until it has an answer, so the same request can be in the log twice.",
    {
        "execute_once": "For each client, every server remembers the number and the result of the last request that it "
        "has executed. It executes only a request with a higher number. The same number gets the remembered result. "
        "Use this function for every committed entry.",
        "on_request": "A GET sees all confirmed writes, even at a leader that has been replaced without knowing it. "
        "That holds if reads go through the log like writes.",
    },
)
_SNAPSHOTS: Final = MilestoneTask(
    "The log does not grow for ever. The starter has no functions for this: add your own.",
    {
        "take_snapshot": "After about 20 executed entries, a server replaces them with a snapshot: the values, the "
        "last request of each client, and the index and term of the last entry. It saves the snapshot and the "
        "shorter log together, and restores both at a restart.",
        "send_snapshot": "If a follower needs a discarded entry, the leader sends its snapshot instead.",
        "on_install_snapshot": "The rules for terms and timers are those of an AppendEntries. A follower installs only "
        "a snapshot beyond its commit index, and keeps later entries only if it has the snapshot's last entry, with "
        "the same term. It always replies.",
    },
)
_COST: Final = MilestoneTask(
    "The servers waste no messages.",
    {
        "send_heartbeats": "A follower that is up to date gets no entries, and a write is sent only a few times.",
        "on_append_entries_reply": "The repair of a log does not wait for a heartbeat after each entry.",
    },
)
TASKS: Final = {
    Milestone.ELECTIONS: _ELECTIONS,
    Milestone.REPLICATION: _REPLICATION,
    Milestone.LOG: _LOG,
    Milestone.CRASHES: _CRASHES,
    Milestone.CLIENTS: _CLIENTS,
    Milestone.SNAPSHOTS: _SNAPSHOTS,
    Milestone.COST: _COST,
}

HINTS: Final = {
    Milestone.ELECTIONS: (
        "Begin with the election timeout, and check at once: the story shows what your servers do. The votes follow "
        "the rules of step 1. New is that you send each reply yourself, and that you keep the timers running.",
        "Handle terms once, for all messages: a higher term makes you a follower, and a reply of a lower term is "
        "ignored.",
        "Restart the election timer in three cases only: you start an election, you grant a vote, or the leader of "
        "your term sends entries.",
        "A timer fires only once. So a candidate sets its election timer again, in case the election fails, and a "
        "leader sets its heartbeat timer each time that it sends heartbeats.",
    ),
    Milestone.REPLICATION: (
        "Follow one SET on its way: the leader appends and sends it, a follower stores it and replies, and the leader "
        "notes the reply. Write the functions in that order, and print in each.",
        "Entries are numbered from 1, and lists from 0. So the entries from a next index of 3 on begin at place 2 of "
        "the list, and the entry before them has the index 2.",
        "An AppendEntries has the entries from next_index on, and the index and term of the entry before them. Let the "
        "reply say up to which index it confirms: by the time it arrives, the leader's log may be longer.",
    ),
    Milestone.LOG: (
        "The last index of a log is its length, so include that in the search for the entry to commit. Answer when you "
        "apply the entry. Followers apply entries, too, because any of them may lead next.",
        "Now that voters compare logs, there may be only one server that can win. So a leader that steps down needs a "
        "running election timer, and a request for a vote that is refused must not restart one.",
    ),
    Milestone.CRASHES: (
        "Five places change what must survive: a higher term, the start of an election, a granted vote, a client's "
        "request at the leader, and new entries at a follower.",
        "Whenever the term, the vote or the log changes, save before the next send. After a restart the state is "
        "empty, and is rebuilt when the entries are committed again.",
    ),
    Milestone.CLIENTS: (
        "A request can be in the log twice. When you apply an entry, look up the last number of its client: execute "
        "only a higher one, and answer the same one with the result that you remember.",
        "Look for a repeated request when you execute its entry, not when it arrives: the first copy may be in the "
        "log, but not yet executed. The numbers need no save, because the log rebuilds them.",
    ),
    Milestone.SNAPSHOTS: (
        "An index is no longer a place in your list. Let a few small functions convert between the two, and use them "
        "everywhere before you discard the first entry.",
    ),
    Milestone.COST: ("Let a refusal say where the follower's log ends, and send again as soon as a refusal arrives.",),
}
"""The hints of each milestone. A package for a class has none."""
