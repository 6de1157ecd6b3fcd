"""Checks the promises of a single server: it must never take back its term, its vote or its saved entries.

A broken promise does harm only with a second circumstance, such as a rival in the same term. These checks do not wait
for one, so they find a mistake at the call or the save that makes it.

Each check accepts all correct designs. A server may save late, or in several parts, as long as it has sent
nothing yet. So a vote counts only once it has been sent, and a disk is compared with the disk before it, not with the
memory. The check cannot read a disk. It does a trial start of the server from the disk, and discards its effects.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import count
from typing import Any, Final

from tfraft.learn.course.final.program import NodeProgram, NodeTurn, Packet, ShownLog
from tfraft.learn.course.final.symptoms import ENTRIES_ARE_LOST, TERM_FALLS, VOTE_CHANGES, VOTE_IS_LOST, SeenSymptom
from tfraft.learn.course.printed import PRINTED
from tfraft.learn.course.server import CANDIDATE, FOLLOWER, LEADER
from tfraft.learn.course.student import Broken
from tfraft.support.record import record

_VOTE_DELAY_MS: Final = 2_000
"""The wait before a restarted server is asked for its vote. Some designs refuse all votes for an election timeout after
a start (§4.2.3)."""


@record
class _Vote:
    """A server's vote. `request` is a sender and its message that asks for a vote in this term, if one is known."""

    term: int
    candidate: str
    request: tuple[str, Any] | None


@record
class _Save:
    """The last event in which a server has saved: the disk before it, and the log in memory after it."""

    disk_before: Any
    log_after: ShownLog | None
    moment: int


class _Promised:
    """What is known of one server."""

    def __init__(self) -> None:
        self.last_turn: NodeTurn | None = None
        self.log: ShownLog | None = None
        self.unsent: _Vote | None = None
        """A vote that has not been sent yet."""
        self.given: _Vote | None = None
        """The last vote that others may rely on."""
        self.last_save: _Save | None = None


class NodePromises:
    """Remembers what the servers of a run have promised."""

    def __init__(self, program: NodeProgram, names: Sequence[str]) -> None:
        self._program = program
        self._servers = {name: _Promised() for name in names}
        self._winners: dict[int, str] = {}

    def note_save(self, name: str, disk_before: Any, moment: int) -> None:
        """Record that a server has saved in the call that was last passed to `after_call`."""
        server = self._servers[name]
        server.last_save = _Save(disk_before, server.log, moment)

    # --- A running server ---

    def after_call(
        self, name: str, turn: NodeTurn, received: Packet | None, sent: Sequence[Packet]
    ) -> SeenSymptom | None:
        """Record a call, and return the promise that it has broken, if any.

        `sent` lacks the messages that a crash has prevented."""
        server = self._servers[name]
        before = server.last_turn
        server.last_turn = turn
        server.log = turn.shown or server.log
        if before is None:
            return None
        violation = None
        if turn.term != before.term or turn.voted_for != before.voted_for or turn.role != before.role:
            violation = self._taken_back(name, before, turn)
            self._record_change(name, before, turn, received)
        if server.unsent is not None and sent:
            self._record_sends(name, server.unsent, turn, sent)
        return violation

    def _taken_back(self, name: str, before: NodeTurn, turn: NodeTurn) -> SeenSymptom | None:
        # A server that asks for pre-votes may show the term that it would begin.
        if turn.term < before.term and before.role in (FOLLOWER, CANDIDATE, LEADER):
            return SeenSymptom(TERM_FALLS, f"{name} goes back from term {before.term} to term {turn.term}")
        given = self._servers[name].given
        if given is None or given.term != turn.term or self._has_entry_of(name, turn.term):
            return None
        if turn.role == LEADER and given.candidate != name:
            return SeenSymptom(VOTE_CHANGES, f"{_vote_text(name, given)}, and now leads that term")
        if turn.voted_for == before.voted_for or turn.voted_for in self._harmless_votes(name, given):
            return None
        change = f"now votes for {turn.voted_for}" if turn.voted_for else "has now cleared that vote"
        return SeenSymptom(VOTE_CHANGES, f"{_vote_text(name, given)}, and {change}")

    def _has_entry_of(self, name: str, term: int) -> bool:
        """Whether the server's last entry has this term. If so, its log makes it refuse all rivals in that term."""
        log = self._servers[name].log
        return log is not None and log.terms[-1:] == [term]

    def _harmless_votes(self, name: str, given: _Vote) -> tuple[str | None, ...]:
        """The values of `voted_for` that cannot help a rival: not shown, unchanged, the server itself, the winner."""
        return None, given.candidate, name, self._winners.get(given.term)

    def _record_change(self, name: str, before: NodeTurn, turn: NodeTurn, received: Packet | None) -> None:
        server = self._servers[name]
        if turn.role == LEADER:
            self._winners.setdefault(turn.term, name)
        if turn.voted_for == name and turn.role == CANDIDATE and turn.term != before.term:
            server.unsent = _Vote(turn.term, name, None)
        elif received and turn.voted_for == received.source and turn.voted_for != before.voted_for:
            server.unsent = _Vote(turn.term, received.source, (received.source, received.message))

    def _record_sends(self, name: str, vote: _Vote, turn: NodeTurn, sent: Sequence[Packet]) -> None:
        server = self._servers[name]
        if (vote.term, vote.candidate) != (turn.term, turn.voted_for):
            server.unsent = None
        elif vote.candidate != name:
            # Once the term is won, no candidate needs this vote.
            if vote.term not in self._winners and any(packet.target == vote.candidate for packet in sent):
                server.given = vote
                server.unsent = None
        elif turn.role == LEADER:  # Until then, only the candidate itself counts this vote, in its memory.
            server.given = vote
            server.unsent = None
        elif vote.request is None:
            server.unsent = _Vote(vote.term, name, (sent[-1].target, sent[-1].message))

    # --- A server that is about to start ---

    def before_start(self, name: str, clock_ms: int, disk: Any, committed: Sequence[int]) -> list[SeenSymptom]:
        """The promises that a server would break by starting from this disk.

        `committed` has the terms of the committed entries."""
        server = self._servers[name]
        save = server.last_save
        server.last_save = None
        server.last_turn = None
        server.log = None
        server.unsent = None
        found: list[SeenSymptom] = []
        if save is None and server.given is None:
            return found
        with suppress(Broken):  # The real start reports its own error.
            earlier = self._program.call(name, clock_ms, "on_start", save.disk_before) if save else None
            started = self._program.call(name, clock_ms, "on_start", disk)
            if save and earlier:
                found += _lost_by_save(name, save, earlier, started, committed)
            if server.given and self._would_vote_again(name, clock_ms, server.given, started):
                facts = (
                    f"{_vote_text(name, server.given)}. After a restart, it could vote for another server in that term"
                )
                found.append(SeenSymptom(VOTE_IS_LOST, facts, origin=save.moment if save else 0))
                server.given = None  # A second vote would be no further mistake.
        PRINTED.take()
        return found

    def _would_vote_again(self, name: str, clock_ms: int, given: _Vote, started: NodeTurn) -> bool:
        """Whether the restarted server could vote for a rival.

        A design may forget its vote if it then refuses all candidates, so this repeats the old request to find out."""
        if started.term > given.term or given.request is None:
            return False
        if started.term == given.term and started.voted_for != "":
            return started.voted_for not in self._harmless_votes(name, given)
        asked = self._program.call(name, clock_ms + _VOTE_DELAY_MS, "on_message", *given.request)
        return asked.term == given.term and bool(asked.voted_for)


def _vote_text(name: str, vote: _Vote) -> str:
    return f"{name} has voted for {'itself' if vote.candidate == name else vote.candidate} in term {vote.term}"


def _lost_by_save(
    name: str, save: _Save, earlier: NodeTurn, started: NodeTurn, committed: Sequence[int]
) -> Iterator[SeenSymptom]:
    """Compare the starts from the disks before and after a save."""
    if started.term < earlier.term:
        facts = f"{name} had saved term {earlier.term}. After its next save, it restarts in term {started.term}"
        yield SeenSymptom(VOTE_IS_LOST, facts, origin=save.moment)
    if earlier.shown is None or started.shown is None or save.log_after is None:
        return
    if _replaces_the_log(save.log_after, earlier.shown, committed):
        return
    for index in count(1):
        term = _term_at(index, earlier.shown, committed)
        if term is None or term != _term_at(index, save.log_after, committed):
            return
        if index > started.shown.snapshot_index and term != _term_at(index, started.shown, committed):
            facts = f"{name} had saved entry {index}, and still needs it. After its next save, it restarts without it"
            yield SeenSymptom(ENTRIES_ARE_LOST, facts, origin=save.moment)
            return


def _replaces_the_log(after: ShownLog, before: ShownLog, committed: Sequence[int]) -> bool:
    """Whether a new snapshot ends with an entry that the log lacked. Then a majority of others has its entries."""
    end = after.snapshot_index
    return before.snapshot_index < end <= len(committed) and _term_at(end, before, committed) != committed[end - 1]


def _term_at(index: int, log: ShownLog, committed: Sequence[int]) -> int | None:
    """The term of an entry. None if there is no such entry, or if it is in the snapshot and its term is unknown."""
    if index <= log.snapshot_index:
        return committed[index - 1] if index <= len(committed) else None
    position = index - log.snapshot_index - 1
    return log.terms[position] if position < len(log.terms) else None
