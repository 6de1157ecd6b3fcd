"""Why a mutant that passes is harmless, by the function in which it first differs from its original, and the field.

The check limits each of these differences to what the reason says. A mutant without any difference is equivalent.
"""

_ELECTION = ("on_election_timeout", "on_request_vote", "on_request_vote_reply")
_LOG = ("on_append_entries", "on_append_entries_reply", "advance_commit_index")
_SNAPSHOTS = ("take_snapshot", "needs_snapshot", "on_install_snapshot")
_PERSISTENCE = (*_ELECTION, *_LOG, "on_client_request", "on_restart")

_REASONS = (
    (_PERSISTENCE, "votes_granted", "Only a candidate's votes matter, and those are checked. A timeout resets them."),
    (_PERSISTENCE, "next_index", "It only chooses what is sent next, and all followers still catch up."),
    (_PERSISTENCE, "match_index", "It is too low, which delays a commit, or belongs to a server that does not lead."),
    (_PERSISTENCE, "commit_index", "Entries that a majority has are committed earlier or later, but never too early."),
    (_SNAPSHOTS, "log", "More or fewer entries are kept of those that a saved snapshot covers."),
    (_SNAPSHOTS, "snapshot", "A right snapshot is saved earlier or later, and the log still gets shorter."),
    (("needs_snapshot",), "result", "A snapshot is sent where entries would do, and the follower still catches up."),
    (("may_change", "steps_down"), "result", "The leader also waits until its other entries are committed."),
    (("on_election_timeout", "on_restart"), "current_term", "Terms may be skipped."),
    (_PERSISTENCE, "voted_for", "A server gives up a vote that it has not cast, which can only cost an election."),
    (_PERSISTENCE, "disk", "More is saved, or at another time. After each save, a restart keeps all promises."),
    (_PERSISTENCE, "log", "A leader appends another entry of its term, or a follower deletes a conflict earlier."),
    (("on_append_entries",), "result", "A follower refuses what fits, but accepts when the leader tries again."),
    (("on_request_vote",), "result", "A voter refuses the copy of a request that it has granted before."),
    (("on_request_vote_reply",), "current_term", "A server that is no candidate ignores a reply, as if it were lost."),
    (("on_request_vote_reply",), "role", "The same, or a candidate gives up after a refusal. The best one gets none."),
)
REASONS = {(function, field): reason for functions, field, reason in _REASONS for function in functions}
