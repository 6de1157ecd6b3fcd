"""Reads the events of a Jepsen history, and pairs each invocation with its completion.

The rules are those of Knossos: a process has one call at a time, a completion needs an invocation, and `:info` without
one is only a remark. Skipping an event that breaks them could hide the very read that is stale, so it is an error.
"""

import re
from collections.abc import Iterator, Sequence
from math import inf, nextafter
from typing import Any, Final

from tfraft.errors import SettingError
from tfraft.support.record import record
from tfraft.testing.judge.edn import text_of, values_in

Event = dict[Any, Any]
"""An invocation or a completion, such as {:type :invoke, :process 0, :f :read, :value nil}."""

_TYPES: Final = (":invoke", ":ok", ":fail", ":info")
_LOG_LINE: Final = re.compile(r"^INFO\s+jepsen\.util\s+-\s+(\S+)\s+(:\w+)\s+(:\w+)\s+(\S.*)$", re.MULTILINE)
"""The format of events in old Jepsen logs. An error follows the value, or takes its place."""
_ONLY_A_VECTOR: Final = re.compile(r"\[(?:[^\[\]]|\[[^\[\]]*\])*\]\s*")


@record
class Call:
    """An invocation, and what became of it. Only a successful call has a `completion` and a time of return."""

    invocation: Event
    invoked_at: float
    completion: Event | None = None
    returned_at: float = inf
    is_refused: bool = False
    has_found_another_value: bool = False
    """Whether it is a `:cas` whose comparison has failed, which is a valid reply."""


def calls_in(text: str) -> list[Call]:
    """The calls of all clients in EDN or in a log. Raises SettingError if the text contains anything else."""
    is_log = _LOG_LINE.search(text) is not None
    events = _events_in_log(text) if is_log else _events_in_edn(text)
    pairs = list(_pairs_of(events))
    timed = [event for pair in pairs for event in pair if event and event[":type"] in (":invoke", ":ok")]
    has_times = all(isinstance(event.get(":time"), int) and event[":time"] >= 0 for event in timed)  # -1 means none.
    times = _times_of(events, has_times)
    calls = []
    for invocation, completion in pairs:
        invoked_at = times[id(invocation)]
        if completion is None:
            calls.append(Call(invocation, invoked_at))
        elif completion[":type"] == ":info":
            calls.append(Call(invocation if is_log else _with_chosen_value(invocation, completion), invoked_at))
        elif completion[":type"] == ":ok":
            if times[id(completion)] < invoked_at:
                process = completion.get(":process")
                raise SettingError(f"the :ok of :process {process} at :time {completion[':time']} precedes its :invoke")
            calls.append(Call(invocation, invoked_at, completion, times[id(completion)]))
        elif is_log and _is_failed_comparison(invocation, completion):
            calls.append(Call(invocation, invoked_at, completion, times[id(completion)], has_found_another_value=True))
        else:
            calls.append(Call(invocation, invoked_at, is_refused=True))
    return calls


def _events_in_log(text: str) -> list[Event]:
    events = []
    for logged in _LOG_LINE.finditer(text):
        values = [next(values_in(text, logged.span(part)), None) for part in (1, 2, 3, 4)]
        event: Event = dict(zip((":process", ":type", ":f", ":value"), values, strict=True))
        if event[":type"] == ":fail" and not _ONLY_A_VECTOR.fullmatch(logged[4]):
            event[":error"] = logged[4]
        events.append(event)
    return events


def _events_in_edn(text: str) -> list[Event]:
    events = []
    for value in values_in(text):
        for event in value if isinstance(value, list) else [value]:
            if not isinstance(event, dict) or ":type" not in event:
                raise SettingError(f"expected an event such as {{:type :invoke, :f :read}}, not {str(event)[:80]}")
            events.append(event)
    return events


def _pairs_of(events: Sequence[Event]) -> Iterator[tuple[Event, Event | None]]:
    """Each invocation of a client, with its completion if it has one."""
    invocations: dict[str, Event] = {}
    for event in events:
        process = text_of(event.get(":process"))
        if process.lstrip(":").startswith("nemesis"):
            continue
        if event[":type"] not in _TYPES:
            raise SettingError(f":process {process} has the :type {event[':type']}; expected {', '.join(_TYPES)}")
        if event[":type"] == ":invoke":
            if process in invocations:
                raise SettingError(f":process {process} has a second :invoke before its first one is complete")
            invocations[process] = event
        elif process in invocations:
            yield invocations.pop(process), event
        elif event[":type"] == ":ok":
            raise SettingError(f"an :ok of :process {process} has no :invoke, so it is unknown when it began")
    for invocation in invocations.values():
        yield invocation, None


def _times_of(events: Sequence[Event], has_times: bool) -> dict[int, float]:
    """A different time in seconds for each event, by its id. Without a `:time`, or for equal ones, the order decides.

    Operations with equal times would count as concurrent, which excuses any stale read."""
    if not has_times:
        return {id(event): float(number) for number, event in enumerate(events)}
    times = {}
    latest = -inf
    timed = [event for event in events if isinstance(event.get(":time"), int)]
    for event in sorted(timed, key=lambda event: event[":time"]):
        latest = max(event[":time"] / 1e9, nextafter(latest, inf))
        times[id(event)] = latest
    return times


def _with_chosen_value(invocation: Event, info: Event) -> Event:
    """A client may choose what it writes after the invocation. If the write times out, its `:info` has that value."""
    value = info.get(":value")
    is_error = isinstance(value, str) and value.startswith(":")  # Such as :timed-out.
    if invocation.get(":value") is None and invocation.get(":f") in (":write", ":cas", ":add") and not is_error:
        return invocation | {":value": value}
    return invocation


def _is_failed_comparison(invocation: Event, failure: Event) -> bool:
    """Whether a failure in a log is that of a `:cas` without an error. Any other says nothing about the value."""
    return failure[":f"] == ":cas" and ":error" not in failure and failure[":value"] == invocation[":value"]
