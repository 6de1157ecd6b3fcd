"""The guarantees of Figure 3.2, checked after each call with what the servers show of their state.

Every node shows its role and term, which is enough for Election Safety. The other guarantees need the log, which
is optional. An entry is identified by its index and term.
The entries in a snapshot are assumed to be the committed ones.

A wrong commit shows only later, on another server. So each commit is stored with any reason to suspect it, and a
violation then points to the server and the role that have made the mistake.
"""

from collections.abc import Iterator, Sequence

from tfraft.learn.course.final.program import NodeTurn, ShownLog
from tfraft.learn.course.final.symptoms import (
    COMMITS_DIFFER,
    DELETES_COMMITTED,
    FOLLOWER_COMMITS,
    LEADER_DELETES,
    LEADER_LACKS_ENTRY,
    LOGS_DIFFER,
    MINORITY_COMMIT,
    OLD_TERM_COMMIT,
    TWO_LEADERS,
    SeenSymptom,
    Symptom,
)
from tfraft.learn.course.server import LEADER
from tfraft.support.record import record


@record
class _Commit:
    """The first commit of an entry: by this server, in this term, at this moment.

    If the commit looks wrong, `doubt` is the advice for the student. Otherwise it is empty."""

    server: str
    term: int
    moment: int
    doubt: str

    def violation(self, symptom: Symptom, facts: str, advice: str = "") -> SeenSymptom:
        if self.doubt:
            return SeenSymptom(symptom, facts, advice=self.doubt, origin=self.moment)
        return SeenSymptom(symptom, facts, advice)


class NodeGuarantees:
    """Remembers what the servers of a run have shown."""

    def __init__(self) -> None:
        self._leader_of: dict[int, str] = {}
        self._leading: dict[str, int] = {}
        """The term of each server that leads now."""
        self._logs: dict[str, list[int]] = {}
        """The terms of the entries in the log of each running server."""
        self._last_logs: dict[str, list[int]] = {}
        """Like `_logs`, but crashed servers keep their last log."""
        self._predecessors: dict[tuple[int, int], tuple[int, str]] = {}
        """For the index and term of each entry: the term of the previous entry, and the first server that had the
        entry."""
        self._committed: list[int] = []
        self._commits: list[_Commit] = []

    @property
    def committed(self) -> Sequence[int]:
        """The terms of the entries that any server has committed."""
        return self._committed

    def copy(self) -> NodeGuarantees:
        """A copy for a run that continues this one."""
        other = NodeGuarantees()
        vars(other).update((name, known.copy()) for name, known in vars(self).items())
        return other

    def forget(self, name: str) -> None:
        """Forget the role and the log of a server that has crashed."""
        self._leading.pop(name, None)
        self._logs.pop(name, None)

    def violations(self, name: str, turn: NodeTurn, moment: int = 0) -> list[SeenSymptom]:
        """Record the state after a call, and return the guarantees that it violates.

        Only needed for calls that change the role, the term or the shown log."""
        found = []
        was_leading = self._leading.pop(name, None) == turn.term
        if turn.role == LEADER and turn.term:
            self._leading[name] = turn.term
            if (first := self._leader_of.setdefault(turn.term, name)) != name:
                found.append(SeenSymptom(TWO_LEADERS, f"{first} and {name} have both won term {turn.term}"))
        if turn.shown is not None:
            if (terms := self._whole_log(name, turn.shown)) is None:
                self._logs.pop(name, None)
            else:
                found += self._log_violations(name, terms, turn.term, was_leading and turn.role == LEADER)
                found += self._commit_violations(name, terms[: turn.shown.commit_index], turn, moment)
        return [*found, *self._leader_violations()]

    def _whole_log(self, name: str, shown: ShownLog) -> list[int] | None:
        """The terms from entry 1 on. None if the snapshot is older than this run."""
        if not shown.snapshot_index:
            return shown.terms
        # A leader can commit entries and discard them in the same call.
        known = self._committed + self._logs.get(name, [])[len(self._committed) :]
        return known[: shown.snapshot_index] + shown.terms if shown.snapshot_index <= len(known) else None

    def _log_violations(
        self, name: str, terms: list[int], current_term: int, keeps_leading: bool
    ) -> Iterator[SeenSymptom]:
        old = self._logs.get(name, [])
        self._logs[name] = terms
        self._last_logs[name] = terms
        common_length = len(old)
        if terms[:common_length] != old:
            pairs = enumerate(zip(old, terms, strict=False))
            common_length = next(
                (position for position, (old_term, new_term) in pairs if old_term != new_term), len(terms)
            )
            removal = f"has removed its entry {common_length + 1} of term {old[common_length]}"
            if keeps_leading:
                yield SeenSymptom(LEADER_DELETES, f"{name} leads, and {removal}")
            elif old[: common_length + 1] == self._committed[: common_length + 1]:
                commit = self._commits[common_length]
                if commit.term <= current_term:  # The leader of an earlier term may lack the entry, and replace it.
                    yield commit.violation(DELETES_COMMITTED, f"{name} {removal}, which {commit.server} has committed")
        for index, term in enumerate(terms[common_length:], common_length + 1):
            previous = terms[index - 2] if index > 1 else 0
            expected, other = self._predecessors.setdefault((index, term), (previous, name))
            if previous != expected:
                facts = f"entry {index} of term {term} follows one of term {previous} on {name}"
                yield SeenSymptom(LOGS_DIFFER, f"{facts}. Earlier, it followed one of term {expected} on {other}")

    def _commit_violations(self, name: str, terms: list[int], turn: NodeTurn, moment: int) -> Iterator[SeenSymptom]:
        known = len(self._committed)
        if terms[:known] != self._committed[: len(terms)]:
            for index, (term, expected, first) in enumerate(
                zip(terms, self._committed, self._commits, strict=False), 1
            ):
                if term != expected:
                    facts = f"committed entry {index} has term {expected} on {first.server}, and {term} on {name}"
                    yield first.violation(COMMITS_DIFFER, facts, self._doubt(terms, turn))
        if len(terms) > known:
            self._committed += terms[known:]
            self._commits += [_Commit(name, turn.term, moment, self._doubt(terms, turn))] * (len(terms) - known)

    def _doubt(self, terms: list[int], turn: NodeTurn) -> str:
        """Why a server may be wrong if it is the first to commit these entries."""
        if turn.role != LEADER:
            return FOLLOWER_COMMITS
        copies = sum(log[len(terms) - 1 : len(terms)] == terms[-1:] for log in self._last_logs.values())
        if 2 * copies <= len(self._last_logs):
            return MINORITY_COMMIT
        return OLD_TERM_COMMIT if terms[-1] != turn.term else ""

    def _leader_violations(self) -> Iterator[SeenSymptom]:
        for name, leader_term in self._leading.items():
            log = self._logs.get(name)
            if log is None or log[: len(self._committed)] == self._committed:
                continue
            for index, (term, commit) in enumerate(zip(self._committed, self._commits, strict=True), 1):
                if commit.term < leader_term and (index > len(log) or log[index - 1] != term):
                    facts = f"{name} leads term {leader_term} without entry {index} of term {term}"
                    yield commit.violation(LEADER_LACKS_ENTRY, f"{facts}, which {commit.server} has committed")
                    break
