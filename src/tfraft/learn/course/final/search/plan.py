"""Plans the runs of the fault search, which looks for mistakes in a student's node that no scene aims at.

A *history* is a short scripted run of three servers (`histories.py`). A *call* is one call of the student's code on any
server, such as for a message or a timer; the calls of a run are numbered from 1. Calls of one *kind* probably take the
same path through that code (`kinds.py`), so only the earliest of them gets faults. The search has three parts:

1. It plays each history without a fault, and records the earliest call of each kind.
2. For each such call and each fault, it plays the history again up to that call, and causes the fault (`faults.py`):
   "loss" of what the call has sent, "old messages" that arrive again, or "crash N" after N saves, sends and replies.
3. It plays each history with *copies*: after each new kind of call, the server gets old messages again.

Each run is a scene of its own, whose title is enough to play it again. "search: history 2, call 6, crash 1" has the
name `search-history-2-call-6-crash-1` for `--scene` (see `name_of` in `debugger/targets.py`). So `_NAME` must change
with the titles, and list each new fault of `faults.py`. Otherwise `--scene` refuses the name of a failed run.
`docs/reference/course.md` quotes one name.

The plan must not depend on the contents of messages or saves: grading plays the search again without them.
"""

import re
from collections.abc import Iterator
from functools import partial
from typing import Final, NamedTuple

from tfraft.learn.course.final.network import Handled
from tfraft.learn.course.final.scenarios.directed_network import DirectedNetwork
from tfraft.learn.course.final.scenarios.scenes import NodeScene, Play
from tfraft.learn.course.final.search.faults import faults_for, with_copies, with_fault
from tfraft.learn.course.final.search.histories import HISTORIES, HISTORIES_WITH_SNAPSHOTS
from tfraft.learn.course.final.search.kinds import EventSorter, SearchEventKind
from tfraft.learn.course.final.symptoms import Milestone

MAX_FAULTS: Final = 600
"""Maximum number of runs in part 2; the longest are left out. A typical node needs about 300, and the limit bounds the
time for a node whose calls are all of different kinds. It may be changed, but a lower one lets more mistakes pass."""
MAY_HAVE_MOVED: Final = "An edit can move the events of this run, so only the whole check shows that a mistake is gone."
"""Shown when a single run of the search passes: after an edit, its number may belong to another call."""
_NAME: Final = re.compile(
    r"search(?P<snapshots>-with-snapshots)?-history-(?P<history>[1-9][0-9]{0,3})"
    r"((?P<copies>-copies)|-call-(?P<call>[1-9][0-9]{0,8})-(?P<fault>loss|old-messages|crash-[1-9][0-9]{0,3}))?"
)
"""The name of a run. The limits on digits are arbitrary, and far above the numbers of any real run."""


def is_run_of_the_search(title: str) -> bool:
    """Whether this title, or name for `--scene`, is that of a run whose course depends on the student's code.

    So the title of no scene in `scenarios/` may begin with "search"."""
    return title.lower().startswith("search")


class _FirstEvent(NamedTuple):
    """The earliest event of a kind, and the faults to inject there.

    `call` must be the first field: the tuples then sort by the length of their runs. Short runs are easier to debug."""

    call: int
    history: int
    faults: list[str]


class FailureSearch:
    """Generates the scenes of a search. Play each before taking the next: later scenes depend on what the node did."""

    def __init__(self, has_snapshots: bool) -> None:
        self.progress = ""
        """A line for the student that says how far the search is."""
        self._title = "search with snapshots" if has_snapshots else "search"
        self._milestone = Milestone.SNAPSHOTS if has_snapshots else Milestone.CLIENTS
        self._histories = dict(enumerate(HISTORIES_WITH_SNAPSHOTS if has_snapshots else HISTORIES, 1))
        self._first_events: dict[tuple[SearchEventKind, int], _FirstEvent] = {}
        """The key is a kind and 0, or a kind and the number of a history that `has_own_kinds`. In such a history, a
        call that takes or installs a snapshot gets faults even if another history has an earlier one of its kind."""

    @classmethod
    def scene_named(cls, name: str) -> NodeScene | None:
        """The run with this name for `--scene`, if there is one."""
        match = _NAME.fullmatch(name)
        if match is None:
            return None
        search = cls(has_snapshots=bool(match["snapshots"]))
        history = int(match["history"])
        if history not in search._histories:
            return None
        if match["fault"]:
            return search._with_fault(history, int(match["call"]), match["fault"].replace("-", " "))
        return search._with_copies(history) if match["copies"] else search._plain(history)

    def scenes(self) -> Iterator[NodeScene]:
        """The histories, then the faults with the shortest run first, and last the histories with copies."""
        label = f"All scenes pass. {self._title.capitalize()}"
        for history in self._histories:
            self.progress = f"{label}: history {history} of {len(self._histories)}"
            yield self._plain(history)
        first_events = sorted(self._first_events.values())
        rest = [self._with_fault(event.history, event.call, fault) for event in first_events for fault in event.faults]
        del rest[MAX_FAULTS:]
        rest += map(self._with_copies, self._histories)
        for number, scene in enumerate(rest, 1):
            self.progress = f"{label}: fault {number} of {len(rest)}"
            yield scene

    def _plain(self, history: int) -> NodeScene:
        return self._scene(history, "", partial(self._record_kinds, history=history))

    def _with_fault(self, history: int, call: int, fault: str) -> NodeScene:
        play = partial(with_fault, history=self._histories[history].play, call=call, fault=fault)
        return self._scene(history, f", call {call}, {fault}", play)

    def _with_copies(self, history: int) -> NodeScene:
        play = partial(with_copies, history=self._histories[history].play)
        return self._scene(history, ", copies", play)

    def _scene(self, history: int, faults: str, play: Play) -> NodeScene:
        title = f"{self._title}: history {history}{faults}"
        preparation = self._histories[history].preparation
        # The runs with faults or copies have an audit of their own in `faults.py`.
        return NodeScene(self._milestone, title, [play], preparation=preparation, needs_audit=False)

    def _record_kinds(self, world: DirectedNetwork, history: int) -> None:
        """Play a history, and record each event that is the earliest of its kind in all histories so far."""
        sorter = EventSorter(world)
        calls = 0

        def note(event: Handled) -> None:
            nonlocal calls
            calls += 1  # `with_fault` must count in the same way, or its fault hits another call.
            if event.turn is None:  # The code has failed, or a crash has interrupted the call.
                return
            kind = sorter.kind_of(event)
            is_own = kind.has_snapshot and self._histories[history].has_own_kinds
            key = kind, history if is_own else 0
            if key not in self._first_events or calls < self._first_events[key].call:
                self._first_events[key] = _FirstEvent(calls, history, faults_for(sorter.actions))

        with world.after_each_call(note):
            self._histories[history].play(world)
