"""The symptoms of a whole node, which are the failures that can be seen from outside, and the advice for each."""

from collections.abc import Sequence
from enum import IntEnum
from typing import Final

from tfraft.learn.course.student import Guarantee, Mistake, Rule
from tfraft.support.record import record


class Milestone(IntEnum):
    """The parts of a node, in the order in which students write them."""

    ELECTIONS = 1
    REPLICATION = 2
    LOG = 3
    CRASHES = 4
    CLIENTS = 5
    SNAPSHOTS = 6
    COST = 7


@record
class Symptom:
    """A kind of failure. A node need not avoid it before `milestone`.

    If `leads_to` is set, no client has been harmed yet, and that is the harm that can follow."""

    name: str
    rule: Rule
    advice: str
    milestone: Milestone = Milestone.ELECTIONS
    leads_to: Symptom | None = None


@record
class SeenSymptom:
    """A symptom that has just occurred. The network turns it into a `Finding`, which explains the fields."""

    symptom: Symptom
    facts: str
    advice: str = ""
    origin: int = 0


@record
class Finding:
    """A symptom in a run, or else the `error` of code that cannot continue.

    `moment` is the number of events up to the mistake, and `end` the number up to its proof. `calls` are the positions
    of the requests that are involved. `advice`, if set, replaces the symptom's advice. The finding does not count
    against a milestone before `milestone`."""

    symptom: Symptom | None
    facts: str
    moment: int
    end: int
    calls: Sequence[int] = ()
    advice: str = ""
    milestone: Milestone = Milestone.ELECTIONS
    error: Mistake | None = None
    origin: int = 0
    """The number of events up to an earlier call that is the likely cause, if one is known."""

    @property
    def rule(self) -> Rule:
        """The rule that is broken."""
        broken = self.symptom or self.error
        assert broken is not None
        return broken.rule


class Stalled(Exception):
    """The cluster makes no progress, so the run cannot continue."""

    def __init__(self, finding: Finding) -> None:
        super().__init__(finding.facts)
        self.finding = finding


# --- What clients see ---

LOST_WRITE: Final = Symptom(
    "confirmed write lost",
    Rule("A write that was confirmed to a client stays for ever.", "§3.6", Guarantee.DURABILITY),
    "Does the leader commit only an entry of its own term that a majority has confirmed? Does a follower check the "
    "previous entry, delete only conflicts, and commit only what it has checked? Does a voter compare logs?",
)
LOST_IN_A_CRASH: Final = (
    "Is each change of the term, the vote and the log saved before the next send, also when entries replace others, "
    "and restored at a start? Does a reply confirm only the entries up to the end of its request? Does a voter "
    "compare the last terms first, then the lengths, as numbers?"
)
AFTER_A_RESTART: Final = (
    "Are the term, the vote and the log restored at a start? Are the data and the numbers of the clients both rebuilt "
    "from the log, as far as a leader says that it is committed?"
)
STALE_READ: Final = Symptom(
    "stale read",
    Rule(
        "A read shows every write that was confirmed, or shown by another read, before it was sent.",
        "§6.4",
        Guarantee.STATE_MACHINE_SAFETY,
    ),
    "Does a read go through the log? If not, the leader must first commit an entry of its own term, and hear from a "
    "majority of different servers, in reply to messages that it has sent after the read arrived. Does a new leader "
    "reset what it knew in an earlier term? Does a follower leave reads to the leader, or else wait until it has "
    "applied the leader's commit index?",
    Milestone.CLIENTS,
)
EXECUTED_TWICE: Final = Symptom(
    "executed twice",
    Rule("A request is executed once, however often it is sent.", "§6.3", Guarantee.STATE_MACHINE_SAFETY),
    "Does every server remember the last number and result of each client when it applies an entry, and execute only "
    "a higher number? A request can be in the log twice.",
)
APPLIED_TWICE: Final = (
    "The request was sent only once. Is each entry stored at its own index, and applied once? Do the state and the "
    "index of the last applied entry begin again together after a restart?"
)
WRONG_ANSWER: Final = Symptom(
    "wrong answer",
    Rule(
        "Clients get the answers of a single server that executes each request once, between request and answer.",
        "§6.3",
        Guarantee.STATE_MACHINE_SAFETY,
    ),
    "Does an answer have the result of this very request, also if it is repeated, or if another entry has taken its "
    "index? Do all servers apply the same entries, and only committed ones?",
)
OTHER_ENTRY: Final = (
    "The server has answered after it had stepped down. Does it take the client and the number from the entry that it "
    "applies? Another entry may have taken the index of the request. Does a follower commit only what it has checked?"
)
OTHER_ORDER: Final = (
    "The writes were applied in different orders. Does the leader commit only an entry of its own term that a majority "
    "has confirmed? Does a follower refuse or replace each entry whose term differs, whether it is higher or lower, "
    "and commit only what it has checked?"
)
WITHOUT_A_FAULT: Final = (
    "There was one leader and no fault, so look at the code that applies entries. Is each applied once, in the order "
    "of the log, to its own key? Can a new request be taken for one that was executed before?"
)
SAME_COMMAND: Final = (
    "Is a request recognised by its client and its number alone? A new request can have the same command as another."
)
WRONG_RESULT: Final = (
    'GET gives the value, even an empty one, or nothing if there is none. SET gives "OK", and APPEND the new length. '
    "Keys are independent."
)

# --- Violations that can lead to such harm ---

TWO_LEADERS: Final = Symptom(
    "two leaders in one term",
    Rule("At most one server leads in each term.", "§3.4", Guarantee.ELECTION_SAFETY),
    "Does a server keep its vote until the term changes, also its own, and across a restart? Does only a candidate "
    "count votes, and only granted ones of its current term? Does each server count once, and does a winner need more "
    "than half? Does every message with a higher term make a server a follower, also a reply? Print the vote and the "
    "counted votes: is a variable misspelled, or a server's name split into letters, as by set(name) in Python?",
)
EARLY_WRITE: Final = Symptom(
    "confirmed write can be lost",
    Rule("A write is answered only when a majority has stored it.", "§3.5", Guarantee.DURABILITY),
    "Does a reply confirm only the entries up to the end of its request? Does the leader take that index from the "
    "reply, ignore replies of other terms, reset match_index when it is elected, and wait for a majority?",
    leads_to=LOST_WRITE,
)
UNSAVED_WRITE: Final = Symptom(
    "confirmed write can be lost in a crash",
    Rule("A server saves an entry before it confirms or counts it.", "§3.8", Guarantee.DURABILITY),
    "Do the leader and the follower save an entry before they count or confirm it, also when it replaces others? Does "
    "a reply confirm only the entries up to the end of its request?",
    Milestone.CRASHES,
    LOST_WRITE,
)
EARLY_READ: Final = Symptom(
    "stale read is possible",
    Rule(
        "A read is answered only when a majority has been asked after it arrived.",
        "§6.4",
        Guarantee.STATE_MACHINE_SAFETY,
    ),
    STALE_READ.advice,
    Milestone.CLIENTS,
    STALE_READ,
)
SHOW_SNAPSHOT: Final = "If a snapshot has replaced these entries, show their number as snapshot_index, with the log."
LEADER_DELETES: Final = Symptom(
    "a leader deletes its own entries",
    Rule("A leader never overwrites or deletes entries of its log.", "§3.5", Guarantee.LEADER_APPEND_ONLY),
    "Does a leader refuse the entries of older terms, and become a follower when it sees a higher term? "
    + SHOW_SNAPSHOT,
    Milestone.LOG,
    LOST_WRITE,
)
DELETES_COMMITTED: Final = Symptom(
    "a committed entry is deleted",
    Rule("A follower deletes only entries that conflict with those of its leader.", "§3.5", Guarantee.DURABILITY),
    "Does a follower keep the entries that match, and those after the end of the request? A request can arrive late. "
    + SHOW_SNAPSHOT,
    Milestone.LOG,
    LOST_WRITE,
)
LOGS_DIFFER: Final = Symptom(
    "logs differ before the same entry",
    Rule("Logs with the same term at an index are equal up to that index.", "§3.5", Guarantee.LOG_MATCHING),
    "Does a follower check the index and term of the previous entry, store each entry at its own index, and delete "
    "everything from the first conflict on?",
    Milestone.LOG,
    LOST_WRITE,
)
LEADER_LACKS_ENTRY: Final = Symptom(
    "a leader lacks a committed entry",
    Rule("A leader has all entries that were committed in earlier terms.", "§3.6", Guarantee.LEADER_COMPLETENESS),
    "A majority had the entry when it was committed. Does a voter compare the last terms first, then the lengths? Does "
    "a follower save an entry before it confirms it, and refuse the entries of a leader of an older term?",
    Milestone.LOG,
    LOST_WRITE,
)
COMMITS_DIFFER: Final = Symptom(
    "different entries are committed at one index",
    Rule("Servers commit the same entry at the same index.", "§3.6", Guarantee.STATE_MACHINE_SAFETY),
    "Does a follower commit only up to the last entry of the request, and no further than the leader? Does the leader "
    "commit only an entry of its own term that a majority has confirmed?",
    Milestone.LOG,
    LOST_WRITE,
)

# --- What a server has taken back ---

TERM_FALLS: Final = Symptom(
    "a term goes back",
    Rule("The term of a server never falls.", "§3.3", Guarantee.ELECTION_SAFETY),
    "Does a server take the term of a message only if that is higher than its own? Does every handler refuse a "
    "message of an older term?",
    leads_to=LOST_WRITE,
)
VOTE_CHANGES: Final = Symptom(
    "a vote is taken back",
    Rule("Within a term, a vote that was given never changes or disappears.", "§3.4", Guarantee.ELECTION_SAFETY),
    "Is the vote cleared only when the term grows, and not whenever a server becomes a follower? Does a server check "
    "its vote before it gives one? Does a candidate record its vote for itself?",
    leads_to=TWO_LEADERS,
)
VOTE_IS_LOST: Final = Symptom(
    "a vote is lost in a crash",
    Rule("A term and a vote that were given survive a crash after any save.", "§3.8", Guarantee.ELECTION_SAFETY),
    "Are the term and the vote saved together, in one save, before the vote is sent? Does every other save keep both? "
    "Does a start restore both?",
    Milestone.CRASHES,
    TWO_LEADERS,
)
ENTRIES_ARE_LOST: Final = Symptom(
    "saved entries are lost in a crash",
    Rule("After any save, the disk has all saved entries that the server keeps.", "§3.8", Guarantee.DURABILITY),
    "A server can crash between two saves. Does it ever save a log without entries that it adds again in the next "
    "save? Does every save keep the log? Does a start restore all of it?",
    Milestone.CRASHES,
    LOST_WRITE,
)
RESULT_CHANGES: Final = Symptom(
    "a repeated write gets another result",
    Rule("A write that is sent again gets the result of its first execution.", "§6.3", Guarantee.STATE_MACHINE_SAFETY),
    EXECUTED_TWICE.advice,
    Milestone.CLIENTS,
    EXECUTED_TWICE,
)

# --- Advice if it is known which role has made the mistake ---

FOLLOWER_COMMITS: Final = (
    "A follower has committed an entry that no leader has committed. Does a follower commit only up to the last entry "
    "of a request that it accepts, and no further than the leader? Its own later entries may still be replaced."
)
OLD_TERM_COMMIT: Final = (
    "The leader has committed an entry of an earlier term by counting its copies (Figure 8). Does it count copies only "
    "for entries of its own term? Earlier entries are committed together with those."
)
MINORITY_COMMIT: Final = f"The leader has committed an entry that no majority had. {EARLY_WRITE.advice}"
LEADER_DOES_NOT_SAVE: Final = "Does the leader save its own copy of an entry before it counts it?"
FOLLOWER_DOES_NOT_SAVE: Final = (
    "Does a follower save an entry before it confirms it, also when it replaces others? Does its reply confirm only "
    "the entries up to the end of the request, and does the leader count no more than those?"
)
OF_ONE_ROLE: Final = (FOLLOWER_COMMITS, OLD_TERM_COMMIT, MINORITY_COMMIT, LEADER_DOES_NOT_SAVE, FOLLOWER_DOES_NOT_SAVE)

# --- Advice if a follower has stored something else than its leader has ---

_FIRST_INDEX: Final = (
    "Either its index is wrong, or the leader has sent the wrong part of its log. "
    "The first entry of a request belongs at the index after that of the previous entry, prev_log_index + 1. Does the "
    "follower store each entry at its own index? Does the leader send the entries from next_index on, with the index "
    "and term of the entry before them? Does the follower accept them only if it has that entry?"
)
STORES_TOO_EARLY: Final = f"The follower stores entries one place too early. {_FIRST_INDEX}"
STORES_TOO_LATE: Final = f"The follower stores entries one place too late. {_FIRST_INDEX}"
STORES_OTHER_ENTRY: Final = (
    "The check cannot tell why the logs differ. Compare the last message below with what the follower has stored."
)

# --- Advice if a crash has interrupted an event ---

ORDER_OF_ACTIONS: Final = (
    "A server has crashed between two actions of one event. Does every handler save its changes before it sends a "
    "reply or another message? If an event has several saves, is it safe to restart from each?"
)

# --- Advice if a fault has lasted for long ---

OLD_REPLIES: Final = (
    "In this scene, a server gets replies to requests from before its restart. If you match replies by a message "
    "number that starts again after a restart, also check their term."
)
AFTER_A_LONG_DELAY: Final = (
    "In this scene, faults, messages and retries take up to minutes. Does anything in your node change with the time "
    "or with the number of requests, such as a timeout, the servers that count for a majority, or the requests that it "
    "remembers? Does each reply say what it confirms, however late it arrives? Does a leader go on sending new "
    "entries to a follower after many lost requests, and after an old refusal?"
)

# --- Progress ---

NO_LEADER: Final = Symptom(
    "no leader",
    Rule("A majority of servers that can reach each other elects a leader.", "§3.4", Guarantee.PROGRESS),
    "Elections start, but none is won. Is the vote free again in a new term? Are the timeouts random? Does an equally "
    "complete log get the vote? Does the winner set its role? Is the name of a variable misspelled?",
)
NO_ELECTION: Final = (
    "No election starts. Does every server that does not lead have a running election timer? Is that restarted "
    "only by an election, a granted vote, or the leader of the current term?"
)
UNSTABLE: Final = Symptom(
    "the leader does not stay",
    Rule("A healthy cluster has one leader and keeps it: heartbeats prevent elections.", "§3.4", Guarantee.PROGRESS),
    "Does the leader send heartbeats again and again, well within the election timeout? Does each one restart the "
    "election timer? Does a leader ignore its own election timer? If a leader steps down when no majority replies, "
    "does a refusal count as a reply?",
)
NOT_REPLICATED: Final = Symptom(
    "entries are not replicated",
    Rule("The leader appends each request to its log, and its followers copy that log.", "§3.5", Guarantee.PROGRESS),
    "Does the leader send the entries from next_index on, with the index and term of the entry before them? Does a "
    "follower store each entry once, at its own index? Entries are numbered from 1, and lists from 0.",
)
NOT_APPENDED: Final = "Does the leader append an entry to its own log when a client's request arrives?"
FOLLOWER_APPENDS: Final = "Does a server check that it is the leader before it appends a client's request?"
KEEPS_CONFLICT: Final = (
    "Does a follower compare the term of the previous entry, and of each new one, with its own? Does it delete its "
    "entries from the first conflict on?"
)
DELETES_MATCHING: Final = (
    "Does a follower keep the entries that match, and those after the end of the request? A request can arrive late, "
    "so only an entry with a different term may delete anything."
)
STAYS_CANDIDATE: Final = Symptom(
    "a candidate does not step down",
    Rule("A candidate becomes a follower when it hears from the leader of its term.", "§3.4", Guarantee.PROGRESS),
    "Does an AppendEntries make a server a follower also if the term is the same as its own?",
)
NO_ANSWER: Final = Symptom(
    "no answer",
    Rule("While a majority of servers can reach each other, every request gets an answer.", "§3.9", Guarantee.PROGRESS),
    "There is a leader. Does it send the entry? Does it go back after a refusal? Does it commit with a bare majority? "
    "Does it answer when it applies the entry?",
)
REMEMBERED_RESULT: Final = "Does a request that is sent again get the remembered result?"
NO_SECOND_ANSWER: Final = f"Later requests are answered. {REMEMBERED_RESULT}"
ONLY_AFTER_A_NEW_REQUEST: Final = (
    "The answer comes only after a new request. Does the leader ignore a request that is already in its log? An entry "
    "of an earlier term is committed only with one of the leader's term, so append the request again, or a no-op."
)
HELD_BACK: Final = Symptom(
    "replies wait for a timer",
    Rule("A server replies to a message at once, or from a timer of at most 20 ms.", "", Guarantee.PROGRESS),
    "Scenes stop the clocks of followers, except for such short timers, and cannot test a node that needs longer ones. "
    "Does the node use only the clock of the check, not the real one, and finish its work before it returns?",
)
FLOOD: Final = Symptom(
    "messages multiply",
    Rule("A reply causes another request only if there is more to send.", "", Guarantee.PROGRESS),
    "Does a reply cause a request to all servers, or a request that is refused again at once? After a refusal, the "
    "leader must go back; a follower must replace conflicts by the leader's entries, and confirm only those.",
)

# --- Advice if it is known what a stalled run lacks ---

NO_TIMER: Final = (
    "A timer elapses only once. Does a server set its election timer when it starts? Does it set that timer when it "
    "starts an election, and when it stops leading? Does a leader set its heartbeat timer again each time?"
)
LONG_TIMER: Final = "Does the election timeout grow with each failed election? Keep it below one second."
TIMER_NEVER_ELAPSES: Final = (
    "No election starts. Is the election timer restarted only by an election, a granted vote, or the leader of the "
    "current term?"
)
NO_HEARTBEAT: Final = (
    "Does the leader set its heartbeat timer again each time that it elapses? Is that timer much shorter than the "
    "election timeout? Does every follower get a heartbeat, also if there is nothing new?"
)
FOLLOWER_TIMES_OUT: Final = (
    "Does every request of the current leader restart the election timer, also a refused one? A follower that is far "
    "behind may refuse requests for longer than an election timeout. Is the election timeout much longer than the time "
    "between heartbeats?"
)
LEADER_TIMES_OUT: Final = "Does a leader cancel its election timer, or do nothing when it elapses?"
NO_REPLY: Final = (
    "Does every way through the handler of this message end with a reply? Does the server also reply to a request "
    "that it refuses, or that has nothing new?"
)
NOT_SENT: Final = "Does the leader send to every follower with each heartbeat, however far that is behind?"
NO_REPAIR: Final = (
    "Does the leader lower next_index after a refusal? Does it send the entries from there on, with the index and term "
    "of the entry before them? Does the follower accept them if it has that entry, and otherwise send a refusal?"
)
NO_COMMIT: Final = (
    "Does the leader raise match_index when a follower confirms entries? Does it count itself, and commit with a bare "
    "majority? Does it apply each committed entry, and answer its client?"
)
NOT_APPLIED: Final = (
    "Does the leader apply the entries whenever its commit index rises? Does it send each result to the client of the "
    "entry, with the number of the request?"
)
ONE_BEHIND: Final = (
    "Sending, committing or applying leaves out the last entry. Does the leader send it, and does the follower confirm "
    "it? Does the search for the entry to commit include the last index? Is the entry at the commit index applied, "
    "as soon as that index rises?"
)

# --- Only with --snapshots ---

UNBOUNDED: Final = Symptom(
    "the saved state keeps growing",
    Rule("A server replaces old entries by a snapshot, and saves at most 1,000.", "§5.1", Guarantee.PROGRESS),
    "Does every server take snapshots, and save its log without their entries? It must not wait for a follower that is "
    "behind. Does it remember only the last request of each client? A threshold of 20 entries keeps the check quick.",
)
GROWING_SNAPSHOT: Final = "Does a server keep only its latest snapshot, and only the last request of each client?"
WASTE: Final = Symptom(
    "wasted messages",
    Rule("A leader sends a follower only the entries that it lacks.", "§3.5", Guarantee.PROGRESS),
    "Does the leader move the next index of a follower forward when that confirms entries or a snapshot, and send only "
    "the entries from there on? Does a reply cause another request only if there is more to send?",
)
SLOW_REPAIR: Final = Symptom(
    "slow repair",
    Rule("The repair of a log takes less than a heartbeat for each entry.", "§3.5", Guarantee.PROGRESS),
    "Does the leader try again at once after a refusal, or else go back by more than one entry, as to the end of the "
    "follower's log or to the start of the conflicting term? Does it then send several entries at a time?",
)

# --- Further questions if a run has snapshots ---

_SNAPSHOT_AND_LOG: Final = (
    "Does a follower refuse the snapshot of an older term? Does it keep its data and its log if a snapshot ends at or "
    "before its commit index, and still reply? Does it keep the entries after a snapshot whose last entry it has, and "
    "only then? Are a snapshot and the shorter log saved together, before the reply? Is the term of a snapshot that "
    "of its last entry? Do the last index and the last term of a log include the snapshot?"
)
_SNAPSHOT_AND_DATA: Final = (
    "Is a snapshot a copy of the data at the last applied entry, which later writes leave alone? Does a server that "
    "installs or restores one take a copy, and go on with the next entry? Does an old snapshot leave newer data alone?"
    " If a snapshot is sent in chunks, does a follower join only chunks of the same snapshot?"
)
_SNAPSHOT_AND_CLIENTS: Final = (
    "Does a snapshot have the last number and result of each client? Are they restored after a restart, and when a "
    "follower installs a snapshot?"
)
_SNAPSHOT_AS_HEARTBEAT: Final = (
    "Does the leader send its snapshot if it has discarded the next entry? Does a snapshot restart the election timer?"
)
_SNAPSHOT_AND_PROGRESS: Final = (
    "Does the leader send its snapshot if it has discarded the next entry? Does a follower reply to every snapshot, "
    "also to one that it does not need? Does the leader then go on with the entry after the snapshot? Does a snapshot "
    "have the term of its own last entry? Does every use of an index subtract the number of discarded entries?"
)
_SNAPSHOT_AND_TERM: Final = "Is the term of a message with a snapshot compared like that of any other message?"
ABOUT_SNAPSHOTS: Final = {
    LOST_WRITE: f"{_SNAPSHOT_AND_LOG} {_SNAPSHOT_AND_DATA}",
    EARLY_WRITE: "Does the reply to a snapshot confirm only the entries up to the end of that snapshot?",
    UNSAVED_WRITE: "Does a follower save a snapshot before it confirms it?",
    LEADER_DELETES: _SNAPSHOT_AND_LOG,
    DELETES_COMMITTED: _SNAPSHOT_AND_LOG,
    LOGS_DIFFER: _SNAPSHOT_AND_LOG,
    LEADER_LACKS_ENTRY: _SNAPSHOT_AND_LOG,
    COMMITS_DIFFER: _SNAPSHOT_AND_LOG,
    STALE_READ: _SNAPSHOT_AND_DATA,
    EXECUTED_TWICE: f"{_SNAPSHOT_AND_CLIENTS} {_SNAPSHOT_AND_DATA}",
    WRONG_ANSWER: f"{_SNAPSHOT_AND_DATA} {_SNAPSHOT_AND_CLIENTS}",
    RESULT_CHANGES: f"{_SNAPSHOT_AND_CLIENTS} {_SNAPSHOT_AND_DATA}",
    TWO_LEADERS: _SNAPSHOT_AND_TERM,
    TERM_FALLS: _SNAPSHOT_AND_TERM,
    ENTRIES_ARE_LOST: "Is a snapshot saved before the shorter log, or together with it?",
    NO_LEADER: f"{_SNAPSHOT_AS_HEARTBEAT} Do the last index and the last term of a log include the snapshot?",
    UNSTABLE: _SNAPSHOT_AS_HEARTBEAT,
    NO_ANSWER: _SNAPSHOT_AND_PROGRESS,
    FLOOD: _SNAPSHOT_AND_PROGRESS,
}
