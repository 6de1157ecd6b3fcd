"""One visit of a process to stored objects: `python -m tests.objects.visit FILE SEEDS`. See `test_other_system.py`.

The file has the data of each seed, beside a pickled plain object that has had the same calls. The process compares the
two, runs further generated calls on both, and saves them again. It prints what must be the same on every system.

Nothing here uses `assert`, which -O removes."""

import copy
import json
import locale
import pickle
import sys
from collections.abc import MutableSet
from dataclasses import dataclass, field
from datetime import UTC, datetime
from pathlib import Path
from random import Random
from zoneinfo import ZoneInfo

import pydantic

from tests.objects.generated_methods import described
from tests.support.other_systems import ZONE
from tfraft import OldData, Replicated, TypeMismatch, command, query
from tfraft.objects.definition import type_of
from tfraft.store import registry
from tfraft.store.state.database import Database
from tfraft.store.types.values import HashValue

USED_BY_BODIES = UTC, ZoneInfo, ZONE


@dataclass(frozen=True)
class Meeting:
    people: frozenset[str]
    at: datetime


@dataclass(frozen=True)
class User:
    user: int
    meeting: Meeting | None = None


@dataclass(frozen=True)
class Group:
    group: int


class Slot(pydantic.BaseModel, frozen=True):
    at: datetime
    people: frozenset[str] = frozenset()


class Plan(pydantic.BaseModel):
    times: set[datetime] = set()
    slots: set[Slot] = set()


@dataclass
class Fields:
    by_time: dict[datetime, int] = field(default_factory=dict)
    by_span: dict[tuple[datetime, datetime], int] = field(default_factory=dict)
    by_meeting: dict[Meeting, int] = field(default_factory=dict)
    by_slot: dict[Slot, int] = field(default_factory=dict)
    by_party: dict[User | Group, int] = field(default_factory=dict)
    days: MutableSet[datetime] = field(default_factory=set)
    times: set[datetime] = field(default_factory=set)
    meetings: set[Meeting] = field(default_factory=set)
    parties: set[User | Group] = field(default_factory=set)
    plan: Plan = field(default_factory=Plan)
    rates: dict[str, int] = field(default_factory=dict)
    accounts: dict[str, int] = field(default_factory=dict)

    def execute(self, body):
        return described(eval(body, {**globals(), "self": self}))  # noqa: S307

    def describe(self):
        return {name: described(getattr(self, name)) for name in Fields.__annotations__}


class FirstCalendar(Replicated, Fields, name="Calendar"):
    @command
    def run(self, body: str) -> str:
        return self.execute(body)


class Calendar(FirstCalendar, name="Calendar", schema=2):
    def migrate(self, old: OldData) -> None:
        assert not self.times or self.days
        self.accounts = {name: cents * self.rates[name] for name, cents in old.take("accounts", dict[str, int]).items()}

    @query
    def state(self) -> dict[str, str]:
        return self.describe()

    @command
    def admit(self, parties: set[User | Group]) -> int:
        return len(parties)


VALUES = {
    "time": ["datetime(<day>, <clock>, tzinfo=ZoneInfo(<zone>))"],
    "day": ["2027, 1, 15", "2027, 1, 15", "2027, 7, 15"],
    "clock": ["8", "9", "10", "11"],
    "zone": ["ZONE"],
    # The second is ambiguous only under the old rules. No two of these times are equal under either rules.
    "at": ["<time>", "<time>", "datetime(2026, 11, 1, 1, 30, tzinfo=ZoneInfo(ZONE))", "<berlin>"],
    "berlin": ["datetime(<day>, <clock>, 15, tzinfo=ZoneInfo('Europe/Berlin'))"],
    "span": ["(<time>, <time>)", "(<berlin>, <time>)"],
    "people": ["frozenset(['ada', 'bob', 'eve', 'joe'])", "frozenset(['joe', 'kim', 'ada'])"],
    "meeting": ["Meeting(<people>, <at>)"],
    "slot": ["Slot(at=<at>, people=<people>)"],
    "party": ["User(<int>)", "User(1, <meeting>)", "Group(<int>)"],
    "int": ["1", "2", "3"],
}
MAPPINGS = {"by_time": "at", "by_span": "span", "by_meeting": "meeting", "by_slot": "slot", "by_party": "party"}
SETS = {
    "days": "at",
    "times": "at",
    "meetings": "meeting",
    "parties": "party",
    "plan.times": "at",
    "plan.slots": "slot",
}
OF_MAPPINGS = ["@.update({<K>: <int>})"] * 3 + ["@.pop(<K>, 0)", "@.get(<K>)", "[@[key] for key in @]"]
OF_SETS = ["@.add(<K>)"] * 3 + ["@.discard(<K>)", "<K> in @", "all(member in @ for member in @)"]
SCRIPTS = [
    "return cjson.encode({1.5, 7, {a = 0.25}})",
    "return tostring(tonumber('19.99')) .. ' ' .. string.format('%.2f', cjson.decode('[0.5]')[1] + '1.5')",
    "return {string.byte(string.upper('\\228')), string.find('\\228', '%a') or 0, 'a' < 'B' and 1 or 0}",
    "return redis.call('INCRBYFLOAT', 'x', 0.5)",
]


def generated_body(rng):
    name, kind = rng.choice([*MAPPINGS.items(), *SETS.items()])
    body = rng.choice(OF_MAPPINGS if name in MAPPINGS else OF_SETS)
    body = body.replace("@", f"self.{name}").replace("<K>", f"<{kind}>")
    while kinds := [kind for kind in VALUES if f"<{kind}>" in body]:
        body = body.replace(f"<{kinds[0]}>", rng.choice(VALUES[kinds[0]]), 1)
    if "2026, 11" in body and name in SETS and name != "days":  # A set that is one value refuses ambiguous times.
        return generated_body(rng)
    return body


def compare(found, expected, what):
    if found != expected:
        sys.exit(f"{what}:\n{found}\ninstead of\n{expected}")


def opened(hashes):
    """A `Calendar` with these data. Without any, it has just been migrated."""
    first = FirstCalendar.in_memory()
    for key, value in hashes.items():
        first._backing.channel._database.put(key, HashValue(value))
    if not hashes:
        first.run.blocking("self.rates.update(ada=100) or self.accounts.update(ada=5)")
    return Calendar.in_memory(upgrade_from=first)


def visit(rng, hashes, plain):
    """Returns the new data and the new plain object."""
    calendar = opened(hashes)
    compare(calendar.state.blocking(), plain.describe(), "the stored state")
    for _ in range(60):
        body = generated_body(rng)
        changed = copy.deepcopy(plain)
        try:
            compare(calendar.run.blocking(body), changed.execute(body), body)
            plain = changed
        except TypeMismatch as error:
            compare("other rules of its time zone" in str(error), True, error)
    compare(calendar.state.blocking(), plain.describe(), "the changed state")
    parties = b'{"parties": [{"user": %d}, {"group": %d}]}' % (rng.randrange(99), rng.randrange(99))
    compare(calendar._backing.channel.execute([b"EVALMETHOD", b"Calendar", b"admit", parties])[:1], b"2", parties)
    return {key: dict(value) for key, value in calendar._backing.channel._database.items()}, plain


def main(file, seeds):
    own_locale = locale.setlocale(locale.LC_ALL, "")
    decimal_point = locale.localeconv()["decimal_point"]
    visits, stored = pickle.loads(file.read_bytes()) if file.exists() else (0, {})  # noqa: S301
    for seed in range(seeds):
        hashes, plain = stored.get(seed) or ({}, Fields(rates={"ada": 100}, accounts={"ada": 500}))
        stored[seed] = visit(Random(f"{seed} {visits}"), hashes, plain)
    file.write_bytes(pickle.dumps((visits + 1, stored)))
    replies = [repr(registry.run(Database(), [b"EVAL", script.encode(), b"0"])) for script in SCRIPTS]
    compare(
        (locale.setlocale(locale.LC_ALL), locale.localeconv()["decimal_point"]), (own_locale, decimal_point), "locale"
    )
    print(json.dumps({"scripts": replies, "shape": type_of(Calendar).shape}))


if __name__ == "__main__":
    from tests.objects.visit import main  # So that pickle finds the classes under the name of this module.

    main(Path(sys.argv[1]), int(sys.argv[2]))
