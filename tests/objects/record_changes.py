"""An oracle for changes of a replicated class: each change is refused, or reads back what was stored.

    kinds     all pairs of kinds of records, with each content, in a field and inside a pydantic model
    edits     for each kind: attributes are added, removed, reordered and added again, also with a rollback
    unions    members are added, removed, renamed and given other tags
    moves     an attribute moves between records and fields, with or without a new name
    steps     steps are deleted or renumbered, from each stored schema
    takes     a step takes the old records as plain JSON, or with a copy of their class, and converts them
    calls     the caller and the leader have different records, for an argument and for a result

Each of these `PARTS` lists its cases without running them, so a sample is quick. A case is a `partial`, which returns
`SAME`, `REFUSED`, `UNSUPPORTED`, or a description of the mistake. A refusal is a mistake only for an innocent change,
such as none at all.
"""

import dataclasses
import operator
from collections import Counter
from contextlib import suppress
from functools import cache, partial, reduce
from itertools import permutations, product
from typing import Any, NamedTuple

import msgspec
import pydantic

from tests.objects.hosts import Hosts
from tests.objects.record_kinds import (
    CONTENTS,
    KINDS,
    MEMBERS,
    NAMES,
    WITH_NAMES,
    A,
    B,
    C,
    Cancelled,
    Confirmed,
    Waiting,
    attributes_of,
    dataclass_of,
    facts,
    member,
)
from tfraft import Replicated, SettingError, TfRaftError, command, query

SAME = "same"
REFUSED = "refused"
UNSUPPORTED = "unsupported"
"""tf-raft or the library of the record cannot have one of the two types, or cannot store the value."""
_UNSUPPORTED_ERRORS = (SettingError, TypeError, pydantic.PydanticUserError)
_HANDED_OVER = []
"""Values get into and out of an object through this list, so that no argument or result converts them."""


def rooms(annotation, schema=1, **members):
    """A class whose field `bookings` has values of this type."""

    def put(self, key: str) -> None:
        self.bookings[key] = _HANDED_OVER.pop()

    def show(self, key: str) -> None:
        _HANDED_OVER.append(self.bookings[key])

    body = {"__annotations__": {"bookings": dict[str, annotation]}, "put": command(put), "show": query(show)}
    return type("Rooms", (Replicated,), body | members, schema=schema)


class Version(NamedTuple):
    """A class from `rooms`. `make` builds a value from attributes, and `unwrap` finds the record in such a value."""

    cls: type
    annotation: Any
    make: Any
    unwrap: Any = lambda value: value


def _if_supported(version):
    version.cls.in_memory()
    return version


@cache
def version_of(kind, contents, names=NAMES, in_model=False):
    """The version with a record of this kind; None if it is not supported. `contents` has one name per attribute."""
    fields = {
        name: (CONTENTS[own].annotation, CONTENTS[own].default) for name, own in zip(names, contents, strict=True)
    }
    with suppress(*_UNSUPPORTED_ERRORS):
        annotation, make = KINDS[kind](fields)
        if not in_model:
            return _if_supported(Version(rooms(annotation), annotation, make))
        outer = pydantic.create_model("Outer", inner=(annotation, ...))
        unwrap = operator.attrgetter("inner")
        return _if_supported(Version(rooms(outer), outer, lambda **values: outer(inner=make(**values)), unwrap))
    return None


def uniform(kind, content, names=NAMES, in_model=False):
    """A version whose attributes all have the same type."""
    return version_of(kind, (content,) * len(names), names, in_model)


def values_for(content, names=NAMES):
    return {name: CONTENTS[content].second if name == B else CONTENTS[content].first for name in names}


def put(instance, key, value):
    """Store a value, and return whether that was accepted."""
    _HANDED_OVER[:] = [value]
    try:
        instance.put.blocking(key)
    except TfRaftError:
        return False
    return True


def read(instance, key, unwrap=lambda value: value):
    """The `facts` of the attributes of a stored value, or `REFUSED`."""
    try:
        instance.show.blocking(key)
    except TfRaftError:
        return REFUSED
    return facts(attributes_of(unwrap(_HANDED_OVER.pop())))


def filled(version, values):
    """An object with one value, under the key "a"; None if the version or the value is not supported."""
    instance = version and version.cls.in_memory()
    return instance if version and put(instance, "a", version.make(**values)) else None


def judge(got, values, names=None, *, is_innocent=False):
    """The verdict on reading `got` for these `values`. With `names`, only those attributes count."""
    if got == REFUSED:
        return "an innocent case is refused" if is_innocent else REFUSED
    wanted = {name: fact for name, fact in facts(values).items() if names is None or name in names}
    own = got if names is None else {name: got.get(name) for name in wanted}
    return SAME if own == wanted else f"{wanted} is read as {own}"


def _deploy(old, new, values, *, is_innocent):
    instance = filled(old, values)
    if not instance or not new:
        return UNSUPPORTED
    return judge(read(new.cls.in_memory(upgrade_from=instance), "a", new.unwrap), values, is_innocent=is_innocent)


# --- Kinds ---


def change_kind(before, after, content, in_model):
    old, new = (uniform(kind, content, in_model=in_model) for kind in (before, after))
    return _deploy(old, new, values_for(content), is_innocent=before == after)


def kinds():
    return [partial(change_kind, *case) for case in product(KINDS, KINDS, CONTENTS, (False, True))]


# --- Edits ---

EDITS = {
    "add at the end": [(A, B), (A, B, C)],
    "add in front": [(A, B), (C, A, B)],
    "remove the first": [(A, B), (B,)],
    "remove the last": [(A, B), (A,)],
    "reorder": [(A, B), (B, A)],
    "remove the first, and add it again": [(A, B), (B,), (A, B)],
    "remove the first, and add another": [(A, B), (B,), (C, B)],
    "remove the last, and add another": [(A, B), (A,), (A, C)],
    "add, and roll back": [(A, B), (A, B, C), (A, B)],
    "add in front, and roll back": [(A, B), (C, A, B), (A, B)],
    "add, roll back, and add again": [(A, B), (A, B, C), (A, B), (A, B, C)],
}


def _history(kind, deploys, *, in_model=False, is_backwards=False):
    """Each deploy, a dict of contents by attribute, stores an entry, and then reads all entries so far."""
    versions = [version_of(kind, tuple(contents.values()), tuple(contents), in_model) for contents in deploys]
    entries = [{name: values_for(own, [name])[name] for name, own in contents.items()} for contents in deploys]
    if not all(versions) or not filled(versions[0], entries[0]):
        return UNSUPPORTED
    instance = None
    for number, (version, contents, values) in enumerate(zip(versions, deploys, entries, strict=True)):
        instance = version.cls.in_memory(upgrade_from=instance)
        given = dict(reversed(values.items())) if is_backwards else values  # A dict keeps the order of its keys.
        if not put(instance, str(number), version.make(**given)):
            return REFUSED
        for key, earlier in enumerate(entries[: number + 1]):
            got = read(instance, str(key), version.unwrap)
            if (verdict := judge(got, earlier, contents)) != SAME:
                return verdict
            for name in got.keys() - earlier.keys():
                if got[name] != facts(CONTENTS[contents[name]].default):
                    return f"the new {name} is read as {got[name]}"
    return SAME


def edit(kind, title, content, in_model, is_backwards=False):
    deploys = [dict.fromkeys(names, content) for names in EDITS[title]]
    verdict = _history(kind, deploys, in_model=in_model, is_backwards=is_backwards)
    is_innocent = title == "add at the end" and kind != "struct with swapped keys"
    return judge(REFUSED, {}, is_innocent=is_innocent) if verdict == REFUSED else verdict


def return_with_other_type(kind, before, after):
    return _history(kind, [{A: "int", B: before}, {A: "int"}, {A: "int", B: after}])


def edits():
    pairs = permutations(("int", "Decimal", "bytes", "enum", "zoned time", "set"), 2)
    return [
        *(partial(edit, *case) for case in product(WITH_NAMES, EDITS, CONTENTS, (False, True))),
        *(partial(edit, "TypedDict", *case, is_backwards=True) for case in product(EDITS, CONTENTS, (False, True))),
        *(partial(return_with_other_type, kind, *pair) for kind, pair in product(WITH_NAMES, pairs)),
    ]


# --- Unions ---


def _structs(tags, **options):
    pairs = zip(MEMBERS, tags, strict=True)
    return [msgspec.defstruct(name, [("by", str)], tag=tag, **options) for name, tag in pairs]


def _models():
    models = [pydantic.create_model(name, by=(str, ...)) for name in MEMBERS[:3]]
    return [*models, pydantic.create_model("Noted", by=(str, ...), note=(str, ""))]


FAMILIES = {
    "dataclasses": lambda: [Confirmed, Cancelled, Waiting, member("Noted", ("note", str, ""))],
    "models": _models,
    "structs": partial(_structs, "abcd"),
    "structs with swapped tags": partial(_structs, "badc"),
    "array structs": partial(_structs, "abcd", array_like=True),
    "array structs with swapped tags": partial(_structs, "badc", array_like=True),
}
UNIONS = [(0,), (0, 1), (1, 0), (0, 1, 2), (2, 1), (3, 0), (0, 3), (3, 1, 0)]
"""The numbers of the members of each union."""


@cache
def _members_of(family):
    return FAMILIES[family]()


@cache
def _union_version(family, numbers, in_model):
    union = reduce(operator.or_, (_members_of(family)[number] for number in numbers))
    with suppress(*_UNSUPPORTED_ERRORS):
        if in_model:
            outer = pydantic.create_model("Outer", state=(union, ...))
        else:
            outer, _ = dataclass_of({"state": (union, None)})
        return _if_supported(Version(rooms(outer), outer, outer))
    return None


def change_union(before, old_numbers, after, new_numbers, in_model, stored_number):
    old = _union_version(before, old_numbers, in_model)
    new = _union_version(after, new_numbers, in_model)
    values = {"state": _members_of(before)[stored_number](by="ada")}
    return _deploy(old, new, values, is_innocent=(before, old_numbers) == (after, new_numbers))


def unions():
    changes = product(FAMILIES, UNIONS, FAMILIES, UNIONS, (False, True))
    return [partial(change_union, *change, number) for change in changes for number in change[1]]


# --- Moves ---

PLACES = ("field", "customer", "billing", "account")


@cache
def _shop(kind, place, name):
    """A class that keeps a credit in this place, under this name. A customer has a billing record of this kind."""

    def fields_of(own):
        return {"plan": (str, "free")} | ({name: (int, 0)} if own == place else {})

    billing, make_billing = KINDS[kind](fields_of("billing"))
    own_fields = [(label, *definition) for label, definition in fields_of("customer").items()]
    customer = dataclasses.make_dataclass("Customer", [("billing", billing), *own_fields])
    account, _ = dataclass_of(fields_of("account"), "Account")

    def fill(self) -> None:
        credit = {own: {name: 500} if own == place else {} for own in PLACES}
        self.customers["a"] = customer(make_billing(plan="free", **credit["billing"]), **credit["customer"])
        self.accounts["a"] = account(**credit["account"])
        if place == "field":
            setattr(self, name, 500)

    def show(self) -> int:
        if place == "field":
            return getattr(self, name)
        owners = {
            "customer": self.customers["a"],
            "billing": self.customers["a"].billing,
            "account": self.accounts["a"],
        }
        return attributes_of(owners[place]).get(name, 0)

    annotations = {"customers": dict[str, customer], "accounts": dict[str, account]}
    body = {"__annotations__": annotations, "fill": command(fill), "show": query(show)}
    if place == "field":
        annotations[name] = int
        body[name] = 0
    return type("Shop", (Replicated,), body)


def move(kind, before, after, name):
    old = _shop(kind, before, "credit").in_memory()
    old.fill.blocking()
    try:
        got = facts({"credit": _shop(kind, after, name).in_memory(upgrade_from=old).show.blocking()})
    except TfRaftError:
        got = REFUSED
    return judge(got, {"credit": 500}, is_innocent=(before, name) == (after, "credit"))


def moves():
    return [partial(move, *case) for case in product(WITH_NAMES, PLACES, PLACES, ("credit", "balance"))]


# --- Steps ---

CONVERSIONS = {2: lambda amount: amount * 100, 3: lambda amount: amount + 1, 4: lambda amount: amount * 7}
AMOUNTS = {1: 5, 2: 500, 3: 501, 4: 3507}
"""The right value in each schema."""


def _ledger(schema, originals):
    """A class with some of the `CONVERSIONS`. `originals` maps the number of each step to its original number."""

    def step(convert):
        def migrate(self, old):
            taken = old.take("bookings", dict[str, dict[str, int]])
            self.bookings = {key: {A: convert(booking[A])} for key, booking in taken.items()}

        return migrate

    members = {f"migrate_to_{number}": step(CONVERSIONS[original]) for number, original in originals.items()}
    return rooms(dict[str, int], schema, **members)


def renumber(stored, schema, originals):
    instance = _ledger(1, {}).in_memory()
    put(instance, "a", {A: AMOUNTS[1]})
    instance = _ledger(stored, {number: number for number in range(2, stored + 1)}).in_memory(upgrade_from=instance)
    put(instance, "b", {A: 0})
    got = read(_ledger(schema, originals).in_memory(upgrade_from=instance), "a")
    has_all_steps = len(originals) == schema - 1
    has_only_deleted = all(number == original for number, original in originals.items())
    return judge(got, {A: AMOUNTS[schema]}, is_innocent=has_all_steps or (stored == schema and has_only_deleted))


def steps():
    cases = []
    for stored, schema in product(AMOUNTS, CONVERSIONS):
        for numbers in product([None, *range(2, schema + 1)], repeat=schema - 1):
            kept = [number for number in numbers if number]
            originals = {number: original for original, number in enumerate(numbers, start=2) if number}
            # With a step for each number that matters, the class only says that its author has written other code.
            is_complete = all(number in kept for number in range(max(stored, 2), schema + 1))
            is_other_code = is_complete and any(originals[number] != number for number in kept if number > stored)
            if stored <= schema and kept == sorted(set(kept)) and not is_other_code:
                cases.append(partial(renumber, stored, schema, originals))
    return cases


# --- Takes ---


def take(kind, content, as_json):
    old = uniform(kind, content)
    new = uniform("model", content)
    instance = filled(old, values_for(content))
    if not instance or not new:
        return UNSUPPORTED
    annotation = old.annotation
    if as_json:
        annotation = Any if kind in ("NamedTuple", "list", "tuple", "root of a list") else dict[str, Any]

    def migrate(self, data):
        taken = data.take("bookings", dict[str, annotation])
        self.bookings = {key: new.make(**attributes_of(booking)) for key, booking in taken.items()}

    migrated = rooms(new.annotation, 2, migrate_to_2=migrate).in_memory(upgrade_from=instance)
    return judge(read(migrated, "a"), values_for(content), is_innocent=not as_json or content in ("int", "Decimal"))


def takes():
    # With the others, the step itself would have to translate keys, positions or Base64.
    plain_kinds = [kind for kind in KINDS if kind in ("struct", "tagged struct") or "struct" not in kind]
    plain_contents = ("int", "Decimal", "zoned time", "list of times", "union", "list of a union")
    return [
        *(partial(take, *case, as_json=False) for case in product(KINDS, CONTENTS)),
        *(partial(take, *case, as_json=True) for case in product(plain_kinds, plain_contents)),
    ]


# --- Calls ---


@cache
def _desk(kind, content, names):
    annotation = uniform(kind, content, names).annotation

    class Desk(Replicated):
        @query
        def take(self, given: annotation) -> None:
            _HANDED_OVER.append(given)

        @query
        def give(self) -> annotation:
            return _HANDED_OVER.pop()

    return Desk


def send(what, content, before, after, sent=NAMES, known=NAMES):
    """Send an argument or a result as a record of the kind `before`, with the attributes `sent`."""
    values = values_for(content, sent)
    if not filled(uniform(before, content, sent), values) or not uniform(after, content, known):
        return UNSUPPORTED
    value = uniform(before, content, sent).make(**values)
    sender = _desk(before, content, sent)
    receiver = _desk(after, content, known)
    try:
        if what == "argument":
            Hosts(receiver).caller(sender).take.blocking(value)
            got = facts(attributes_of(_HANDED_OVER.pop()))
        else:
            _HANDED_OVER[:] = [value]
            got = facts(attributes_of(Hosts(sender).caller(receiver).give.blocking()))
    except TfRaftError:
        got = REFUSED
    return judge(got, values, None if sent == known else known, is_innocent=(before, sent) == (after, known))


def calls():
    directions = ("argument", "result")
    contents = ("int", "zoned time", "union")
    changes = [((A, B, C), (A, B)), ((C, A, B), (A, B)), ((A, B), (A, B, C)), ((A, B), (B, A))]
    edited = product(directions, contents, WITH_NAMES, changes)
    return [
        *(partial(send, *case) for case in product(directions, (*contents, "Decimal", "bytes"), KINDS, KINDS)),
        *(partial(send, what, content, kind, kind, *change) for what, content, kind, change in edited),
    ]


PARTS = {part.__name__: part for part in (kinds, edits, unions, moves, steps, takes, calls)}


def run(cases):
    """The number of cases with each right verdict, and a line for each mistake."""
    counts = Counter()
    mistakes = []
    for case in cases:
        verdict = case()
        if verdict in (SAME, REFUSED, UNSUPPORTED):
            counts[verdict] += 1
        else:
            mistakes.append(f"{case.func.__name__}{case.args} {case.keywords or ''}: {verdict}")
    return counts, mistakes
