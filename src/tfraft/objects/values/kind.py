"""RecordKind: one interface to dataclasses, attrs classes, msgspec structs and pydantic models (all called records).

`plain_classes.py`, `structs.py` and `models.py` implement it. For hooks, see `hooks.py`.

Attributes go by their names in Python. The `label` of an attribute is its name in whatever is stored or sent.
"""

import inspect
from collections.abc import Callable, Collection, Iterator, Mapping
from functools import cached_property
from typing import Any, Final, NamedTuple

from tfraft.objects.values.markers import renamed_among
from tfraft.objects.values.type_parts import declared_types

MISSING: Final = object()
EMPTY_FACTORIES: Final = (list, dict, set, tuple, frozenset)


class Refusal(NamedTuple):
    """An `error` of a hook. `name` is the rule or attribute, `value` the refused value, and `cause` the original
    exception."""

    error: Exception
    name: str
    cause: object
    value: object


class RecordKind:
    """Describes the record class `cls`, whose fields have these `names`."""

    is_frozen = False
    has_hooks = False
    """Whether code of the user, or a rule of the class, may refuse a record when it is decoded."""
    has_own_json = False
    """Whether the class's own library encodes and decodes its records with all their contents, instead of msgspec."""
    is_root = False
    """Whether the JSON of a record is just the JSON of its only field, as for pydantic's `RootModel`."""
    is_array = False
    """Whether the JSON of a record is an array instead of an object."""
    takes_others = False
    """Whether a record keeps attributes that its class does not declare."""
    refuses_others = False
    """Whether input with undeclared attributes is refused."""
    reads_input = False
    """Whether a hook gets the whole JSON, and so may use keys that are no attributes."""
    needs_defaults = False
    """Whether `set_defaults` must follow each decoding, because msgspec does not understand the class's defaults."""
    tag_field: str | None = None
    tag: object = None
    """For a tagged struct: the value under the key `tag_field` that identifies the class in a union."""
    unstored_names: Collection[str] = ()
    """The fields that JSON does not have."""
    assigned_names: Callable[[Any], set[str]] | None = None
    """Returns the set in which a record notes which fields were given explicitly; None if records have no such set."""

    def __init__(self, cls: Any, names: tuple[str, ...]) -> None:
        self.cls = cls
        self.names = names
        self.origin = cls
        """The class without its type arguments."""
        self.json_names = {name: name for name in names}
        """The key of each field in the JSON of its library."""
        self.defaults: dict[str, Any] = {}
        self.factories: dict[str, Callable[[], Any]] = {}
        self.compared_names: tuple[str, ...] | None = None
        """The fields that decide whether two records are equal; None if the class has an `__eq__` of its own."""
        self._has_dict = bool(cls.__dictoffset__)

    def types(self, annotation: Any) -> dict[str, Any]:
        """The types of the fields, with the arguments of `annotation` filled in; none if they cannot be resolved."""
        return declared_types(annotation, self.names)

    @cached_property
    def renamed(self) -> dict[str, str]:
        """The labels of the fields that are `StoredAs` another name."""
        return renamed_among(self.types(self.cls))

    def label(self, name: str) -> str:
        return self.renamed.get(name, name)

    def name_for(self, label: str) -> str | None:
        """The reverse of `label`. None for a former attribute whose name a renamed field has taken."""
        for name, other in self.renamed.items():
            if other == label:
                return name
        return None if label in self.renamed else label

    def labelled(self, attributes: Mapping[str, Any]) -> Mapping[str, Any]:
        """The same attributes by their labels."""
        return {self.label(name): value for name, value in attributes.items()} if self.renamed else attributes

    def stored_key(self, name: str) -> str:
        """The key of a field in the JSON that is stored."""
        return self.label(name) if self.json_names[name] == name else self.json_names[name]

    def meanings_of(self, name: str) -> list[str]:
        """How JSON refers to a field, unless that is by its label. See `shapes.py`."""
        return []

    @property
    def may_derive(self) -> bool:
        """Whether hooks may give a record attributes that its JSON does not have."""
        return self.has_hooks

    @property
    def may_compute(self) -> bool:
        """Whether code of the user may supply an attribute that the JSON of a record lacks."""
        has_hook = hasattr(self.cls, "__post_init__")
        return has_hook or any(factory not in EMPTY_FACTORIES for factory in self.factories.values())

    def values_of(self, record: Any) -> Collection[Any] | None:
        """The values of the fields, by a fast path. None if the record has other attributes; use `fields_of` then."""
        if self._has_dict:
            own = record.__dict__
            return own.values() if tuple(own) == self.names else None
        return [getattr(record, name, MISSING) for name in self.names]

    def fields_of(self, record: Any) -> dict[str, Any]:
        """The attributes of a record that are in its JSON, by name. Do not change the result."""
        own = getattr(record, "__dict__", {})
        return own if tuple(own) == self.names else {name: getattr(record, name, MISSING) for name in self.names}

    def other_attributes_of(self, record: Any) -> dict[str, Any]:
        """Whatever else was assigned to a record, as by its `__post_init__`, without cached properties."""
        own = getattr(record, "__dict__", {})
        others = [name for name in own if name not in self.names and not name.endswith("__")]
        return {name: own[name] for name in others if not is_cached(self.cls, name)}

    def other_keys_of(self, record: Any) -> list[str]:
        """The keys that the JSON of a record may have besides those of its declared fields."""
        return [self.tag_field] if self.tag_field else []

    def derived_of(self, record: Any) -> Mapping[str, Any]:
        """The attributes of a record that its JSON does not have, by their labels."""
        if not self.unstored_names and self.values_of(record) is not None:
            return {}
        unstored = {name: getattr(record, name, None) for name in self.unstored_names}
        return self.labelled(self.other_attributes_of(record) | unstored)

    def set_derived(self, record: Any, label: str, value: Any) -> None:
        """Assign an attribute from a result of `derived_of`, unless the class can no longer have it."""
        name = self.name_for(label)
        if name and name in self.unstored_names:
            self.set_attribute(record, name, value)
        elif name and name not in self.names and hasattr(record, "__dict__"):
            vars(record)[name] = value

    def set_attribute(self, record: Any, name: str, value: Any) -> None:
        """Set the value of a field, also in a frozen record, and without validation."""
        object.__setattr__(record, name, value)

    def set_defaults(self, record: Any) -> None:
        """Make sure that the JSON of a decoded record has the fields that were missing."""

    def build(self, fields: dict[str, Any], *, is_input: bool) -> tuple[Any, bool]:
        """Create a record, and return it and whether its hooks have passed. Their exceptions propagate only for
        input."""
        record = self._new()
        for name, value in fields.items():
            self.set_attribute(record, name, value)
        return record, self.run_hooks(record, may_raise=is_input)

    def _new(self) -> Any:
        return object.__new__(self.cls)

    def hooks_of(self, record: Any) -> Iterator[tuple[Callable[[], object], str]]:
        """The hooks to run after a record has got its fields, each with the name of the field that it checks, if
        any."""
        if hasattr(record, "__post_init__"):
            yield record.__post_init__, ""

    def run_hooks(self, record: Any, *, may_raise: bool = False) -> bool:
        """Run all hooks of a record, and return whether none has raised."""
        have_passed = True
        for hook, _ in self.hooks_of(record):
            try:
                hook()
            except Exception:
                if may_raise:
                    raise
                have_passed = False
        return have_passed

    def prepare_validation(self, record: Any) -> None:
        """Call this for all records in a value before `refusals_of` any of them."""

    def refusals_of(self, record: Any, *, is_input: bool) -> Iterator[Refusal]:
        """The exceptions that the hooks raise for a record. The hooks may change the record."""
        for hook, name in self.hooks_of(record):
            try:
                hook()
            except Exception as error:
                yield Refusal(error, name, error, getattr(record, name, None))


def is_cached(cls: type, name: str) -> bool:
    """Whether an entry with this name in the `__dict__` of an instance is the result of a cached property."""
    member = inspect.getattr_static(cls, name, None)
    return hasattr(member, "__get__") and not hasattr(member, "__set__") and not inspect.isfunction(member)
