"""Each change that the manual lists as free is accepted, and reads back what was stored."""

import re
from collections.abc import Mapping
from dataclasses import make_dataclass
from functools import partial
from itertools import permutations, product
from typing import Any, Literal, NewType

import pytest

from tests.objects import record_changes
from tests.objects.field_types import POSITIONS
from tests.objects.holder import Holder
from tests.objects.record_changes import SAME, UNSUPPORTED
from tests.objects.record_kinds import CONTENTS, WITH_NAMES
from tests.support.project import ROOT
from tests.support.systems import TAKES_SECONDS
from tfraft import TypeMismatch

pytestmark = TAKES_SECONDS

Booked = make_dataclass("Booked", [("room", str)])
Cancelled = make_dataclass("Cancelled", [("reason", str)])
NAMES = {"Booked": Booked, "Cancelled": Cancelled}
NAMES |= {"Any": Any, "Literal": Literal, "Mapping": Mapping, "NewType": NewType}
VALUES = {
    "Literal": "a",
    "NewType": "a",
    "str": "a",
    "int": 7,
    "bytes": b"abcd",
    "bytearray": bytearray(b"abcd"),
    "list": [2, 1],
    "tuple": (2, 1),
    "set": {1, 2},
    "frozenset": frozenset({1, 2}),
    "dict": {"a": 1},
    "Mapping": {"a": 1},
    "Booked": Booked("hall"),
}
"""A value for each type, by the first word of that type."""


def rows_of_the_manual():
    """The examples of each free change."""
    page = (ROOT / "docs" / "reference" / "deploy-checks.md").read_text(encoding="utf-8")
    table = page.partition("These changes are free:\n\n")[2].partition("\n\n")[0]
    rows = [re.split(r"(?<!\\)\|", line) for line in table.splitlines()[2:]]
    return {change.strip(): examples.replace("\\|", "|").strip() for _, change, examples, *_ in rows}


def examples_of_the_manual():
    """Each old and new type. "`A` and `B`" stands for both directions."""
    for example in filter(None, "; ".join(rows_of_the_manual().values()).split("; ")):
        old, word, new = re.fullmatch(r"`(.+)` (to|and) `(.+)`", example).groups()
        yield from permutations([old, new]) if word == "and" else [(old, new)]


def is_possible(example, position):
    """pydantic has no `bytearray`, and a field that is a `Mapping` is not stored entry by entry, as a `dict` is."""
    return not any(
        word in "".join(example) for word in {"model": ["bytearray"], "field": ["Mapping"]}.get(position, [])
    )


PLACES = ["field", "value", "item", "dataclass", "attrs", "struct", "TypedDict", "model"]
EXAMPLES = [
    (*example, place) for example, place in product(examples_of_the_manual(), PLACES) if is_possible(example, place)
]


@pytest.mark.parametrize(("old", "new", "position"), EXAMPLES)
def test_an_example_keeps_its_value(old, new, position):
    value = VALUES[re.match(r"\w+", old)[0]]
    old_type, wrap, _ = POSITIONS[position](eval(old, NAMES))  # noqa: S307
    new_type, _, unwrap = POSITIONS[position](eval(new, NAMES))  # noqa: S307
    older = Holder({"x": old_type})
    older.assign(x=wrap(value))
    read = Holder({"x": new_type}, older=older).look(lambda self: unwrap(self.x))
    assert read == (type(read)(value) if isinstance(value, list | tuple) else value)


def test_a_dict_field_cannot_become_optional():
    older = Holder({"x": dict[str, int]})
    older.assign(x={"a": 1})
    with pytest.raises(TypeMismatch, match=r"stored entry by entry.*within one stored value"):
        Holder({"x": dict[str, int] | None}, older=older).look(lambda self: self.x)


# --- The rows without examples, with the limits that they name ---

ARRAYS = ("NamedTuple", "array struct", "tagged array struct")
RECORDS = [
    kind for kind in WITH_NAMES if kind != "struct with swapped keys"
]  # Its keys depend on the other attributes.


def edits(titles, is_free):
    cases = product(RECORDS, titles, CONTENTS, (False, True))
    return [partial(record_changes.edit, *case) for case in cases if is_free(*case[:3])]


def may_be_added(kind, title, content):
    return kind not in ARRAYS or title == "add at the end"


def may_be_removed(kind, title, content):
    has_form = any(word in content for word in ("time", "union", "records"))
    return kind not in ARRAYS and not (kind == "TypedDict" and has_form)


def other_libraries():
    contents = [content for content in CONTENTS if content != "bytes"]
    pairs = permutations(["dataclass", "attrs", "model", "struct"], 2)
    return [partial(record_changes.change_kind, *pair, content, False) for pair, content in product(pairs, contents)]


CASES = {
    "add an attribute with a default": partial(edits, ["add at the end", "add in front"], may_be_added),
    "remove an attribute": partial(
        edits, ["remove the first", "remove the last", "add, and roll back"], may_be_removed
    ),
    "use another library for a record": other_libraries,
}


@pytest.mark.parametrize("change", [change for change, examples in rows_of_the_manual().items() if not examples])
def test_a_change_of_a_record_keeps_its_values(change):
    verdicts = {case.args: case() for case in CASES[change]()}
    assert {case: verdict for case, verdict in verdicts.items() if verdict not in (SAME, UNSUPPORTED)} == {}
