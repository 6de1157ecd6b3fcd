"""Decides whether one type may read what another has written. Types are given as outlines (see `outlines.py`).

A list of harmful changes is never complete, and neither is a list of harmless conversions. A value consists of its JSON
and its form, and two types may disagree about either: a TypedDict and a model have the same JSON, but only the model
finds a time zone by the name of its attribute. So nothing is converted, and there is one rule:

    Each place keeps its kinds of values, and their format.

Only two things may differ, since neither lets one kind read the values of another:

1. A union has more members, or fewer, if the JSON or the stored class tells them from the others. `Any` counts as the
   union of all that JSON has.
2. A record has more attributes, or fewer. `deploys/comparison.py` decides whether that may be a rename.

Every other change needs a migration. `tests/objects/record_changes.py` and `tests/objects/test_type_changes.py` try the
rule on all pairs of many types.
"""

from collections.abc import Iterable
from itertools import product
from typing import Final

import msgspec

from tfraft.objects.values.outlines import ANY, ENUM, ITEM, KEY, RECORD, TYPED_DICT, Decoding, Outline, Place
from tfraft.support.record import record

UNKNOWN: Final = "any value"
"""The kind of a place for which a shape names none. That may be `Any`, or a type that only pydantic knows."""
NONE: Final = "NoneType"
_SAME_KINDS: Final = {"float": "int", "tuple": "list", "bytearray": "bytes"}
"""These have the same JSON and the same forms. `ValueCodec.decode` raises for an integer that a float would round."""
_PLAIN: Final = frozenset({NONE, "str", "bool", "int", "float", "list"})
_WRITTEN_AS_TEXT: Final = ("Decimal", "UUID", "datetime", "date", "time", "timedelta")
_JSON_TYPES: Final = {
    **{kind: kind for kind in ("bool", "int", "float")},
    **dict.fromkeys(("str", "bytes", "bytearray", *_WRITTEN_AS_TEXT), "text"),
    **dict.fromkeys(("list", "tuple", "named tuple", "set"), "array"),
    **dict.fromkeys(("dict", TYPED_DICT, RECORD), "object"),
}
"""A kind that is not listed, such as one of pydantic, may have any JSON."""
_OF_VALUES: Final = {Decoding.STRICT, Decoding.LAX}
_ANY_PLACE: Final = -1
_KEY_PLACE: Final = -2
_INSIDE_ANY: Final = [Place(Decoding.KEY, {ANY: {}}), Place(Decoding.STRICT, {ANY: {}})]
"""Appended to an outline, these are its `_KEY_PLACE` and its `_ANY_PLACE`: the keys and the items within an `Any`."""
_KINDS_IN_ANY: Final[dict[str, dict[str, int]]] = {
    **{kind: {} for kind in (NONE, "str", "bool", "int", "float")},
    "list": {ITEM: _ANY_PLACE},
    "dict": {KEY: _KEY_PLACE, ITEM: _ANY_PLACE},
}
_DECODING_TEXTS: Final = {
    Decoding.STRICT: "outside of a model",
    Decoding.LAX: "in a model",
    Decoding.EITHER: "in a union of collections",
    Decoding.KEY: "within one stored value",
    Decoding.NAME: "stored entry by entry",
    Decoding.TEXT_NAME: "stored entry by entry, as text",
}


@record
class Misreading:
    """The values at `path` were `written` as one type, and would be `read` as another.

    `is_plain` means that the reader only asks for their JSON. `place` is the number of their place in the written
    outline. `written_kinds` and `read_kinds` have the kinds in the two places, and in all places below them."""

    path: str
    written: str
    read: str
    is_plain: bool = False
    place: int = 0
    written_kinds: frozenset[str] = frozenset()
    read_kinds: frozenset[str] = frozenset()

    def __str__(self) -> str:
        written = UNKNOWN if self.written == ANY else self.written
        read = "plain JSON (Any)" if self.read == ANY else self.read
        return f"{self.path} has {written}, but the other version of the class would take it for {read}"

    @property
    def only_parses(self) -> bool:
        """Whether the reader parses plain JSON, as it does for a Redis client, such as text for a `UUID`."""
        has_bytes = any("byte" in kind for kind in self.read_kinds)
        return self.written_kinds <= {*_PLAIN, ANY, UNKNOWN} and not self.is_plain and not has_bytes

    @property
    def only_prints(self) -> bool:
        """The reverse: whether the reader gets simple values as text, or a collection of them as a list."""
        if not self.written_kinds <= {*_PLAIN, *_WRITTEN_AS_TEXT, "set", "tuple"}:
            return False
        allowed = {"str", "list", NONE}
        if self.written_kinds.isdisjoint({"str", *_WRITTEN_AS_TEXT}):  # Otherwise pydantic would read "007" as 7.
            allowed |= self.written_kinds & _PLAIN
        return self.read_kinds <= allowed


def misreadings(root: str, written: Outline, reader: Outline) -> list[Misreading]:
    """All places where two outlines break the rule. Their paths start with `root`."""
    written = written + _INSIDE_ANY
    reader = reader + _INSIDE_ANY
    found = []
    places = [(root, 0, 0)]
    seen = {(0, 0)}
    for path, old_number, new_number in places:  # It grows meanwhile.
        old = written[old_number]
        new = reader[new_number]
        pairs = matching_kinds(old, new)
        if pairs is None or not all(_have_same_format(written, old, kind, new, other) for kind, other in pairs.items()):
            found.append(describe_misreading(path, _places_from(written, old), _places_from(reader, new), old_number))
            continue
        for kind, other in pairs.items():
            new_parts = _kinds_of(new)[other]
            for label, part in _kinds_of(old)[kind].items():
                if label in new_parts and (part, new_parts[label]) not in seen:
                    seen.add((part, new_parts[label]))
                    places.append((path + label, part, new_parts[label]))
    return found


def without_conversions(written: Outline, reader: Outline) -> Outline:
    """`written`, with no kinds in the places that `reader` converts, which release 0.15 has allowed.

    Their values have since counted as those of `reader`. The other places still say what an attribute was before its
    removal."""
    converted = {max(one.place, 0) for one in misreadings("", written, reader)}
    return [msgspec.structs.replace(one, kinds={}) if at in converted else one for at, one in enumerate(written)]


# --- Kinds ---


def matching_kinds(old: Place, new: Place) -> dict[str, str] | None:
    """For each written kind that the reader has, the kind that reads it. None if another kind might read a value."""
    if not old.kinds:
        return {}
    is_value = {old.decoding, new.decoding} <= _OF_VALUES
    if not is_value and old.decoding is not new.decoding:
        return None
    written = _kinds_of(old)
    read = _kinds_of(new)
    may_be_renamed = is_value and ANY not in old.kinds and ANY not in new.kinds
    pairs = {}
    for kind in written:
        copy = kind.replace(RECORD, f"{RECORD}Old")  # As a migration step declares it.
        alike = _stored_like(kind, read)
        if kind in read or copy in read:
            pairs[kind] = kind if kind in read else copy
        elif may_be_renamed and len(alike) == 1 and _stored_like(kind, written) == [kind]:
            pairs[kind] = alike[0]
    kept = set(pairs.values())
    return pairs if _may_members_change(written.keys() - pairs, read.keys() - kept, kept, new.decoding) else None


def _may_members_change(lost: set[str], gained: set[str], kept: set[str], decoding: Decoding) -> bool:
    """Whether a union may lose and gain these members."""
    if decoding is Decoding.KEY:  # All keys of a JSON object are text, even None.
        return not lost and not gained
    lost, gained, kept = (kinds - {NONE} for kinds in (lost, gained, kept))
    if lost and (gained or not kept):  # The type was replaced.
        return False
    for kind, other in product(lost | gained, kept):
        if decoding is Decoding.EITHER:
            return False
        if _base_of(kind) == _base_of(other) == RECORD:  # The form has the class of a record in a union.
            continue
        if lost and decoding is Decoding.LAX:  # pydantic would convert the values to a member that is left.
            return False
        json_types = {_JSON_TYPES.get(_base_of(kind)), _JSON_TYPES.get(_base_of(other))}
        if None in json_types or len(json_types) == 1:
            return False
    return True


def _kinds_of(place: Place) -> dict[str, dict[str, int]]:
    if ANY not in place.kinds:
        return place.kinds
    return {"str": {}} if place.decoding is Decoding.KEY else _KINDS_IN_ANY


def _stored_like(kind: str, kinds: Iterable[str]) -> list[str]:
    """Those of the `kinds` that are only another name for this one."""

    def stored_as(own: str) -> str:
        return _SAME_KINDS.get(_base_of(own), _base_of(own))

    return [own for own in kinds if stored_as(own) == stored_as(kind)]


def _base_of(kind: str) -> str:
    """The kind, without the name of a record's class, and without the enum around a value."""
    return RECORD if kind.startswith(RECORD) else kind.removeprefix(ENUM)


# --- Formats ---


def _have_same_format(written: Outline, old: Place, kind: str, new: Place, other: str) -> bool:
    """Whether the `kind` in the place `old` of `written` is stored like the `other` kind in the place `new`."""
    labels = list(_kinds_of(old)[kind])
    new_labels = list(_kinds_of(new)[other])
    common = [label for label in new_labels if label in labels]
    # The forms in a TypedDict go by position, so no key may be dropped or move. pydantic sorts the keys; msgspec not.
    is_reordered = common != labels or old.decoding is not new.decoding
    if kind == TYPED_DICT and is_reordered and any(map(_may_have_form, _places_from(written, old))):
        return False
    if kind in ("list", "tuple") and labels != new_labels:
        return False
    if old.formats is None or new.formats is None:
        return True
    return all(old.formats.get(kind + label) == new.formats.get(other + label) for label in ("", *common))


def _places_from(outline: Outline, start: Place) -> list[Place]:
    """The place `start`, and then all places below it."""
    places = [start]
    for place in places:  # It grows meanwhile.
        for parts in place.kinds.values():
            places += (outline[part] for part in parts.values() if outline[part] not in places)
    return places


def _may_have_form(place: Place) -> bool:
    """Whether a value in this place may have a time zone, or the class of a record in a union."""
    has_union = len(place.kinds.keys() - {NONE}) > 1 and RECORD in map(_base_of, place.kinds)
    return has_union or "datetime" in place.kinds or "time" in place.kinds


# --- Descriptions ---


def describe_misreading(path: str, old: list[Place], new: list[Place], number: int = 0) -> Misreading:
    """Each list has the place at `path`, and then those below it. `number` is that of the written place."""
    return Misreading(
        path=path,
        written=_text_of(old[0], new[0]),
        read=_text_of(new[0], old[0]),
        is_plain=all(map(_is_plain, new)),
        place=number,
        written_kinds=frozenset(kind for place in old for kind in place.kinds),
        read_kinds=frozenset(kind for place in new for kind in place.kinds),
    )


def _is_plain(place: Place) -> bool:
    """Whether this place of a type such as `list[dict[str, Any]]` only asks for the JSON of a value."""
    allowed = {"str", ANY} if place.decoding is Decoding.KEY else {ANY, NONE, "list", "dict"}
    return place.decoding not in (Decoding.NAME, Decoding.TEXT_NAME) and place.kinds.keys() <= allowed


def _text_of(place: Place, other: Place) -> str:
    """The kinds of a place, with the details in which it differs from the `other` one."""
    details = [text for name, text in (place.formats or {}).items() if text != (other.formats or {}).get(name)]
    if place.kinds.keys() == other.kinds.keys() and not place.formats and not other.formats:
        details += [label for parts in place.kinds.values() for label in parts if label not in (KEY, ITEM)]
    if place.kinds.keys() == other.kinds.keys() and place.decoding is not other.decoding:
        details.append(_DECODING_TEXTS[place.decoding])
    text = " | ".join(place.kinds).strip()
    return f"{text} ({', '.join(details):.300})" if details else text
