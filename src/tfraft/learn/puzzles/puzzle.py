"""The bugs of the museum that make good puzzles. Each begins as the scene of its bug does."""

from typing import Final

from tfraft.support.record import record
from tfraft.testing.lab.harm import HarmKind


@record
class Goal:
    """What a player must bring about, and the kinds of harm that count as that."""

    text: str
    harms: tuple[HarmKind, ...]


@record
class Puzzle:
    """`since` completes the sentence "With the rule, s1 would not have done that, since …"."""

    rule: str
    goal: Goal
    hint: str
    since: str


_LOSSES: Final = (HarmKind.LOST_WRITE, HarmKind.LOST_ENTRY)
FALSE_OK: Final = Goal("Get an OK for a write that is not committed.", (HarmKind.UNTRUE_ANSWER,))
STALE_READ: Final = Goal("First get an OK for a write. Then get a read that misses it.", (HarmKind.STALE_READ,))
TWO_LEADERS: Final = Goal("Get two leaders in the same term.", (HarmKind.TWO_LEADERS,))
BAD_LEADER: Final = Goal(
    "First get an entry committed. Then get a server that lacks it elected in a later term.", _LOSSES
)
LOST_ENTRY: Final = Goal(
    "First get an entry committed. Then get a server to apply another one in its place, or to win a later term "
    "without it.",
    _LOSSES,
)

PUZZLES: Final = {
    "writes-are-acknowledged-when-they-are-appended": Puzzle(
        rule="A client gets its OK only when a majority has stored its write.",
        goal=FALSE_OK,
        hint="Let a server time out, and deliver messages until it leads. Then send it a write.",
        since="only its own log had that write",
    ),
    "followers-answer-reads": Puzzle(
        rule="A follower does not answer a read on its own, because its data may be old.",
        goal=STALE_READ,
        hint="Elect a leader. Cut a follower off, and let the other two commit a write. Where would you read now?",
        since="it did not lead",
    ),
    "a-second-candidate-gets-a-vote-too": Puzzle(
        rule="A server votes for at most one candidate in a term.",
        goal=TWO_LEADERS,
        hint="Let two servers time out before you deliver any message. Both now ask for votes in term 1.",
        since="it had already voted in that term",
    ),
    "half-of-an-even-number-is-a-quorum": Puzzle(
        rule="A leader needs the votes of more than half of the servers.",
        goal=TWO_LEADERS,
        hint="Split the four servers into two pairs. Deliver only the messages within each pair.",
        since="half of the servers are not a majority",
    ),
    "any-log-is-good-enough": Puzzle(
        rule="A server votes only for a candidate whose log is at least as up-to-date as its own.",
        goal=BAD_LEADER,
        hint="Elect a leader. Cut a follower off while the others commit a write. Heal the network, and let that "
        "follower time out.",
        since="the candidate's log was behind its own",
    ),
    "votes-of-an-older-term-are-counted": Puzzle(
        rule="A vote counts only in the term for which it was given.",
        goal=TWO_LEADERS,
        hint="Get a vote for s1 in term 1, but do not deliver it yet. Let s1 time out again, and elect another server "
        "in term 2.",
        since="one of those votes was from an earlier term",
    ),
    "a-vote-that-comes-twice-counts-twice": Puzzle(
        rule="The vote of a server counts once, however often it arrives.",
        goal=TWO_LEADERS,
        hint="A candidate needs three of the five votes. When it has one vote in its inbox, try “Deliver a copy”. "
        "Three other servers are then still free to elect a leader.",
        since="one of those votes was only a copy",
    ),
    "reads-ask-nobody": Puzzle(
        rule="Before a leader answers a read, a majority confirms that it still leads.",
        goal=STALE_READ,
        hint="A leader that is cut off does not notice when the others elect a new one.",
        since="no majority had confirmed that it still led",
    ),
    "logs-are-compared-by-length-first": Puzzle(
        rule="Of two logs, the one whose last entry has the later term is more up-to-date. The length counts only if "
        "these terms are equal.",
        goal=BAD_LEADER,
        hint="The long log of s1 is worth nothing once the other two have committed an entry of a later term. Cut s1 "
        "off until they have. Then s1 needs a term that is higher than theirs.",
        since="the length of a log counts only after the term of its last entry",
    ),
    "the-entry-before-is-not-checked": Puzzle(
        rule="A follower takes entries only if the entry before them has the same term as in the leader's log.",
        goal=LOST_ENTRY,
        hint="Entry 2 of s3 differs from that of the others. Elect s1, and let it commit its no-op as entry 3. "
        "A heartbeat then tells s3 what is committed, and so what to apply.",
        since="its own entry before them had another term",
    ),
    "a-change-needs-no-entry-of-the-term": Puzzle(
        rule="A leader changes the members only after it has committed an entry of its own term.",
        goal=LOST_ENTRY,
        hint="A server uses new members as soon as they are in its own log. Elect s1, cut it off, and let it remove s2 "
        "(under “More”). Elect s2, but cut s4 off before it gets the no-op. Let s2 remove s1, and commit that with s3. "
        "Then crash s2, heal the network, and get s1 elected again by s4.",
        since="that entry changes the members, and it had not yet committed an entry of its own term",
    ),
    "entries-of-older-terms-are-committed-by-counting": Puzzle(
        rule="A leader counts the copies only of entries from its own term. Older entries are committed with those.",
        goal=BAD_LEADER,
        hint="This is Figure 8 of the Raft paper. Elect s1, and let it send s2 its old entry 2, but not its new "
        "no-op. Would s2 then still vote for s3?",
        since="that entry was from an earlier term",
    ),
}
"""By the name of the bug, the easiest first."""
