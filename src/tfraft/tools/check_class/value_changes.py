"""Compares the values of an object before and after a deploy (see `objects/deploys/value_parts.py`).

A value that keeps its place may change, but it is lost if it becomes zero or a default. The other values are compared
by columns, as in a table: a column has the values of one attribute in all records. A column whose places are gone has
moved if a new column has exactly the same words, and is otherwise lost. A column may also be split in two, or be joined
with another.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from decimal import Decimal
from itertools import combinations, product
from typing import Final

from tfraft.objects.deploys.value_parts import Part, Place
from tfraft.support.record import record

RESET: Final = "reset to a default"
LOSSES: Final = ("lost", RESET)
_CONTAINERS: Final = ("record", "mapping", "collection")
_NUMBER: Final = re.compile(r"-?\d+(\.\d+)?([eE][-+]\d+)?")
_ZERO: Final = re.compile(r"-?0(\.0+)?(E[-+]\d+)?")

Parts = dict[Place, Part]
Columns = dict[str, list[Part]]
Finding = tuple[str, str, tuple[Part, ...]]
"""A path, an outcome, and one value: its old part, its new part, or both."""


@record
class ValueChange:
    """What happens to `count` values of an attribute: they are "changed", "moved to …", "new", or a loss."""

    path: str
    outcome: str
    count: int
    example: tuple[Part, ...]


def changes_between(before: Parts, after: Parts) -> list[ValueChange]:
    """All differences, by path."""
    values = defaultdict(list)
    for path, outcome, parts in (*_changes_in_place(before, after), *_changes_of_place(before, after)):
        values[path, outcome].append(parts)
    return [ValueChange(*key, len(values[key]), max(values[key], key=_rank_as_example)) for key in sorted(values)]


def _rank_as_example(parts: tuple[Part, ...]) -> tuple[bool, bool]:
    return _words_of(parts[0]) != _words_of(parts[-1]), not parts[0].may_be_default and parts[0].text != "0"


def _is_in_place(part: Part, others: Parts) -> bool:
    other = others.get(part.place)
    return other is not None and (other.kind in _CONTAINERS) == (part.kind in _CONTAINERS)


def _changes_in_place(before: Parts, after: Parts) -> Iterator[Finding]:
    pairs = [(old, after[place]) for place, old in before.items() if place in after]
    pairs = [(old, new) for old, new in pairs if (old.kind, old.text) != (new.kind, new.text)]
    # A value that has only changed its position, as in a sorted list, has not vanished.
    surplus = Counter((new.path, new.text) for _, new in pairs)
    surplus.subtract((new.path, old.text) for old, new in pairs)
    for old, new in pairs:
        if old.kind in _CONTAINERS or new.kind in _CONTAINERS:  # Their contents are compared, too.
            is_reset = old.may_be_default and new.may_be_default and new.text != "of size 0"
        else:
            is_reset = (new.may_be_default or not _words_of(new)) and _words_of(old) != _words_of(new)
        has_vanished = surplus[new.path, old.text] < 0
        is_zeroed = _becomes_zero(old, new) and surplus[new.path, new.text] > 0
        yield new.path, RESET if is_zeroed or (is_reset and has_vanished) else "changed", (old, new)


def _becomes_zero(old: Part, new: Part) -> bool:
    return bool(_ZERO.fullmatch(new.text) and _NUMBER.fullmatch(old.text) and not _ZERO.fullmatch(old.text))


def _changes_of_place(before: Parts, after: Parts) -> Iterator[Finding]:
    gone = _columns_only_in(before, after)
    new = _columns_only_in(after, before)
    moves = dict(_moves(gone, new))
    # Several fields may have the same keys, and a key may become an attribute, or a part of a longer key.
    names = {place[-1].casefold() for place in after}
    known_keys = names.union(re.findall(r"\w+", " ".join(names)), (part.text.casefold() for part in after.values()))
    # A lost entry is reported as a whole, unless it may be found under another key.
    rebuilt_fields = {place[0] for place in after if len(place) > 1 and place[:2] not in before}
    rebuilt_fields.update(gone[path][0].place[0] for path in moves)
    lost_entries: Parts = {}
    for path, column in gone.items():
        for position, old in enumerate(column):
            if path in moves:
                counterpart = new[moves[path][0]][position : position + 1]
                yield path, f"moved to {' and '.join(moves[path])}", (old, *counterpart)
            elif old.kind != "key" or old.text.casefold() not in known_keys:
                is_in_entry = before[old.place[:1]].kind != "record" and old.place[0] not in rebuilt_fields
                if is_in_entry and old.place[:2] not in after:
                    lost_entries[old.place[:2]] = before[old.place[:2]]
                else:
                    yield path, "lost", (old,)
    yield from ((entry.path, "lost", (entry,)) for entry in lost_entries.values())
    for path in new.keys() - {targets[0] for targets in moves.values()}:
        yield from ((path, "new", (part,)) for part in new[path])


def _columns_only_in(own: Parts, others: Parts) -> Columns:
    """The values and keys that have no place in `others`, by path. Empty ones are left out."""
    columns = defaultdict(list)
    for place, part in own.items():
        path = part.path
        outer = others.get(place[:-1])
        if outer is not None and outer.kind == "record":  # The keys of a dict may have become attributes.
            path = f"{outer.path}.{place[-1]}"
        elif place not in others and len(place) > 1 and own[place[:-1]].kind == "mapping":
            columns[f"{part.path}.keys"].append(Part(place, part.path, "key", place[-1]))
        if not _is_in_place(part, others) and part.kind not in _CONTAINERS and _words_of(part):
            columns[path].append(part)
    return columns


def _moves(gone: Columns, new: Columns) -> Iterator[tuple[str, tuple[str, ...]]]:
    """The path of each column that has moved, with its new paths. Each new column is used only once."""
    new = dict(sorted(new.items(), key=lambda item: item[0].endswith(".keys")))  # Attributes are preferred to keys.
    for any_scale, old_count, new_count in ((False, 1, 1), (True, 1, 1), (False, 1, 2), (False, 2, 1)):
        old_sums = {path: _checksum(column, any_scale) for path, column in gone.items()}
        new_sums = {path: _checksum(column, any_scale) for path, column in new.items()}
        for sources, targets in product(combinations(gone, old_count), combinations(new, new_count)):
            is_equal = sum(old_sums[path] for path in sources) == sum(new_sums[path] for path in targets)
            if not (is_equal and gone.keys() >= set(sources) and new.keys() >= set(targets)):
                continue
            # A column that only has its default was not filled by the migration, so it must match exactly.
            is_filled = all(any(not part.may_be_default for part in new[path]) for path in targets)
            if is_filled or (not any_scale and old_count == new_count):
                yield from ((path, targets) for path in sources)
                gone = {path: column for path, column in gone.items() if path not in sources}
                new = {path: column for path, column in new.items() if path not in targets}


def _checksum(column: list[Part], any_scale: bool) -> int:
    """A hash of all words that ignores their order, so that the checksums of two columns can be added.

    With `any_scale`, it stays the same if all numbers are multiplied by one power of ten."""
    words = [word for part in column for word in _words_of(part)]
    exponents = [word.adjusted() for word in words if isinstance(word, Decimal) and word]
    shift = -max(exponents, default=0) if any_scale else 0
    return sum(hash(str(word.scaleb(shift).normalize()) if isinstance(word, Decimal) else word) for word in words)


def _words_of(part: Part) -> Sequence[str | Decimal]:
    if re.fullmatch(r"-?\d{1,15}(\.\d+)?", part.text):
        return [Decimal(f"{float(part.text):.15g}")]  # Without the rounding errors of floats.
    return [] if part.kind == "NoneType" else part.text.casefold().replace(",", " ").split()
