"""Applies the rule of `misreading.py` to the data and the callers of releases up to 0.14, which have only shapes.

The outline that a shape implies is coarse: each level of a nested collection gets the kinds of all levels, a list may
be a tuple, and a type that only pydantic knows looks like `Any`. Compared with an exact outline, even an unchanged type
would seem to be misread. So the other side is made as coarse.

A leader stores the outlines of its classes as soon as it has accepted them, so data need this only once.
"""

from collections import defaultdict
from collections.abc import Mapping
from functools import partial

from tfraft.objects.deploys.misreading import Misreading, kinds_by_path, misreadings
from tfraft.objects.values.outlines import ANY, ENUM, ITEM, KEY, RECORD, Decoding, Outline, Place, build_outline
from tfraft.objects.values.shapes import MAX_PATHS, Shape


def misreadings_by_shape(
    root: str, written: Shape, reader: Shape, own: Outline, *, is_whole: bool = True
) -> list[Misreading]:
    """Like `misreadings`, for two shapes. `own` is the exact outline of this server's side.

    Unless `written` `is_whole`, it may lack the kinds of some places."""
    found = misreadings(root, _outline_of_shape(written, root, is_whole=is_whole), _outline_of_shape(reader, root))
    return _without_bytearrays(found, own)


def misreadings_of_data(root: str, written: Shape, reader: Shape, own: Outline) -> list[Misreading]:
    """Like `misreadings_by_shape`, for a field whose type has the shape `reader` and the outline `own`.

    Where the two shapes show a change, the exact outline also counts. It shows keys and `Any`, unlike its shape."""
    coarse = _outline_of_shape(written, root)
    before = kinds_by_path(root, coarse)
    after = kinds_by_path(root, _outline_of_shape(reader, root))
    found = []
    for one in misreadings(root, _with_names_like(coarse, own), own):
        changed = before[one.path] ^ after[one.path]
        if not one.path.endswith(KEY):
            changed.discard("NoneType")
        if changed and not _may_be_of_other_level(one, before[one.path] & after[one.path]):
            found.append(one)
    return misreadings_by_shape(root, written, reader, own) + _without_bytearrays(found, own)


def _may_be_of_other_level(misreading: Misreading, kept: set[str]) -> bool:
    """Whether the written kind may belong to another level of a nested collection, which still has it."""
    is_collection = misreading.written in ("dict", "tuple", "set")
    return misreading.written in kept and (is_collection or misreading.read in kept)


def _with_names_like(coarse: Outline, own: Outline) -> Outline:
    """If `own` is that of a mapping that is stored entry by entry, decode the keys of `coarse` as names, too."""
    if "dict" not in own[0].kinds or own[own[0].kinds["dict"][KEY]].decoding is Decoding.KEY:
        return coarse
    root, *others = coarse
    keys = coarse[root.kinds["dict"][KEY]].kinds if "dict" in root.kinds else {ANY: {}}
    names = Place(Decoding.TEXT_NAME if keys.keys() == {"str"} else Decoding.NAME, keys)
    return [Place(root.decoding, root.kinds | {"dict": {KEY: len(coarse), ITEM: 0}}), *others, names]


def _without_bytearrays(found: list[Misreading], own: Outline) -> list[Misreading]:
    """In the shapes of releases up to 0.12, a `bytearray` looks like `Any`."""
    if not any("bytearray" in place.kinds for place in own):
        return found
    return [one for one in found if {one.written, one.read} not in ({ANY, "bytes"}, {ANY, "bytearray"})]


# --- The outline that a shape implies ---


def _outline_of_shape(shape: Shape, root: str, *, is_whole: bool = True) -> Outline:
    """What a shape says about the places of a type.

    Unless the shape `is_whole`, a place without kinds is unknown, and not `Any`."""
    steps: defaultdict[str, dict[str, list[str]]] = defaultdict(dict)
    for path in shape:
        location = path
        while location:  # A key or a position has no path of its own, but only paths below it.
            outer, step = _split_last(location)
            steps[outer][step] = shape.get(location, [])
            location = outer
    return build_outline(root, partial(_describe_location, steps, is_whole and len(shape) < MAX_PATHS))


def _split_last(path: str) -> tuple[str, str]:
    """Split a path into a location and its last step, such as `.price`, `:int` or `='red'`."""
    location, equals, choice = path.partition("=")
    if equals:
        return location, equals + choice
    start = max(0, *map(path.rfind, ".:|#!["))
    return path[:start], path[start:]


def _describe_location(
    steps: Mapping[str, Shape], is_whole: bool, location: str
) -> tuple[Decoding, dict[str, dict[str, str]]]:
    """`steps` has the steps that follow each location, with their meanings."""
    own = steps.get(location, {})
    positions = {step: location + step for step in own if step.startswith("[") and step != KEY}
    kinds = _records_at(steps, location)
    for step in own:
        if step in (":set", ":frozenset"):
            kinds["set"] = {ITEM: location}
        elif step == ":list":
            kinds["tuple"] = positions or {ITEM: location}
        elif step == KEY:
            kinds["dict"] = {KEY: location + KEY, ITEM: location}
        elif step.startswith(":"):
            kinds[step[1:]] = {}
        elif step.startswith("="):
            kinds[_kind_of_repr(step[1:])] = {}
    if is_whole and not positions and kinds.keys() <= {"NoneType", "tuple", "set", "dict"}:
        kinds[ANY] = {}
    if KEY in location:
        return Decoding.KEY, kinds
    return Decoding.LAX if "." in location else Decoding.STRICT, kinds  # Any record may be a model.


def _records_at(steps: Mapping[str, Shape], location: str) -> dict[str, dict[str, str]]:
    def attributes_at(record: str) -> dict[str, str]:
        return {step: record + step for step in steps.get(record, {}) if step.startswith(".")}

    own = steps.get(location, {})
    if members := [step for step in own if step.startswith("|")]:
        return {RECORD + step[1:]: attributes_at(location + step) for step in members}
    attributes = attributes_at(location)
    positions = {
        f"[{meaning.removeprefix('position ')}]": path
        for step, path in attributes.items()
        for meaning in own[step]
        if meaning.startswith("position ")
    }
    if positions:
        return {"named tuple": positions}
    name = min((step[1:] for step in own if step.startswith("#")), default="")
    return {RECORD + name: attributes} if attributes else {}


def _kind_of_repr(text: str) -> str:
    if text == "None":
        return "NoneType"
    if text in ("True", "False"):
        return "bool"
    return ENUM + ("str" if text.startswith(("'", '"')) else "int")
