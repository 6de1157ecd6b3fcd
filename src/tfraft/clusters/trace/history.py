"""Keeps the latest steps of a cluster, and the state of each node before them, so that a reader can join at any time.

Most steps of a trace (see `trace/step.py`) are routine: heartbeats, retries to a node that is down, PreVotes of an
isolated node, entries of a busy client. Elections and faults must be kept longer than these, so space is freed in
stages, starting with the oldest steps:

1. Heartbeats are dropped once they are not among the recent steps.
2. Routine steps are merged. A merged step covers at most a twentieth of its age, so older steps are coarser.
3. If that is not enough, the messages of elections are merged as well, which leaves only the events themselves.
4. Finally, the oldest steps are dropped, and only their effect on the state of the nodes is kept.
"""

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import chain, islice
from typing import Final

from msgspec.structs import replace

from tfraft.core.configuration import ServerId
from tfraft.support.record import record
from tfraft.trace.reported_state import MAX_ENTRIES
from tfraft.trace.step import Changes, LogChange, Step, line_of

MAX_STEPS: Final = 5_000
MAX_RECENT: Final = 1_500
MERGE_FRACTION: Final = 1 / 20
"""Routine steps of a node are merged within this fraction of their age: a day takes about 200 steps per node."""

_ROUTINE: Final = frozenset({"AdvanceCommitIndex", "ClientRequest", "Look", "Sampled", "Save"})
"""The routine actions that have no message. A "Look" step only shows the state of a node."""
_OF_ELECTIONS: Final = frozenset({"PreVote", "PreVoteReply", "RequestVote", "RequestVoteReply", "TimeoutNow"})


@record
class StoredStep:
    """A step and its line in the trace. `replaces_entries`: the step replaced entries of a log."""

    step: Step
    line: bytes
    replaces_entries: bool = False


class StepHistory:
    """Numbered steps, starting at 1: the latest `recent` steps, and at most `limit` earlier ones."""

    def __init__(self, limit: int = MAX_STEPS, recent: int = MAX_RECENT) -> None:
        self.last_number = 0
        self._max_older = limit
        self._max_recent = recent
        self._recent: deque[StoredStep] = deque()
        self._older: deque[StoredStep] = deque()
        self._initial_states: dict[ServerId, Step] = {}
        """For each node, the combined effect of its steps that were dropped."""
        self._last_index: dict[ServerId, int] = {}

    def add(self, step: Step) -> None:
        """Add the next step, which must not change afterwards."""
        self.last_number += 1
        self._recent.append(StoredStep(step, line_of(step), self._track_log_end(step)))
        while len(self._recent) > self._max_recent:
            oldest_recent = self._recent.popleft()
            if not is_heartbeat(oldest_recent.step):
                self._older.append(oldest_recent)
        if len(self._older) > self._max_older:
            self._thin_out()

    def has(self, number: int) -> bool:
        """Whether all steps after this number are available."""
        return self.last_number - len(self._recent) <= number <= self.last_number

    def since(self, number: int) -> list[bytes]:
        """The lines of all steps after this number."""
        first = len(self._recent) - (self.last_number - number)
        return [row.line for row in islice(self._recent, first, None)]

    def complete_trace(self) -> Iterator[bytes]:
        """All available lines: first the earlier state of the nodes, then the steps."""
        for step in self._initial_states.values():
            yield line_of(step)
        for row in chain(self._older, self._recent):
            yield row.line

    def _track_log_end(self, step: Step) -> bool:
        """Record where the node's log ends after this step. Returns whether the step has replaced entries."""
        if step.log is None or step.node is None:
            return False
        last = self._last_index.get(step.node, 0)
        self._last_index[step.node] = step.log.from_ + len(step.log.terms) - 1
        return step.log.from_ <= last and step.action not in _ROUTINE

    def _thin_out(self) -> None:
        """Remove a quarter of the older steps at once, which keeps the average cost per step low."""
        limit = self._max_older - self._max_older // 4
        rows = list(self._older)
        middle = len(rows) // 2
        now = rows[-1].step.t
        rows = merge_routine_steps(rows[:middle], RoutineFilter(), now, self._initial_states) + rows[middle:]
        if len(rows) > limit:
            rows = merge_routine_steps(rows, RoutineFilter(with_elections=True), now, self._initial_states)
        self._older = deque(rows)
        while len(self._older) > limit:
            oldest = self._older.popleft().step
            if oldest.node is not None and (oldest.state or oldest.log):
                self._initial_states[oldest.node] = state_after(self._initial_states.get(oldest.node), oldest)


class RoutineFilter:
    """Decides whether a step is routine; call it for the steps of a cluster in order.

    With `with_elections`, the messages of elections are routine, too."""

    def __init__(self, *, with_elections: bool = False) -> None:
        self._with_elections = with_elections
        self._seen: set[tuple[ServerId | None, int]] = set()

    def __call__(self, row: StoredStep) -> bool:
        step = row.step
        message = step.message
        if row.replaces_entries:
            return False
        if message is None:
            return step.action in _ROUTINE
        if message.kind not in _OF_ELECTIONS or self._with_elections:
            return True
        # An isolated node repeats the same request: only the first one is of interest.
        observation = step.node, message.id
        is_repeated = observation in self._seen
        self._seen.add(observation)
        return is_repeated


def merge_routine_steps(
    rows: Iterable[StoredStep], is_routine: Callable[[StoredStep], bool], now: float, known: Iterable[ServerId]
) -> list[StoredStep]:
    """Remove the routine steps, and add their changes to the next remaining step of the same node.

    If a node has only routine steps for a while, they become one step that only shows its state. The first step of a
    node that is not yet `known` is always kept. Otherwise the node would seem to be missing at first."""
    kept: list[StoredStep] = []
    nodes = set(known)
    waiting: dict[ServerId, list[Step]] = {}

    def add_combined(steps: list[Step]) -> None:
        step = combine_steps(steps)
        kept.append(StoredStep(step, line_of(step)))

    for row in rows:
        step = row.step
        node = step.node
        is_first = False
        if node is not None and node not in nodes and step.state:
            is_first = True
            nodes.add(node)
        if not is_routine(row) or is_first:
            if node is not None and node in waiting:
                combined = combine_steps([*waiting.pop(node), step])
                step = replace(step, state=combined.state, log=combined.log)
                row = StoredStep(step, line_of(step), row.replaces_entries)
            kept.append(row)
        elif node is not None and (step.state or step.log):
            steps = waiting.setdefault(node, [])
            if steps and step.t - steps[0].t > (now - step.t) * MERGE_FRACTION:
                add_combined(steps)
                steps = []
                waiting[node] = steps
            steps.append(step)
    for steps in waiting.values():
        add_combined(steps)
    # Merged steps may be older than steps of other nodes that are already in the list.
    return sorted(kept, key=lambda row: row.step.t)


def is_heartbeat(step: Step) -> bool:
    """Whether the step sends or receives a heartbeat or its reply and has changed at most a timer."""
    message = step.message
    if message is None or step.log is not None or step.state.keys() - {"timeout_at"}:
        return False
    fields = message.fields
    if message.kind == "AppendEntries":
        return "entries" not in fields
    has_no_entries = fields.get("match_index") == fields.get("prev_log_index")
    return message.kind == "AppendEntriesReply" and bool(fields.get("success", True)) and has_no_entries


def state_after(before: Step | None, step: Step) -> Step:
    """The state of a node after `step`, given its state before."""
    return combine_steps([step] if before is None else [before, step])


def combine_steps(steps: Sequence[Step]) -> Step:
    """The state of a node after these steps."""
    state: Changes = {}
    for step in steps:
        state |= step.state
    log = combine_changes([step.log for step in steps if step.log])
    return Step(steps[-1].t, "Look", steps[-1].node, state, log)


def combine_changes(changes: Sequence[LogChange]) -> LogChange | None:
    """The combined change of the log, limited to the number of entries that a trace shows."""
    if len(changes) <= 1:
        return changes[0] if changes else None
    first = 0
    terms: list[int] = []
    kinds: list[int] = []
    commands: list[str] = []
    for change in changes:
        kept = change.from_ - first
        if not terms or not 0 <= kept <= len(terms):
            first = change.from_
            kept = 0
        terms[kept:] = change.terms
        kinds[kept:] = change.kinds
        commands[kept:] = change.commands
    cut = max(len(terms) - MAX_ENTRIES, 0)
    return LogChange(first + cut, terms[cut:], kinds[cut:], commands[cut:])
