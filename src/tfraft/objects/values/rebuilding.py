"""Decodes JSON part by part, where msgspec and pydantic would not return what was stored.

That happens if a hook refuses or changes a record (see `hooks.py`), or if a union has several records. A type is
compiled into a function for each of its parts, and the parts without records are left to the two libraries. This is
several times slower, so `codec.py` tries the libraries first.

The form of a value (see `forms.py`) has the class of each record in a union. JSON without a form, as from a Redis
client, is decoded as the member that fits best, and is refused if several fit equally well.
"""

from collections import OrderedDict, defaultdict, deque
from collections.abc import Callable, Mapping, Set
from functools import cache, partial
from typing import Annotated, Any, Union, get_args

import msgspec

from tfraft.objects.values.hooks import kept_as_it_is
from tfraft.objects.values.kind import EMPTY_FACTORIES, MISSING, RecordKind
from tfraft.objects.values.models import Model
from tfraft.objects.values.rebuilt_models import Read, Reading, read_model
from tfraft.objects.values.records import annotations_in, attribute_types, has_name, kind_in
from tfraft.objects.values.type_parts import class_of, is_named_tuple, is_typed_dict, is_union, members_of, unwrap_type


class Rebuilder:
    """`read` decodes parsed JSON as the type `annotation`. Raises TypeError if msgspec does not support a part."""

    def __init__(self, annotation: Any) -> None:
        self.plain_types: list[Any] = []
        """The types of the parts that msgspec decodes."""
        self._compiled: list[tuple[Any, Any, list[Read]]] = []
        """The annotation, the model and the reader of each part. The list for the reader is empty while that part is
        being compiled, so that recursive types can refer to it."""
        self.read = self._compile(annotation, None)

    def _compile(self, annotation: Any, model: Model | None) -> Read:
        """Build the reader for a type. `model` is the innermost pydantic model that contains it, if any."""
        inner, metadata = unwrap_type(annotation)
        if _is_plain(inner, model):
            return self._plain(annotation, model)
        for other, other_model, found in self._compiled:
            if other is annotation and other_model is model:
                return lambda *arguments: found[0](*arguments)
        compiled: list[Read] = []
        self._compiled.append((annotation, model, compiled))
        cls = class_of(inner)
        if is_union(inner):
            compiled.append(self._union(inner, model))
        elif kind := kind_in(inner):
            compiled.append(partial(_read_labelled, cls, self._record(kind, inner, model)))
        elif is_typed_dict(cls) or is_named_tuple(cls):
            compiled.append(partial(_read_named, cls, self._attributes(inner, model)))
        else:
            constraints = [item for item in metadata if isinstance(item, msgspec.Meta)]
            compiled.append(self._container(inner, constraints, model))
        return compiled[0]

    def _attributes(self, annotation: Any, model: Model | None) -> dict[str, Read]:
        return {
            name: self._compile(attribute_type, model) for name, attribute_type in attribute_types(annotation).items()
        }

    def _plain(self, annotation: Any, model: Model | None) -> Read:
        if model is None:
            self.plain_types.append(annotation)
            decode = msgspec.json.Decoder(annotation, dec_hook=lambda _, value: value).decode
            return partial(_read_plain, lambda: decode)
        return partial(_read_plain, cache(partial(model.part_reader, annotation)))

    def _container(self, annotation: Any, constraints: list[Any], model: Model | None) -> Read:
        cls = class_of(annotation)
        arguments = get_args(annotation)
        if not isinstance(cls, type) or not hasattr(cls, "__iter__"):
            return self._plain(annotation, model)
        is_mapping = issubclass(cls, Mapping)
        is_fixed = cls is tuple and arguments[-1] is not ...
        outline: Any  # The type of the container without the types of its items.
        if is_mapping:
            item_types = arguments[1:]
            outline = dict[arguments[0], Any]  # type: ignore[valid-type]
        elif is_fixed:
            item_types = arguments
            outline = tuple[(Any,) * len(arguments)]  # type: ignore[misc]
        else:
            item_types = arguments[:1]
            outline = list[Any]
        readers = [self._compile(item_type, model) for item_type in item_types]
        read_outline = self._plain(Annotated[outline, *constraints] if constraints else outline, model)
        first_item_type, _ = unwrap_type(item_types[0])
        make = _maker_of(cls, class_of(first_item_type))

        def read(parsed: Any, path: str, reading: Reading) -> Any:
            found = read_outline(parsed, path, reading)
            items = []
            for position, part in enumerate(parsed.values() if is_mapping else parsed):
                read_item = readers[position if is_fixed else 0]
                items.append(read_item(part, f"{path}[{position}]", reading))
            if is_mapping:
                return make(zip(found, items, strict=True))  # The outline has decoded the keys.
            return make(items)

        return read

    def _record(self, kind: RecordKind, annotation: Any, model: Model | None) -> Read:
        if isinstance(kind, Model):
            return partial(read_model, kind, self._attributes(annotation, kind))
        readers = self._attributes(annotation, model)
        if len(readers) != len(kind.names):
            return self._plain(annotation, model)  # Only pydantic can resolve the names of local classes.
        return partial(_read_record, kind, readers)

    def _union(self, annotation: Any, model: Model | None) -> Read:
        members = members_of(annotation)
        plain = tuple(member for member in members if _is_plain(member, model))
        others = [member for member in members if member not in plain]
        readers = [(kind_in(unwrap_type(member)[0]), self._compile(member, model)) for member in others]
        records = [(kind, read) for kind, read in readers if kind]
        rest = [read for kind, read in readers if not kind]
        if plain:
            rest.insert(0, self._plain(Union[plain], model))  # noqa: UP007
        return partial(_read_union, records, rest, model is not None)


def _is_plain(annotation: Any, model: Model | None) -> bool:
    """Whether a type can be left to a library. In a model, a TypedDict or a named tuple may have validators."""
    found = annotations_in(annotation, enters_records=False)
    return not any(kind_in(part) or (model is not None and attribute_types(part)) for part in found)


def _read_plain(decoder: Callable[[], Callable[[bytes], Any]], parsed: Any, path: str, reading: Reading) -> Any:
    try:
        return decoder()(msgspec.json.encode(parsed))
    except msgspec.ValidationError as error:
        text = str(error)
        raise ValueError(text.replace("`$", f"`{path}") if "`$" in text else f"{text} - at `{path}`") from None


def _maker_of(cls: type, item: Any) -> Callable[[Any], Any]:
    if cls is defaultdict:
        return partial(defaultdict, item if item in EMPTY_FACTORIES else None)
    if cls in (tuple, frozenset, deque, OrderedDict):
        return cls
    if issubclass(cls, Mapping):
        return cls if cls.__module__ == "builtins" else dict  # The other built-in mapping is frozendict.
    return set if issubclass(cls, Set) else list


def _read_named(cls: Any, readers: dict[str, Read], parsed: Any, path: str, reading: Reading) -> Any:
    """Decode a TypedDict or a named tuple."""
    if is_typed_dict(cls):
        given = _expect(dict, parsed, path)
        if missing := cls.__required_keys__ - given.keys():
            raise _missing(min(missing), path)
    else:
        given = dict(zip(readers, _expect(list, parsed, path), strict=False))
        if len(parsed) > len(readers):
            raise ValueError(f"Expected `array` of at most length {len(readers)} - at `{path}`")
    known = [(position, name) for position, name in enumerate(given) if name in readers]
    return cls(**{name: readers[name](given[name], f"{path}[{position}]", reading) for position, name in known})


def _expect(kind: type, parsed: Any, path: str) -> Any:
    if type(parsed) is kind:
        return parsed
    return _read_plain(lambda: partial(msgspec.json.decode, type=kind), parsed, path, Reading())  # For its error.


def _missing(name: str, path: str) -> ValueError:
    return ValueError(f"Object missing required field `{name}` - at `{path}`")


# --- Unions ---


def _read_labelled(cls: type, read_record: Read, parsed: Any, path: str, reading: Reading) -> Any:
    """Decode a record, after checking its class against the form: it may have been in a union when it was stored."""
    name = reading.classes.get(path, [cls.__name__])[0]
    if not has_name(cls, name):
        raise ValueError(f"Expected `{cls.__name__}`, got `{name}` - at `{path}`")
    return read_record(parsed, path, reading)


def _read_union(
    records: list[tuple[RecordKind, Read]],
    rest: list[Read],
    is_in_model: bool,
    parsed: Any,
    path: str,
    reading: Reading,
) -> Any:
    """Decode the member of a union that fits best. `rest` are the readers of the members that are not records.

    Within a model, the first of several records that fit equally well is taken, as pydantic does."""
    label = reading.classes.get(path)
    named = [(kind, read) for kind, read in records if label and has_name(kind.cls, label[0])]
    if label and not named:
        remedy = f"keep that class in the union, or take it as `Old{label[0]}` in a migration"
        raise ValueError(f"Unexpected `{label[0]}`: {remedy} - at `{path}`")
    ranks: list[list[tuple[Any, Read]]] = [[], [], []]  # The records by their `distance`.
    for kind, read in named or records:
        ranks[_distance_of(kind, parsed)].append((kind.cls, read))
    if ranks[0] or ranks[1]:  # If these refuse the value, another record must not accept it by dropping attributes.
        ranks.pop()
    others = [[(None, read)] for read in rest if label is None]
    if isinstance(parsed, dict):
        in_order = [*ranks[:2], *others, *ranks[2:]]
    else:
        in_order = [*others, *ranks]
    errors = []
    for rank in in_order:
        found = []
        for cls, read in rank:
            try:
                found.append(read(parsed, path, reading))
            except Exception as error:
                errors.append(f"as `{cls.__name__}`: {error}" if cls else str(error))
        if len(found) > 1 and not is_in_model:
            raise ambiguity_error(list(map(type, found)), path, is_input=reading.is_input)
        if found:
            return found[0]
    raise ValueError("; ".join(errors) or f"Unexpected record - at `{path}`")


def ambiguity_error(classes: list[type], path: str, *, is_input: bool) -> ValueError:
    """The error for JSON that fits several members of a union."""
    names = " or a ".join(f"`{cls.__name__}`" for cls in classes)
    remedy = "give an attribute that tells them apart" if is_input else "convert it in a migration"
    return ValueError(f"This may be a {names}: {remedy} - at `{path}`")


def _distance_of(kind: RecordKind, parsed: Any) -> int:
    if not isinstance(parsed, dict):
        return 1
    keys = set(kind.json_names.values())
    return distance(kind, parsed.keys() - keys, is_complete=keys.issubset(parsed))


def distance(kind: RecordKind | None, other_keys: set[str], *, is_complete: bool) -> int:
    """How badly a JSON object fits a class: 0 if it has exactly its attributes, 1 if only some, 2 if it has unknown
    ones."""
    if kind and kind.is_root:
        return 1
    tag_field = kind.tag_field if kind else None
    if other_keys - {tag_field}:
        return 1 if kind and kind.takes_others else 2
    return 0 if is_complete else 1


# --- Dataclasses, attrs classes and structs ---


def _read_record(kind: RecordKind, readers: dict[str, Read], parsed: Any, path: str, reading: Reading) -> Any:
    given = _by_key(kind, parsed, path, reading)
    fields = {}
    stored = {}
    for name, key in kind.json_names.items():
        if key in given:
            stored[name] = readers[name](given[key], f"{path}.{kind.label(name)}", reading)
            fields[name] = stored[name]
        elif name in kind.factories:
            fields[name] = kind.factories[name]()
        elif name in kind.defaults:
            fields[name] = kind.defaults[name]
        else:
            raise _missing(kind.stored_key(name), path)
    if reading.is_input:
        record, _ = kind.build(fields, is_input=True)
        return record
    with kept_as_it_is(stored) as changed:
        record, have_passed = kind.build(fields, is_input=False)
    for name, value in stored.items():
        if getattr(record, name, MISSING) is not value:
            changed.append(record)
            kind.set_attribute(record, name, value)
    if changed or not have_passed:
        reading.set_derived(kind, record, path)
    return record


def _by_key(kind: RecordKind, parsed: Any, path: str, reading: Reading) -> dict[str, Any]:
    keys = list(kind.json_names.values())
    if kind.tag_field:
        keys.insert(0, kind.tag_field)
    if kind.is_array:
        # If the array is too long, its first extra item gets the key "…", which counts as an unknown field.
        parsed = dict(zip([*keys, "…"], _expect(list, parsed, path), strict=False))
    given: dict[str, Any] = _expect(dict, parsed, path)
    if kind.tag_field and given.get(kind.tag_field, kind.tag) != kind.tag:
        raise ValueError(f"Invalid value {given[kind.tag_field]!r:.100} - at `{path}.{kind.tag_field}`")
    if kind.refuses_others and reading.is_input:
        unknown = given.keys() - keys
        if unknown:
            raise ValueError(f"Object contains unknown field `{min(unknown):.100}` - at `{path}`")
    return given
