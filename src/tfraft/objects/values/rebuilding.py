"""Decodes JSON part by part, where msgspec and pydantic would not return what was stored.

That is so if a hook refuses or changes a record (see `hooks`), or if a union has several records. A type is compiled
into a function for each of its parts, and those without records are left to the two libraries. This is several times
slower, so `values` tries them first.

The form of a value has the class of each record in a union. JSON without one, as from a Redis client, gets the member
that fits it best, and is refused if there are several.
"""

import dataclasses
from collections import OrderedDict, defaultdict, deque
from collections.abc import Callable, Iterator, Mapping, Set
from functools import cache, partial
from traceback import walk_tb
from typing import Annotated, Any, Final, Union, get_args

import msgspec

from tfraft.objects.values.hooks import kept_as_it_is, run_hooks
from tfraft.objects.values.models import Read, Reading, model_reader, part_reader
from tfraft.objects.values.records import declared_names, is_model, json_names, set_attribute
from tfraft.objects.values.type_parts import (
    annotations_in,
    attribute_types,
    class_of,
    is_named_tuple,
    is_record,
    is_typed_dict,
    is_union,
    members_of,
    unwrapped,
)

_MISSING: Final = object()
_NO_DEFAULTS: Final = (dataclasses.MISSING, msgspec.NODEFAULT)
_FACTORIES: Final = (list, dict, set, tuple, frozenset)


class Rebuilder:
    """`read` decodes parsed JSON as the type `annotation`. Raises TypeError if msgspec does not support a part."""

    def __init__(self, annotation: Any) -> None:
        self.plain_types: list[Any] = []
        """The types of the parts that msgspec decodes."""
        self._compiled: list[tuple[Any, Any, list[Read]]] = []
        self.read = self._compile(annotation, None)

    def _compile(self, annotation: Any, model: Any) -> Read:
        """`model` is the class of the nearest model around this part, if there is one."""
        inner, metadata = unwrapped(annotation)
        if _is_plain(inner, model):
            return self._plain(annotation, model)
        for other, other_model, found in self._compiled:
            if other is annotation and other_model is model:
                return lambda *arguments: found[0](*arguments)
        self._compiled.append((annotation, model, compiled := []))
        cls = class_of(inner)
        if is_union(inner):
            compiled.append(self._union(inner, model))
        elif is_record(inner):
            compiled.append(self._labelled(inner, model))
        elif is_typed_dict(cls) or is_named_tuple(cls):
            compiled.append(partial(_read_named, cls, self._attributes(inner, model)))
        else:
            compiled.append(self._container(inner, [one for one in metadata if isinstance(one, msgspec.Meta)], model))
        return compiled[0]

    def _attributes(self, annotation: Any, model: Any) -> dict[str, Read]:
        return {name: self._compile(one, model) for name, one in attribute_types(annotation).items()}

    def _plain(self, annotation: Any, model: Any) -> Read:
        if model is None:
            self.plain_types.append(annotation)
            decode = msgspec.json.Decoder(annotation, dec_hook=lambda _, value: value).decode
            return partial(_read_plain, lambda: decode)
        return partial(_read_plain, cache(partial(part_reader, annotation, model)))

    def _container(self, annotation: Any, constraints: list[Any], model: Any) -> Read:
        cls, arguments = class_of(annotation), get_args(annotation)
        if not isinstance(cls, type) or not hasattr(cls, "__iter__"):
            return self._plain(annotation, model)
        is_mapping, is_fixed = issubclass(cls, Mapping), cls is tuple and arguments[-1] is not ...
        each = arguments[1:] if is_mapping else arguments if is_fixed else arguments[:1]
        readers = [self._compile(one, model) for one in each]
        outline: Any = list[Any]
        if is_mapping or is_fixed:
            outline = dict[arguments[0], Any] if is_mapping else tuple[(Any,) * len(each)]  # type: ignore[misc, valid-type]
        read_outline = self._plain(Annotated[outline, *constraints] if constraints else outline, model)
        make = _maker_of(cls, class_of(unwrapped(each[0])[0]))

        def read(parsed: Any, path: str, reading: Reading) -> Any:
            found = read_outline(parsed, path, reading)
            parts = enumerate(parsed.values() if is_mapping else parsed)
            items = [readers[place if is_fixed else 0](part, f"{path}[{place}]", reading) for place, part in parts]
            return make(zip(found, items, strict=True) if is_mapping else items)

        return read

    def _record(self, annotation: Any, model: Any) -> Read:
        cls = class_of(annotation)
        if is_model(cls):
            return model_reader(cls, self._attributes(annotation, cls))
        readers = self._attributes(annotation, model)
        if len(readers) != len(declared_names(cls) or ()):
            return self._plain(annotation, model)  # Only pydantic can resolve the names of local classes.
        return partial(_read_record, cls, readers, _defaults_of(cls))

    def _labelled(self, annotation: Any, model: Any) -> Read:
        """A record may have been in a union when it was stored."""
        cls, read_record = class_of(annotation), self._record(annotation, model)

        def read(parsed: Any, path: str, reading: Reading) -> Any:
            name = reading.classes.get(path, [cls.__name__])[0]
            if not _has_name(cls, name):
                raise ValueError(f"Expected `{cls.__name__}`, got `{name}` - at `{path}`")
            return read_record(parsed, path, reading)

        return read

    def _union(self, annotation: Any, model: Any) -> Read:
        members = members_of(annotation)
        plain = tuple(one for one in members if _is_plain(one, model))
        others = [one for one in members if one not in plain]
        readers = [(class_of(unwrapped(one)[0]), self._compile(one, model)) for one in others]
        records = [(cls, read) for cls, read in readers if is_record(cls)]
        rest = [read for cls, read in readers if not is_record(cls)]
        if plain:
            rest.insert(0, self._plain(Union[plain], model))  # noqa: UP007
        return partial(_read_union, records, rest, model is not None)


def _is_plain(annotation: Any, model: Any) -> bool:
    """Whether a type can be left to a library. In a model, a TypedDict or a named tuple may have validators."""
    found = annotations_in(annotation, enters_records=False)
    return not any(is_record(one) or (model is not None and attribute_types(one)) for one in found)


def _read_plain(decoder: Callable[[], Callable[[bytes], Any]], parsed: Any, path: str, reading: Reading) -> Any:
    try:
        return decoder()(msgspec.json.encode(parsed))
    except msgspec.ValidationError as error:
        text = str(error)
        raise ValueError(text.replace("`$", f"`{path}") if "`$" in text else f"{text} - at `{path}`") from None


def _maker_of(cls: type, item: Any) -> Callable[[Any], Any]:
    if cls is defaultdict:
        return partial(defaultdict, item if item in _FACTORIES else None)
    if cls in (tuple, frozenset, deque, OrderedDict):
        return cls
    return dict if issubclass(cls, Mapping) else set if issubclass(cls, Set) else list


def _read_named(cls: Any, readers: dict[str, Read], parsed: Any, path: str, reading: Reading) -> Any:
    """A TypedDict or a named tuple."""
    is_dict = is_typed_dict(cls)
    given = _expect(dict, parsed, path) if is_dict else dict(zip(readers, _expect(list, parsed, path), strict=False))
    if not is_dict and len(parsed) > len(readers):
        raise ValueError(f"Expected `array` of at most length {len(readers)} - at `{path}`")
    if is_dict and (missing := cls.__required_keys__ - given.keys()):
        raise _missing(min(missing), path)
    known = [(place, name) for place, name in enumerate(given) if name in readers]
    return cls(**{name: readers[name](given[name], f"{path}[{place}]", reading) for place, name in known})


def _expect(kind: type, parsed: Any, path: str) -> Any:
    if type(parsed) is kind:
        return parsed
    return _read_plain(lambda: partial(msgspec.json.decode, type=kind), parsed, path, Reading())  # For its error.


def _missing(name: str, path: str) -> ValueError:
    return ValueError(f"Object missing required field `{name}` - at `{path}`")


# --- Unions ---


def _read_union(
    records: list[tuple[Any, Read]], rest: list[Read], is_in_model: bool, parsed: Any, path: str, reading: Reading
) -> Any:
    """Within a model, the first of several records that fit equally well is taken, as pydantic does."""
    label, errors = reading.classes.get(path), []
    named = [(cls, read) for cls, read in records if label and _has_name(cls, label[0])]
    if label and not named:
        remedy = f"keep that class in the union, or take it as `Old{label[0]}` in migrate()"
        raise ValueError(f"Unexpected `{label[0]}`: {remedy} - at `{path}`")
    ranks: list[list[tuple[Any, Read]]] = [[], [], []]
    for cls, read in named or records:
        ranks[_distance(cls, parsed)].append((cls, read))
    if ranks[0] or ranks[1]:  # If these refuse the value, another record must not accept it by dropping attributes.
        ranks.pop()
    others = [[(None, read)] for read in rest if label is None]
    for rank in [*ranks[:2], *others, *ranks[2:]] if isinstance(parsed, dict) else [*others, *ranks]:
        found = []
        for cls, read in rank:
            try:
                found.append(read(parsed, path, reading))
            except Exception as error:
                errors.append(f"as `{cls.__name__}`: {error}" if cls else str(error))
        if len(found) > 1 and not is_in_model:
            names = " or a ".join(f"`{type(one).__name__}`" for one in found)
            remedy = "give an attribute that tells them apart" if reading.is_input else "convert it in migrate()"
            raise ValueError(f"This may be a {names}: {remedy} - at `{path}`")
        if found:
            return found[0]
    raise ValueError("; ".join(errors) or f"Unexpected record - at `{path}`")


def _has_name(cls: Any, name: str) -> bool:
    """A migration may need the old class beside the new one."""
    return cls.__name__ in (name, f"Old{name}")


def _distance(cls: Any, parsed: Any) -> int:
    """0 if JSON has exactly the attributes of a class, 1 if it has some of them, and 2 if it has others."""
    if not isinstance(parsed, dict) or getattr(cls, "__pydantic_root_model__", False):
        return 1
    names = {*json_names(cls).values()}
    given = parsed.keys() - {getattr(getattr(cls, "__struct_config__", None), "tag_field", None)}
    takes_others = is_model(cls) and cls.model_config.get("extra") == "allow"
    return 0 if given == names else 1 if given < names or takes_others else 2


# --- Dataclasses, attrs classes and structs ---


def _defaults_of(cls: Any) -> dict[str, Callable[[], Any]]:
    """A function for each attribute that has a default."""
    declared: Iterator[tuple[str, Any, Any]]
    if hasattr(cls, "__attrs_attrs__") and not dataclasses.is_dataclass(cls):
        optional = (one for one in cls.__attrs_attrs__ if repr(one.default) != "NOTHING")
        declared = ((one.name, one.default, getattr(one.default, "factory", msgspec.NODEFAULT)) for one in optional)
    else:
        fields = dataclasses.fields(cls) if dataclasses.is_dataclass(cls) else msgspec.structs.fields(cls)
        declared = ((one.name, one.default, one.default_factory) for one in fields)
    return {
        name: factory if _is_given(factory) else partial(lambda value: value, default)
        for name, default, factory in declared
        if _is_given(default) or _is_given(factory)
    }


def _is_given(default: Any) -> bool:
    return all(default is not one for one in _NO_DEFAULTS)


def _read_record(
    cls: Any, readers: dict[str, Read], defaults: dict[str, Callable[[], Any]], parsed: Any, path: str, reading: Reading
) -> Any:
    given = _of_struct(cls, parsed, path, reading) if issubclass(cls, msgspec.Struct) else _expect(dict, parsed, path)
    stored, others = {}, {}
    for name, key in json_names(cls).items():
        if key in given:
            stored[name] = readers[name](given[key], f"{path}.{name}", reading)
        elif name in defaults:
            others[name] = defaults[name]()
        else:
            raise _missing(key, path)
    fields = {name: stored[name] if name in stored else others[name] for name in readers}
    if reading.is_input:
        return _built(cls, fields, is_input=True)[0]
    with kept_as_it_is(stored) as changed:
        record, have_passed = _built(cls, fields, is_input=False)
    for name, value in stored.items():
        if getattr(record, name, _MISSING) is not value:
            changed.append(record)
            set_attribute(record, name, value)
    if changed or not have_passed:
        reading.set_derived(record, path)
    return record


def _of_struct(cls: Any, parsed: Any, path: str, reading: Reading) -> dict[str, Any]:
    options, keys = cls.__struct_config__, [*json_names(cls).values()]
    keys = keys if options.tag is None else [options.tag_field, *keys]
    if options.array_like:
        parsed = dict(zip([*keys, "…"], _expect(list, parsed, path), strict=False))
    given: dict[str, Any] = _expect(dict, parsed, path)
    if given.get(options.tag_field, options.tag) != options.tag:
        raise ValueError(f"Invalid value {given[options.tag_field]!r:.100} - at `{path}.{options.tag_field}`")
    if options.forbid_unknown_fields and reading.is_input and (unknown := given.keys() - {*keys}):
        raise ValueError(f"Object contains unknown field `{min(unknown):.100}` - at `{path}`")
    return given


def _built(cls: Any, fields: dict[str, Any], *, is_input: bool) -> tuple[Any, bool]:
    """A record, and whether its hooks have passed. They can refuse only input."""
    if not issubclass(cls, msgspec.Struct):
        record = object.__new__(cls)
        getattr(record, "__attrs_pre_init__", tuple)()
        for name, value in fields.items():
            object.__setattr__(record, name, value)
        return record, run_hooks(record, may_raise=is_input)
    try:
        return cls(**fields), True
    except Exception as error:
        # msgspec cannot create a struct without running its `__post_init__`, whose frame still has it.
        frames = [frame for frame, _ in walk_tb(error.__traceback__)][1:]
        found = [one for frame in frames for one in frame.f_locals.values() if type(one) is cls]
        if is_input or not found:
            raise
        return found[0], False
