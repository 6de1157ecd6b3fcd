"""Tells in words what a server has on its disk, and what a crash does to its files."""

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final

from tfraft.core.base import Base
from tfraft.core.effects import Save, Saved

MOST_NAMES: Final = 5

type Files = Mapping[Path, bytes]


def log_text(saved: Saved) -> str:
    """What a server has stored: `entries 31 to 59 (term 3)`."""
    first = saved.base.index + 1
    last = saved.base.index + len(saved.entries)
    return f"{_entries_text(first, last)} (term {saved.current_term})"


def operation_text(operation: Save | Base) -> str:
    """What a server does in one operation."""
    if isinstance(operation, Base):
        return f"takes a snapshot up to entry {operation.index}, and trims its log"
    if not operation.entries:
        return f"saves term {operation.current_term}"
    return f"saves {_entries_text(operation.first_index, operation.last_index)}"


def _entries_text(first: int, last: int) -> str:
    if last < first:
        return "no entry"
    return f"entry {first}" if first == last else f"entries {first} to {last}"


def files_text(before: Files, after: Files) -> str:
    """A line for each file that has changed, and one for all others."""
    return "\n".join(_file_lines(before, after))


def _file_lines(before: Files, after: Files) -> Iterator[str]:
    intact = []
    for path in sorted({*before, *after}):
        if before.get(path) == after.get(path):
            intact.append(path.name)
        else:
            yield f"{path.name}: {_change_text(before.get(path), after.get(path))}"
    if intact:
        yield f"Unchanged: {names_text(intact)}"


def names_text(names: Sequence[str]) -> str:
    """A list of files, without the middle if it is long."""
    if len(names) > MOST_NAMES:
        names = [*names[:2], f"{len(names) - 4} more", *names[-2:]]
    return ", ".join(names)


def _change_text(before: bytes | None, after: bytes | None) -> str:
    if after is None:
        return "the file is gone"
    if before is None:
        return "the file is back, although it was removed or renamed"
    if len(after) < len(before):
        return f"cut from {len(before):,} bytes to {len(after):,}"
    places = [place for place, byte in enumerate(after) if before[place : place + 1] != bytes([byte])]
    span = f"byte {places[0]} differs" if len(places) == 1 else f"bytes {places[0]} to {places[-1]} differ"
    return f"of its {len(after):,} bytes, {span} from what was written"
