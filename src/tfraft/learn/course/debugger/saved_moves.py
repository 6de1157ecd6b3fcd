"""Describes the student's moves so that they can be made again with changed code, and reads a file of them."""

import json
from pathlib import Path
from typing import Annotated, Final, Literal

import msgspec

from tfraft.errors import SettingError
from tfraft.learn.course.debugger.requests import OwnMove, SavedMove
from tfraft.learn.course.debugger.timeline import RunTimeline
from tfraft.learn.course.debugger.views import kind_of, timer_text, title_of
from tfraft.learn.course.final.network import Handled
from tfraft.support.record import prepare_decoding

_FORMAT: Final = "tf-raft moves 1"
_MAX_BYTES: Final = 2**20
_ON_A_MESSAGE: Final = ("deliver", "drop", "duplicate")
_ON_A_SERVER: Final = ("fire", "crash", "restart", "isolate", "request", "repeat")


@prepare_decoding
class MovesFile(msgspec.Struct, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """The content of a file: a run of a scene, the settings that it depends on, and the moves."""

    format: Literal["tf-raft moves 1"] = _FORMAT
    scene: Annotated[str, msgspec.Meta(min_length=1)]
    run: Annotated[int, msgspec.Meta(ge=1)]
    snapshots: bool
    first_seed: int
    moves: Annotated[tuple[SavedMove, ...], msgspec.Meta(min_length=1)]


def read_moves(path: Path) -> MovesFile:
    """Read a file of moves, in any encoding and with any line ends. Raises SettingError unless it is complete."""
    try:
        with path.open("rb") as file:
            data = file.read(_MAX_BYTES)
    except OSError as error:
        raise SettingError(f"{path} cannot be read: {error.strerror or error}") from None
    text = data.decode(json.detect_encoding(data), errors="replace")
    remedy = "“Save moves” in tf-raft learn debug node writes one"
    if not text.strip():
        raise SettingError(f"{path} is empty, and no file of moves", remedy=remedy)
    if '"tf-raft moves' not in text:
        raise SettingError(f"{path} is no file of moves: it lacks the format {_FORMAT!r}", remedy=remedy)
    try:
        return msgspec.json.decode(text, type=MovesFile)
    except msgspec.DecodeError as error:
        problem = "is cut off" if "truncated" in str(error) else f"is damaged, or from another release: {error}"
        raise SettingError(f"{path} {problem}", remedy="save the moves again") from None


def make_first(timeline: RunTimeline, move: OwnMove) -> SavedMove:
    """Make a move for the first time, and return its description. Raises SettingError if the move is impossible."""
    is_at_the_end = bool(timeline.moves) and move.event == len(timeline.events)
    timeline.move(move)
    if is_at_the_end:
        titles = [""]
    else:
        previous = timeline.moves[-2].move.event if len(timeline.moves) > 1 else 0
        titles = _titles(timeline, previous, move.event)
    subjects = _subjects(timeline, move)
    subject = subjects.get(move.number, "")
    later_alike = [number for number, text in subjects.items() if text == subject and number > move.number]
    return SavedMove(
        action=move.action,
        after=titles[-1],
        occurrence=titles.count(titles[-1]),
        server=move.server if move.action in _ON_A_SERVER else "",
        subject=subject,
        latest=1 + len(later_alike),
        verb=move.verb,
        key=move.key,
    )


def make_again(timeline: RunTimeline, saved: SavedMove) -> None:
    """Repeat a saved move after the earlier moves. Raises SettingError with the reason if it is now impossible."""
    move = OwnMove(
        event=_event_before(timeline, saved),
        action=saved.action,
        server=saved.server or "s1",
        verb=saved.verb,
        key=saved.key,
    )
    event = timeline.event(move.event)
    if move.server not in event.servers:
        raise SettingError(f"there is no server {move.server!r:.20}")
    if saved.action in (*_ON_A_MESSAGE, "fire", "repeat"):
        numbers = [number for number, text in _subjects(timeline, move).items() if text == saved.subject]
        if len(numbers) < saved.latest:
            raise SettingError(f"there is no {saved.subject:.100} after event {move.event}")
        move = msgspec.structs.replace(move, number=numbers[-saved.latest])
    if saved.action in ("drop", "duplicate") and all(packet.number != move.number for packet in event.in_flight):
        raise SettingError(f"the {saved.subject} is not on its way after event {move.event}")
    timeline.move(move)


def _event_before(timeline: RunTimeline, saved: SavedMove) -> int:
    if not saved.after:
        return len(timeline.events)
    previous = timeline.moves[-1].move.event if timeline.moves else 0
    titles = _titles(timeline, previous, len(timeline.events))
    numbers = [number for number, title in enumerate(titles, previous + 1) if title == saved.after]
    if len(numbers) < saved.occurrence:
        often = f"happens only {len(numbers)} of {saved.occurrence} times" if numbers else "does not happen"
        raise SettingError(f"it follows the event “{saved.after:.100}”, which {often}")
    return numbers[saved.occurrence - 1]


def _titles(timeline: RunTimeline, after: int, last: int) -> list[str]:
    return [title_of(event) for event in timeline.events[after:last]]


def _subjects(timeline: RunTimeline, move: OwnMove) -> dict[int, str]:
    """A description of each message, timer or request that this kind of move can act on, by its `OwnMove.number`."""
    event = timeline.event(move.event)
    if move.action in _ON_A_MESSAGE:
        calls = [past.what for past in timeline.events[: move.event] if isinstance(past.what, Handled)]
        packets = [packet for call in calls for packet in call.sent]
        return {
            packet.number: f"{kind_of(packet.message)} from {packet.source} to {packet.target}" for packet in packets
        }
    if move.action == "fire":
        timers = event.servers[move.server].timers
        return {position: f"timer {timer_text(timer)} on {move.server}" for position, (timer, _) in enumerate(timers)}
    if move.action == "repeat":
        requests = [call for call in timeline.world.calls if call.sent_at[0] <= event.end]
        return {call.position: f"request {call.verb} {call.key}" for call in requests}
    return {}
