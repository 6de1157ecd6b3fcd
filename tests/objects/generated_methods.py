"""Random method bodies over all kinds of field, and a class that runs them, as a plain and as a replicated one."""

import copy
import json
import pickle
import re
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import MutableMapping, MutableSequence, MutableSet, Sequence
from dataclasses import dataclass, field, is_dataclass
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from random import Random
from typing import Any, NamedTuple, TypedDict
from zoneinfo import ZoneInfo

import msgspec
import pydantic

from tfraft import Replicated, command, query

USED_BY_BODIES = json, pickle, Counter, OrderedDict, defaultdict, UTC, timedelta, ZoneInfo


@dataclass
class Item:
    count: int
    marks: list[int]


@dataclass(frozen=True)
class Price:
    amount: Decimal
    label: str = field(default="", compare=False)


class Job(msgspec.Struct):
    at: datetime
    item: Item


class Pair(NamedTuple):
    at: datetime
    marks: list[int]


class Row(TypedDict, total=False):
    count: int
    marks: list[int]


class Order(pydantic.BaseModel):
    count: int = 0
    marks: list[int] = []
    at: datetime | None = None


@dataclass
class Booked:
    count: int
    at: datetime


@dataclass
class Cancelled(Booked):
    def __eq__(self, other):
        return isinstance(other, Booked) and self.count == other.count


class Reorder(Order):
    pass


class Ticket(pydantic.BaseModel):
    order: Order | Reorder


@dataclass
class Fields:
    number: int = 0
    text: str = "x"
    when: datetime = datetime(2026, 1, 1)
    anything: Any = None
    numbers: list[int] = field(default_factory=list)
    sequence: Sequence[int] = field(default_factory=list)
    grid: list[list[int]] = field(default_factory=lambda: [[1], [2]])
    flags: set[int] = field(default_factory=set)
    times: set[datetime] = field(default_factory=set)
    item: Item = field(default_factory=lambda: Item(0, []))
    row: Row = field(default_factory=dict)
    pair: Pair = field(default_factory=lambda: Pair(datetime(2026, 1, 1), []))
    cart: dict[str, int] = field(default_factory=dict)
    other_cart: MutableMapping[str, int] = field(default_factory=dict)
    carts: dict[str, dict[str, int]] = field(default_factory=dict)
    lists: dict[int, list[int]] = field(default_factory=dict)
    items: dict[str, Item] = field(default_factory=dict)
    orders: dict[str, Order] = field(default_factory=dict)
    by_price: dict[Price, int] = field(default_factory=dict)
    by_amount: dict[Decimal, int] = field(default_factory=dict)
    by_time: dict[datetime, Job] = field(default_factory=dict)
    loose: dict = field(default_factory=dict)
    members: MutableSet[int] = field(default_factory=set)
    prices: MutableSet[Price] = field(default_factory=set)
    queue: MutableSequence[int] = field(default_factory=list)
    history: MutableSequence[Item] = field(default_factory=list)
    events: list[Booked | Cancelled | Item | Ticket | int | None] = field(default_factory=list)
    last_events: dict[str, Booked | Cancelled | Item | Ticket | int | None] = field(default_factory=dict)

    def execute(self, body, given):
        """The values that the body shows. It has the argument `given`."""
        shown = []
        exec(body, {**globals(), "self": self, "given": given, "show": lambda one: shown.append(described(one))})  # noqa: S102
        return shown

    def describe(self):
        return {name: described(getattr(self, name)) for name in Fields.__annotations__}


class Everything(Replicated, Fields):
    @command
    def run(self, body: str, given: Any) -> list[str]:
        return self.execute(body, given)

    @query
    def state(self) -> dict[str, str]:
        return self.describe()


def described(value):
    """Like `repr`, with all attributes of records, and with sets in order."""
    kind = value.__class__.__name__
    if isinstance(value, set | frozenset):
        return f"{kind}{sorted(map(described, value))}"
    if isinstance(value, dict):
        return f"{kind}({', '.join(f'{described(key)}: {described(one)}' for key, one in value.items())})"
    if isinstance(value, list | tuple | deque):
        return f"{kind}({', '.join(map(described, value))})"
    if isinstance(value, pydantic.BaseModel):
        return f"{kind}({described(vars(value))}, {sorted(value.model_fields_set)})"
    if isinstance(value, Job):
        return f"{kind}{described(msgspec.structs.asdict(value))}"
    return f"{kind}{described(vars(value))}" if is_dataclass(value) else repr(value)


# In these tables, `<kind>` stands for an expression of that kind, and `@` for the subject of an operation.

PLACES = {
    "int": "self.number; <item!>.count; <cart!>[<str>]; <ints!>[<index>]; self.row['count']; self.orders[<str>].count",
    "str": "self.text",
    "time": "self.when; self.by_time[<time>].at; self.orders[<str>].at",
    "any": "self.anything; self.loose[<key>]",
    "ints": "self.numbers; self.queue; self.queue; self.grid[<index>]; self.lists[<int>]; <item!>.marks; "
    "self.row['marks']; self.sequence; self.orders[<str>].marks",
    "grid": "self.grid",
    "set": "self.flags; self.members; self.members",
    "times": "self.times",
    "prices": "self.prices",
    "item": "self.item; self.items[<str>]; self.history[<index>]; self.by_time[<time>].item",
    "row": "self.row",
    "pair": "self.pair",
    "cart": "self.cart; self.cart; self.other_cart; self.carts[<str>]",
    "history": "self.history",
    "event": "self.events[<index>]; self.last_events[<str>]",
    **{name: f"self.{name}" for name in "carts lists items orders by_price by_amount by_time loose".split()},  # noqa: SIM905
    "events": "self.events",
    "last_events": "self.last_events",
}
VALUES = {
    "int": "0; 1; 2; -1",
    "index": "0; 0; -1; 1",
    "slice": ":; 1:; :1; ::2; ::-1; -1:0; 1:2",
    "str": "'a'; 'a'; 'é'",
    "amount": "Decimal('1.5'); Decimal('1.50'); Decimal(0); Decimal('-0.0')",
    "price": "Price(<amount>); Price(<amount>, <str>)",
    "time": "datetime(2026, 3, 28, 9, tzinfo=ZoneInfo('Europe/Berlin')); datetime(2026, 3, 28, 8, tzinfo=UTC); "
    "datetime(2026, 3, 28, 8); (<time> + timedelta(days=1))",
    "key": "<str>; 1; 1.0; True; 0; -0.0; None; (1, <str>); (1.0, 'a'); frozenset([1])",
    "any": "<key>; <ints>; <set>; <cart>; (<any>, <any>); {'k': <any>}; [<any>]; deque(<ints>, 2); "
    "given; <time>; <item>",
    "ints": "[]; [<int>, <int>, <int>]; list(<ints>); (<ints> + <ints>); (<ints> * 2); (<ints>)[<slice>]; "
    "sorted(<set>); list(<cart>.values()); self.pair.marks; (3, 4)",
    "grid": "[<ints>, <ints>]; [<ints>] * 2; list(self.lists.values())",
    "set": "set(); {<int>, <int>}; set(<ints>); (<set> | <set>); (<set> & <set>); (<set> - <set>); (<set> ^ <set>); "
    "<set>.union(<ints>); frozenset(<ints>)",
    "times": "{<time>, <time>}",
    "prices": "{<price>}",
    "item": "Item(<int>, <ints>); Item(<int>, [])",
    "job": "Job(<time>, <item>)",
    "order": "Order(); Order(count=<int>, at=<time>); Order(marks=<ints>); self.orders[<str>]",
    "row": "{'marks': <ints>, 'count': <int>}; {'count': 1, 'unknown': 2}; {}",
    "pair": "Pair(<time>, <ints>)",
    "cart": "{}; {<str>: <int>, 'b': 2}; dict(<cart>); {**<cart>}; (<cart> | <cart>); Counter('aab'); "
    "defaultdict(int, <cart>); OrderedDict(<cart>)",
    "history": "[<item>, <item>]; (self.history)[<slice>]",
    "event": "Booked(<int>, <time>); Cancelled(<int>, <time>); <item>; <int>; None; Ticket(order=<order>); "
    "Ticket(order=Reorder(at=<time>))",
    "events": "[<event>, <event>]; list(self.last_events.values())",
    "lists": "defaultdict(list); dict.fromkeys([0, 1], <ints>); dict(enumerate(self.grid))",
}
MAPPINGS = {
    "cart": ("str", "int"),
    "carts": ("str", "cart"),
    "lists": ("int", "ints"),
    "items": ("str", "item"),
    "orders": ("str", "order"),
    "by_price": ("price", "int"),
    "by_amount": ("amount", "int"),
    "by_time": ("time", "job"),
    "loose": ("key", "any"),
    "last_events": ("str", "event"),
}
OF_MAPPINGS = (
    "@[<K>] = <V>; @[<K>] = <V>; @[<K>] = <V>; @.setdefault(<K>, <V>); del @[<K>]; show(@.pop(<K>, 0)); @.clear(); "
    "show(@.popitem()); @.update({<K>: <V>}); @ |= {<K>: <V>}; show(@.get(<K>)); show(@[<K>]); show(<K> in @); "
    "show([*reversed(@)]); show([*reversed(@.items())]); show([*@.values()]); show({<K>: <V>} | @); "
    "for key in @: del @[key]; for key in @: @[key] = <V>; for key in list(@): del @[key]; "
    "@[<K>] = @.pop(<K>); show(@.pop(next(iter(@), <K>))); "
    "show(@.keys() == {<K>}); show((<K>, <V>) in @.items()); @ = {key: one for key, one in @.items() if key != <K>}"
)
OF_LISTS = (
    "@.append(<V>); @.append(<V>); @.insert(<index>, <V>); @ += [<V>, <V>]; @.extend(@); show(@.pop()); @ *= 2; "
    "show(@.pop(<index>)); @.remove(<V>); del @[<index>]; del @[<slice>]; @[<slice>] = [<V>]; @.reverse(); @.clear(); "
    "@[<index>] = <V>; show(@.index(<V>)); show(@.count(<V>)); show([*reversed(@)]); for one in @: @.remove(one); "
    "for one in reversed(@): @.pop(); @[0], @[-1] = @[-1], @[0]; @.sort(key=repr, reverse=True)"
)
OF_SETS = "@.add(<V>); @.add(<V>); @.discard(<V>); @.remove(<V>); show(<V> in @); @.update([<V>, <V>]); @.clear()"
OF_ALL = (
    "@ = <T>; @ = <T>; @ = <T>; <T!>, @ = <T>, <T>; @ = <T!> = <T>; show(@); show(@ == <T>); T = <T>; T = @; "
    "T, @ = @, <T>; T = copy.copy(@); T = copy.deepcopy(@); T = pickle.loads(pickle.dumps(@)); @ = T"
)
OPERATIONS = {
    **{name: OF_MAPPINGS.replace("<K>", f"<{k}>").replace("<V>", f"<{v}>") for name, (k, v) in MAPPINGS.items()},
    **{name: OF_LISTS.replace("<V>", f"<{v}>") for name, v in [("ints", "int"), ("grid", "ints"), ("history", "item")]},
    **{name: OF_SETS.replace("<V>", f"<{v}>") for name, v in [("set", "int"), ("times", "time"), ("prices", "price")]},
    "events": OF_LISTS.replace("<V>", "<event>"),
    "int": "@ += 1; raise LookupError(@); @ = 'text'",
    "item": "@.count += 1; @.marks.append(<int>); @.undeclared = 1",
    "any": "@.append(<any>); @['k'] = <any>",
}
OPERATIONS["ints"] += "; @ += <ints>; show(@ < <ints>); @.sort(); show(repr(@)); show(isinstance(@, list))"
OPERATIONS["cart"] += (
    "; @[<str>] += 1; @.update(<cart>); @ |= <cart>; @.move_to_end(<str>); show((str(@), str(@.keys())))"
)
OPERATIONS["set"] += (
    "; @ |= <set>; @ &= <set>; @ -= <set>; @ ^= <set>; @ |= [1]; show(@ <= <set>); show(@.issubset(<ints>)); "
    "@.difference_update(<ints>); @.intersection_update(<ints>); show(@.isdisjoint(<set>)); "
    "for one in @: @.discard(one)"
)
ARGUMENTS = [None, (1, [2]), {"k": {3}}, Counter("ab")]


class Bodies:
    """Generates bodies. Each generator prefers a few kinds of values, so that its bodies meet each other's data."""

    def __init__(self, seed):
        self._random = Random(seed)
        self._kinds = [*self._random.sample(sorted(PLACES), 3), self._random.choice(["ints", "cart", "item", "set"])]
        self._locals = set()

    def call(self):
        """A body, and its argument."""
        self._locals = set()
        lines = [self._statement() for _ in range(self._random.randint(1, 4))]
        return "\n".join(lines), copy.deepcopy(self._random.choice(ARGUMENTS))

    def _statement(self):
        kind = self._random.choice(self._kinds if self._random.random() < 0.9 else sorted(PLACES))
        template = self._pick(OPERATIONS[kind] if kind in OPERATIONS and self._random.random() < 0.6 else OF_ALL)
        template = template.replace("<T", f"<{kind}").replace("T", f"local_{kind}")
        line = self._expanded(template, 0).replace("@", self._place(kind, 0))
        if template.startswith("local_"):
            self._locals.add(kind)
        if self._random.random() < 0.8:  # Most keys and indexes do not exist.
            return f"try:\n    {line}\nexcept (LookupError, NameError) as error:\n    show(type(error))"
        return line

    def _place(self, kind, depth):
        if kind in self._locals and self._random.random() < 0.4:
            return f"local_{kind}"
        return self._expanded(self._pick(PLACES[kind]), depth + 1)

    def _expression(self, kind, depth):
        if kind.endswith("!"):
            return self._place(kind[:-1], depth)
        share = 0.1 if kind in ("int", "str", "time") else 0.5
        if kind not in VALUES or (kind in PLACES and depth < 3 and self._random.random() < share):
            return self._place(kind, depth)
        return self._expanded(self._pick(VALUES[kind]) if depth < 4 else VALUES[kind].split("; ")[0], depth + 1)

    def _expanded(self, template, depth):
        return re.sub(r"<(\w+!?)>", lambda found: self._expression(found[1], depth), template)

    def _pick(self, choices):
        return self._random.choice(choices.split("; "))
