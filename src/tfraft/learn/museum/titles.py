"""Titles for the bugs whose names are hard to read. Names are part of addresses and commands, so they cannot change."""

from typing import Final

TITLES: Final = {
    "a-vote-that-comes-twice-counts-twice": "A duplicated vote counts twice",
    "one-pre-vote-is-enough-to-stand": "One pre-vote is enough to start an election",
    "a-pre-candidate-takes-the-next-term-already": "A pre-candidate increases its term",
    "a-leader-that-is-heard-is-not-protected": "A working leader is voted out",
    "a-refusal-does-not-tell-the-term": "A refusal omits the current term",
    "only-who-knows-of-its-vote-votes": "A promoted learner refuses to vote",
    "a-follower-acknowledges-all-that-it-has": "A follower acknowledges its whole log",
    "the-entry-before-is-not-checked": "The previous entry is not checked",
    "an-answer-that-comes-twice-moves-twice": "A duplicated reply advances the match index twice",
    "a-disk-says-done-before-it-is": "A write is reported as durable before fsync",
    "a-length-may-be-torn": "A record's header spans two disk sectors",
    "a-torn-end-is-taken-for-damage": "A torn write is mistaken for corruption",
    "damage-is-taken-for-a-torn-end": "Corruption is mistaken for a torn write",
    "what-is-read-at-the-start-is-taken-for-durable": "Data read at startup is assumed to be durable",
    "files-are-removed-before-it-is-noted": "Log files are deleted before the new start is recorded",
    "the-old-snapshot-goes-before-the-new-one-is-there": "The old snapshot is deleted too early",
    "a-snapshot-is-acknowledged-before-it-is-whole": "An incomplete snapshot is acknowledged",
    "pieces-are-taken-in-any-order": "Snapshot chunks are written out of order",
    "a-snapshot-is-never-taken-note-of": "A new snapshot is not recorded",
    "any-index-will-do-for-a-read": "A read uses the reply to an earlier ReadIndex",
    "reads-ask-nobody": "Reads do not confirm the leadership",
    "a-read-joins-a-question-that-was-asked-before-it": "A read relies on an earlier heartbeat round",
    "an-index-to-read-at-needs-no-round": "A read index is given out without confirmation",
    "a-server-that-restarts-numbers-its-questions-anew": "Request numbers are reused after a restart",
    "a-question-without-an-answer-gets-a-new-number": "A retried request gets a new number",
    "what-has-waited-is-taken-for-fresh": "Delayed messages are mistaken for fresh ones",
    "a-lease-counts-on-clocks-that-are-all-alike": "A lease ignores clock drift",
    "a-leader-that-is-removed-goes-on": "A removed leader keeps leading",
    "a-server-out-of-its-configuration-tells-no-address": "A candidate outside its configuration has no address",
    "an-id-that-was-removed-is-given-again": "The id of a removed server is reused",
    "a-server-is-removed-that-is-needed": "Removing a server loses the quorum",
    "a-call-to-stand-of-an-older-term-is-obeyed": "A TimeoutNow from an older term is obeyed",
    "a-server-that-was-removed-obeys-a-call-to-stand": "A removed server obeys TimeoutNow",
    "writes-that-waited-are-refused-and-done-all-the-same": "Waiting writes are refused, but still executed",
    "a-vote-counts-whatever-its-voter-has-forgotten": "A server that has lost its disk still votes",
    "who-has-lost-its-disk-is-counted-all-the-same": "A server that has lost its disk still counts for commits",
    "everybody-is-told-twice": "Each request gets two replies",
    "what-was-answered-long-ago-is-executed-again": "A late duplicate is executed again",
    "a-request-of-a-session-that-is-gone-is-executed": "A request of an expired session is executed",
    "a-request-of-a-session-that-is-gone-opens-it-anew": "A request reopens an expired session",
    "sessions-stay-what-they-were-when-a-snapshot-comes": "Installing a snapshot keeps the old sessions",
    "the-next-index-never-falls": "The next index never decreases",
    "election-timeouts-are-all-alike": "All election timeouts are equal",
}


def title_of(name: str) -> str:
    """The title of a bug; by default its name as a sentence."""
    return TITLES.get(name) or name.replace("pre-", "pre_").replace("-", " ").replace("_", "-").capitalize()
