"""Versions of one class, and the changes that lead from one to the next: correct ones, and slips."""

import dataclasses
from dataclasses import dataclass, make_dataclass, replace
from enum import Enum
from functools import cached_property
from itertools import count
from typing import Annotated, Any

import msgspec
import pydantic
from pydantic.alias_generators import to_camel

from tfraft import NotRenamedFrom, Replicated, StoredAs, command, query

SHELVES = "items", "archive"
KINDS = "dataclass", "struct", "model", "model with aliases"
SLIPS = "says nothing", "keeps the schema", "forgets a field", "takes the new type", "has an alias"
SOURCE = """
class Shop(Replicated, schema={schema}):
    items: dict[int, Item]
    archive: dict[int, Item]
    paid: str = ""

    @command
    def put(self, shelf: str, key: int, item: Item, {parameters}) -> int:
        getattr(self, shelf)[key] = item
        return sum([{passed}])

    @command
    def pay(self, key: int, {parameters}) -> Item:
        self.paid += "x"
        return self.items[key]

    @command
    def touch(self, shelf: str, key: int) -> None:
        getattr(self, shelf)[key].touched += "x"

    @query
    def get(self, shelf: str, key: int) -> Item:
        return getattr(self, shelf)[key]

    @query
    def payments(self) -> int:
        return len(self.paid)
"""
FIELD = """
    {name}: types[{identity}] = 0

    @command
    def add_{identity}(self, amount: int) -> int:
        self.{name} += amount
        return self.{name}
"""
_numbers = count(1000)


@dataclass(frozen=True)
class Slot:
    """An attribute of the record, or a field of the class. It keeps its `identity` when it is renamed."""

    identity: int
    name: str
    marker: object = None
    has_factory: bool = False
    alias: str = ""
    default: int = 0

    @property
    def stored_name(self):
        return self.marker.name if isinstance(self.marker, StoredAs) else self.name

    @property
    def annotation(self):
        return int if self.marker is None else Annotated[int, self.marker]


def new_slot(**options):
    number = next(_numbers)
    return Slot(number, f"slot_n{number}", **options)


@dataclass(frozen=True)
class Version:
    """A class. A `slip` must be refused, and one that `is_seamless` must serve each call during its deploy."""

    kind: str
    has_numbers: bool
    attributes: tuple
    fields: tuple
    members: tuple = ("NEW", "PAID")
    parameters: tuple = ()
    schema: int = 1
    migrate: object = None
    slip: str = ""
    is_seamless: bool = False

    @cached_property
    def status(self):
        return Enum("Status", self.members if self.has_numbers else {name: name.lower() for name in self.members})

    @cached_property
    def item(self):
        fields = [("status", self.status, self.status.NEW), ("touched", str, "")]
        fields += [(slot.name, slot.annotation, self._default_of(slot)) for slot in self.attributes]
        if self.kind == "dataclass":
            return make_dataclass("Item", fields)
        if self.kind == "struct":
            return msgspec.defstruct("Item", fields)
        config = {"populate_by_name": True, "alias_generator": to_camel if "aliases" in self.kind else None}
        return pydantic.create_model("Item", __config__=config, **{name: (cls, one) for name, cls, one in fields})

    def _default_of(self, slot):
        if slot.has_factory:
            field = {"dataclass": dataclasses.field, "struct": msgspec.field}.get(self.kind, pydantic.Field)
            return field(default_factory=lambda: next(_numbers))
        if slot.alias and "model" in self.kind:
            return pydantic.Field(slot.default, validation_alias=pydantic.AliasChoices(slot.name, slot.alias))
        return slot.default

    @cached_property
    def cls(self):
        parameters = ", ".join(f"{name}: int = 0" for name in self.parameters)
        source = SOURCE.format(schema=self.schema, parameters=parameters, passed=", ".join(self.parameters))
        source += "".join(FIELD.format(name=slot.name, identity=slot.identity) for slot in self.fields)
        names = {"Replicated": Replicated, "command": command, "query": query, "__name__": __name__}
        names |= {"Item": self.item, "types": {slot.identity: slot.annotation for slot in self.fields}}
        exec(source, names)  # noqa: S102
        if self.migrate:
            for schema in range(2, self.schema):  # The data have one of these schemas, so its step must exist.
                setattr(names["Shop"], f"migrate_to_{schema}", lambda shop, old: None)
            setattr(names["Shop"], f"migrate_to_{self.schema}", lambda shop, old: self.migrate(shop, old, self))
        return names["Shop"]

    @property
    def identities(self):
        return {slot.identity for slot in self.attributes + self.fields}


def first_version(random):
    attributes = new_slot(), new_slot()
    return Version(random.choice(KINDS), random.random() < 0.5, attributes, (new_slot(), new_slot()))


def next_version(random, old):
    new = replace(old, migrate=None, slip="", is_seamless=True)
    new = _with_other_calls(random, new) if random.random() < 0.5 else new
    level = random.choice(["attributes", "attributes", "fields"])
    slots = getattr(old, level)
    change = random.choice(["add", "remove", "replace", "rename", "migrate", "slip"] if slots else ["add"])
    if change == "add":
        added = new_slot(has_factory=level == "attributes" and random.random() < 0.6)
        return replace(new, **{level: (*slots, added)})
    chosen = random.choice(slots)
    others = tuple(slot for slot in slots if slot is not chosen)
    renamed = replace(chosen, name=new_slot().name, marker=None, alias="")
    if change == "rename":
        return replace(new, **{level: (*others, replace(renamed, marker=StoredAs(chosen.stored_name)))})
    new = replace(new, is_seamless=False)
    if change == "remove":
        return replace(new, **{level: others})
    if change == "replace":
        return replace(new, **{level: (*others, new_slot(marker=NotRenamedFrom(chosen.stored_name)))})
    slip = random.choice(SLIPS) if change == "slip" else ""
    if slip == "keeps the schema" and old.schema == 1:  # Such a class cannot even be imported.
        slip = "says nothing"
    if slip == "has an alias":
        renamed = replace(renamed, alias=chosen.stored_name)
    new = replace(new, slip=slip, **{level: (*others, renamed)})
    if slip in ("says nothing", "has an alias"):
        return new
    migrate = _migration_of_records(old) if level == "attributes" else _migration_of_field(chosen, renamed)
    return replace(new, migrate=migrate, schema=old.schema + (slip != "keeps the schema"))


def _with_other_calls(random, version):
    name = random.choice(["rush", "gift", "SENT", "CANCELLED"])
    part = "parameters" if name.islower() else "members"
    names = getattr(version, part)
    if name in names:
        return replace(version, is_seamless=False, **{part: tuple(one for one in names if one != name)})
    if part == "members" and random.random() < 0.2:
        return replace(version, is_seamless=False, members=(names[0], name, *names[1:]))
    return replace(version, **{part: (*names, name)})


def _migration_of_records(old):
    def migrate(shop, data, new):
        if new.slip == "takes the new type":
            shop.items = data.take("items", dict[int, new.item])
            shop.archive = data.take("archive", dict[int, new.item])
            return
        old_names = {slot.identity: slot.name for slot in old.attributes}
        for shelf in SHELVES[:1] if new.slip == "forgets a field" else SHELVES:
            for key, item in data.take(shelf, dict[int, old.item]).items():
                values = {slot.name: getattr(item, old_names[slot.identity]) for slot in new.attributes}
                status = new.status[item.status.name]
                getattr(shop, shelf)[key] = new.item(status=status, touched=item.touched, **values)

    return migrate


def _migration_of_field(old_slot, new_slot):
    def migrate(shop, data, new):
        if new.slip == "takes the new type":
            setattr(shop, new_slot.name, data.take(new_slot.name, int, 0))
        elif new.slip != "forgets a field":
            setattr(shop, new_slot.name, data.take(old_slot.stored_name, int, 0))

    return migrate


FAULTS = "another default", "drops a record", "forgets an attribute", "multiplies", "swaps", "renames", "none"


def faulty_version(random, old):
    """A version that servers accept, although it may change values."""
    fault = random.choice(FAULTS)
    chosen, other = random.choices(old.attributes, k=2)
    new = replace(old, migrate=None)
    others = tuple(slot for slot in old.attributes if slot is not chosen)
    if fault == "another default":
        return replace(new, attributes=(*others, replace(chosen, default=random.randint(1, 9))))
    if fault == "renames":
        new = replace(new, attributes=(*others, new_slot()))

    def migrate(shop, data, new):
        for shelf in SHELVES:
            for key, stored in data.take(shelf, dict[int, dict[str, Any]]).items():
                values = {slot.name: stored[slot.stored_name] for slot in new.attributes if slot.stored_name in stored}
                if fault == "forgets an attribute":
                    values.pop(chosen.name, None)
                elif fault == "multiplies":
                    values[chosen.name] = 100 * values.get(chosen.name, 0)
                elif fault == "swaps":
                    values |= {chosen.name: values.get(other.name, 0), other.name: values.get(chosen.name, 0)}
                if fault != "drops a record" or key != 1:
                    item = new.item(status=new.status(stored["status"]), touched=stored["touched"], **values)
                    getattr(shop, shelf)[key] = item

    return replace(new, migrate=migrate, schema=old.schema + 1)
