"""Computes simulated runs for the page: the bugs of the museum, and random seeds.

The worker calls `trace_of` for the files `bugs/NAME.jsonl` and `seeds/NUMBER.jsonl?minutes=M`, which exist only there.
"""

import re
from collections.abc import Callable
from io import StringIO
from typing import Final

from tfraft.errors import SettingError
from tfraft.learn.museum.registry import exhibit_named
from tfraft.learn.museum.staging import opening_of, play_own_scene, trace_with_card
from tfraft.testing.simulator.seeds import run_seed
from tfraft.testing.simulator.trace import Trace

MINUTES: Final = 0.3
"""The simulated duration by default. A minute takes 10 s or more in a browser, and a trace of 20 MB."""
MOST_MINUTES: Final = 10.0
RECOVERY: Final = 1.3
"""The share of the time that the recovery at the end of a run takes in addition, approximately."""

_ADDRESS: Final = re.compile(r"(bugs|seeds)/([\w-]+)\.jsonl(?:\?minutes=([0-9.]+))?")


class ReportingTrace(Trace):
    """Reports the simulated time after every event."""

    def __init__(self, file: StringIO, report: Callable[[float], object]) -> None:
        super().__init__(file)
        self._report = report

    def event(self, time: float, server: str, kind: str, term: int, last_index: int, commit_index: int) -> None:
        """Add an event of a node."""
        self._report(time)
        super().event(time, server, kind, term, last_index, commit_index)


def trace_of(address: str, report: Callable[[float], object]) -> tuple[str | None, str]:
    """The trace of a run, or None and the reason why there is none. Calls `report` with the share that is done.

    The trace is the same as that of `tf-raft scene --bug NAME`, of `tf-raft museum run NAME --script`, or of
    `tf-raft simulate --basic --seed N --minutes M`: browsers lack Lua, which the mix of a seed may need."""
    match = _ADDRESS.fullmatch(address)
    if match is None:
        return None, "The address of a run has the name of a bug, or the number of a seed."
    kind, name, minutes = match.groups(str(MINUTES))
    try:
        return (trace_of_bug(name) if kind == "bugs" else _seed(int(name), _minutes(minutes), report)), ""
    except SettingError as error:
        return None, str(error)
    except ValueError:
        return None, f"The number of a seed and its minutes are numbers, not {name!r} and {minutes!r}."


def _minutes(text: str) -> float:
    minutes = float(text)
    if not 0 < minutes <= MOST_MINUTES:
        raise SettingError(f"a run in the browser takes up to {MOST_MINUTES:g} simulated minutes, not {minutes:g}")
    return minutes


def trace_of_bug(name: str) -> str:
    """The trace of the scene of a bug, or else of its script. Raises SettingError if there is no such bug."""
    exhibit = exhibit_named(name)
    if exhibit.scene is not None:
        player, _ = play_own_scene(exhibit, lambda line: None, is_traced=True)
        return trace_with_card(exhibit, player).decode()
    assert exhibit.script is not None, "a bug has a scene or a script"
    file = StringIO()
    with exhibit.activated():
        exhibit.script.play([], Trace(file, "museum", exhibit.name, opening_of(exhibit)))
    return file.getvalue()


def _seed(seed: int, minutes: float, report: Callable[[float], object]) -> str:
    duration_s = 60 * minutes
    file = StringIO()
    reported = 0.0

    def tell(time: float) -> None:
        nonlocal reported
        share = min(time / (duration_s * RECOVERY), 1.0)
        if share - reported >= 0.01:  # Each report is a message to the page.
            reported = share
            report(share)

    run_seed(seed, duration_s=duration_s, trace=ReportingTrace(file, tell))
    return file.getvalue()
