"""Summaries of the sections of Ongaro's dissertation that explain what servers do, for `WHY` and the dashboard."""

import re
from typing import Final

from tfraft.support.record import record


@record
class Section:
    """A section with its number, such as "3.6.1", its title, and a summary of two or three sentences."""

    number: str
    title: str
    idea: str


_ALL: Final = (
    Section(
        "2.1",
        "Achieving fault tolerance with replicated state machines",
        "Raft keeps the same log of commands on several servers, which execute it in order and so reach the same "
        "state. The servers elect a leader, which copies each command to the others and commits it once a majority "
        "has stored it. Raft survives crashes and lost messages as long as a majority can communicate, but not "
        "servers that lie (Byzantine faults).",
    ),
    Section(
        "3.3",
        "Raft basics",
        "Time is divided into terms, which are numbered consecutively and have at most one leader each. Every server "
        "stores the latest term that it has seen. A server that sees a higher term adopts it, and a leader or "
        "candidate becomes a follower.",
    ),
    Section(
        "3.4",
        "Leader election",
        "The leader sends regular heartbeats. A follower that receives none for an election timeout starts a new term "
        "as a candidate and asks for votes. Each server votes once per term and a majority (a quorum) elects the "
        "leader, so a term has at most one. The timeouts are random, so that two servers rarely become candidates at "
        "the same time.",
    ),
    Section(
        "3.5",
        "Log replication",
        "The leader sends its entries together with the index and term of the entry before them. A follower accepts "
        "them only if its own log has that entry. If not, the leader goes back until both logs agree, and the "
        "follower replaces the entries that differ.",
    ),
    Section("3.6", "Safety", "A committed entry is never lost: every later leader has it in its log."),
    Section(
        "3.6.1",
        "Election restriction",
        "A server votes only for a candidate whose log is at least as up-to-date as its own. The log whose last entry "
        "has the higher term is more up-to-date; with equal terms it is the longer one. A candidate that lacks a "
        "committed entry therefore cannot win.",
    ),
    Section(
        "3.6.2",
        "Committing entries from previous terms",
        "A leader commits an entry of its own term once a majority has stored it, and all earlier entries along with "
        "it. An entry of an earlier term can be on a majority and still be lost, as in Figure 3.7. This "
        "is why a new leader starts by appending an empty entry, a no-op.",
    ),
    Section(
        "3.6.3",
        "Safety argument",
        "The majority that stored a committed entry and the majority that elects a later leader share at least one "
        "server. That server votes only for a log that has the entry, so every later leader has it.",
    ),
    Section(
        "3.7",
        "Follower and candidate crashes",
        "If a server does not answer, the same request is sent again until it does. Repeating a request is harmless: "
        "a follower ignores entries that it already has.",
    ),
    Section(
        "3.8",
        "Persisted state and server restarts",
        "Term, vote and log are written to disk before any message that depends on them is sent. Otherwise a "
        "restarted server could vote twice in a term, or lose an entry that was counted as stored.",
    ),
    Section(
        "3.9",
        "Timing and availability",
        "Messages must be much faster than the election timeout, and the timeout must be much shorter than the time "
        "between crashes. Only availability depends on timing, safety never does.",
    ),
    Section(
        "3.10",
        "Leadership transfer extension",
        "The leader brings one follower up to date and asks it to start an election at once, so that clients do "
        "not have to wait for an election timeout.",
    ),
    Section(
        "4.1",
        "Safety",
        "Servers are added and removed one at a time, so that any majority of the old configuration shares a server "
        "with any majority of the new one. A leader starts a change only when the previous one is committed, and so is "
        "an entry of its own term (a correction of 2015). A server uses the latest configuration in its log, whether "
        "it is committed or not.",
    ),
    Section(
        "4.2.1",
        "Catching up new servers",
        "A new server receives the log as a learner, before it gets a vote. Otherwise the cluster might have to wait "
        "for it before it can commit anything.",
    ),
    Section(
        "4.2.2",
        "Removing the current leader",
        "A leader that is removed continues until its removal is committed, without counting itself, and then steps "
        "down.",
    ),
    Section(
        "4.2.3",
        "Disruptive servers",
        "A server with a leader ignores requests for votes. Otherwise a removed server that has not learned of its "
        "removal could depose one leader after the other.",
    ),
    Section(
        "4.3",
        "Arbitrary configuration changes using joint consensus",
        "To replace several servers at once, the cluster first needs a majority of the old servers and a majority of "
        "the new ones for every decision, and then only of the new ones.",
    ),
    Section(
        "4.4",
        "System integration",
        "A server that has not joined a cluster yet waits until a leader contacts it.",
    ),
    Section(
        "5.1",
        "Snapshotting memory-based state machines",
        "A server writes its state to disk and drops the log up to that point, while it continues to work. A follower "
        "that needs dropped entries receives the snapshot instead.",
    ),
    Section(
        "6.2",
        "Routing requests to the leader",
        "A server that is not the leader redirects clients to the leader. A leader that reaches no majority for an "
        "election timeout steps down, so that its clients look for another one.",
    ),
    Section(
        "6.3",
        "Implementing linearizable semantics",
        "Clients open a session and number their commands. If one is sent again because the answer was lost, the "
        "stored answer is returned and the command is not executed a second time.",
    ),
    Section(
        "6.4",
        "Processing read-only queries more efficiently",
        "A read needs no log entry. The leader notes its commit index, confirms with a majority that it is still the "
        "leader, and answers once it has applied the log up to that index. A new leader knows what is committed only "
        "after an entry of its own term is, the no-op.",
    ),
    Section(
        "6.4.1",
        "Using clocks to reduce messaging for read-only queries",
        "If a majority answers a heartbeat, no other server can be elected for a short time, counted from its sending. "
        "The leader holds a lease and answers reads without asking. This relies on the clocks of the servers.",
    ),
    Section(
        "9.6",
        "Preventing disruptions when a server rejoins the cluster",
        "Before a server starts a new term it asks the others whether they would vote for it (PreVote). A server that "
        "was disconnected gets no pre-votes, and does not disturb the leader when it returns.",
    ),
    Section(
        "10.2.1",
        "Writing to the leader's disk in parallel",
        "The leader sends new entries while it is still writing them to its own disk. An entry of its term is "
        "committed once a majority of disks has it, and the leader's disk need not be one of them.",
    ),
    Section(
        "10.2.2",
        "Batching and pipelining",
        "Entries that arrive while the network or the disk is busy are sent together, and the next message does not "
        "wait for the answer to the previous one.",
    ),
)
SECTIONS: Final = {section.number: section for section in _ALL}

PAPER: Final = {
    "2.1": "§2",
    "3.3": "§5.1",
    "3.4": "§5.2",
    "3.5": "§5.3",
    "3.6": "§5.4",
    "3.6.1": "§5.4.1",
    "3.6.2": "§5.4.2",
    "3.6.3": "§5.4.3",
    "3.7": "§5.5",
    "3.8": "Figure 2",
    "3.9": "§5.6",
    **dict.fromkeys(("4.1", "4.2", "4.2.1", "4.2.2", "4.2.3", "4.3"), "§6"),
    "5.1": "§7",
    **dict.fromkeys(("6.2", "6.3", "6.4", "6.4.1"), "§8"),
    "Figure 3.1": "Figure 2",
    "Figure 3.2": "Figure 3",
    "Figure 3.7": "Figure 8",
}
"""Where the same topic is in the paper "In Search of an Understandable Consensus Algorithm (Extended Version)"."""

TERMS: Final = {
    **dict.fromkeys(("raft", "consensus", "crash", "crashes", "fault tolerance"), "2.1"),
    **dict.fromkeys(("byzantine", "byzantine fault", "bft", "lie", "lies", "lying", "lying server"), "2.1"),
    "candidate": "3.4",
    "commit": "3.6.2",
    "committed": "3.6.2",
    "configuration": "4.1",
    "election": "3.4",
    "election timeout": "3.4",
    # The figures of the paper, and the same ones in the dissertation.
    **dict.fromkeys(("figure 4", "figure 3.3", "figure 5", "figure 3.4"), "3.3"),
    **dict.fromkeys(("figure 6", "figure 3.5", "figure 7", "figure 3.6"), "3.5"),
    **dict.fromkeys(("figure 8", "figure 3.7"), "3.6.2"),
    **dict.fromkeys(("figure 9", "figure 3.8"), "3.6.3"),
    "follower": "3.4",
    "heartbeat": "3.4",
    "joint": "4.3",
    "joint consensus": "4.3",
    "leader": "3.4",
    "learner": "4.2.1",
    "lease": "6.4.1",
    "linearizable": "6.4",
    "log": "3.5",
    "majority": "3.4",
    "no-op": "3.6.2",
    "pre-vote": "9.6",
    "prevote": "9.6",
    "quorum": "3.4",
    "session": "6.3",
    "snapshot": "5.1",
    "state machine": "2.1",
    "term": "3.3",
    "transfer": "3.10",
    "up-to-date": "3.6.1",
    "vote": "3.4",
}
"""Terms that have a specific meaning in Raft, with the section that explains each."""


def sections_in(text: str) -> list[Section]:
    """The sections mentioned in a text such as "§3.6.2 / §6.4" that have a summary."""
    return [SECTIONS[number] for number in re.findall(r"\d+(?:\.\d+)+", text) if number in SECTIONS]


def in_paper(text: str) -> str:
    """The places in the paper for the sections and figures in a text such as "§3.3 and §3.4"; empty if it has none."""
    numbers = re.findall(r"(?:Figure )?\d+(?:\.\d+)+", text)
    return ", ".join(dict.fromkeys(PAPER[number] for number in numbers if number in PAPER))


def citation(text: str) -> str:
    """A citation of the dissertation's sections in `text`, followed by the corresponding sections of the paper."""
    paper = in_paper(text)
    if not paper:
        return f"Dissertation {text} · not in the paper"
    return f"Dissertation {text} · paper {paper}"


def sections_of(word: str) -> list[Section]:
    """The sections that explain `word`: a Raft term, in singular or plural and any case, or a section number."""
    name = " ".join(word.lower().rstrip("?").split())
    if figure := re.fullmatch(r"fig(?:ure|\.)? ?([\d.]+)", name):  # Its number is not that of its section.
        number = TERMS.get(f"figure {figure[1]}")
        return [SECTIONS[number]] if number else []
    singular = name[:-3] + "y" if name.endswith("ies") else name.removesuffix("s")
    number = TERMS.get(name) or TERMS.get(singular)
    return [SECTIONS[number]] if number else sections_in(word)
