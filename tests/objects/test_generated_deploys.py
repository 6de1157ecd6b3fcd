"""Generated deploys on three hosts. Each call has the result of plain Python, or a clear error."""

from collections import Counter
from contextlib import suppress
from copy import deepcopy
from itertools import pairwise
from random import Random

import pytest

from tests.objects.generated_classes import SHELVES, faulty_version, first_version, next_version
from tests.objects.hosts import Hosts
from tests.support.systems import TAKES_SECONDS
from tfraft import Refused, ResultUnknown, TypeMismatch
from tfraft.tools.check_class.class_check import DeployVerdict

pytestmark = TAKES_SECONDS

UNKNOWN = "any value of a factory"


class Deploys:
    """The hosts, and the plain values that they must have. A value is a set: one that was removed may be a default."""

    def __init__(self, seed):
        self.random = Random(seed)
        self.random_faults = Random(seed)
        self.current = first_version(self.random)
        self.on_hosts = [self.current] * 3
        self.hosts = Hosts(*[self.current.cls] * 3)
        self.history = [self.current]
        self.records = {}
        self.totals = {}
        self.payments = []
        self.outcomes = Counter()

    # --- Steps ---

    def run(self):
        for _ in range(3):
            if not self.keeps_members(self.current):
                break
            self.fill()
            old = self.current
            new = next_version(self.random, old)
            self.check_class(new)
            if old.attributes:
                self.check_class(faulty_version(self.random_faults, old))
            self.deploy(new, is_seamless=new.is_seamless and self.keeps_members(new))
            if new.slip:
                with pytest.raises((TypeMismatch, KeyError)):
                    self.hosts.caller(new.cls).payments.blocking()
            else:
                self.lose_a_host()
            if new.slip or (new.schema == old.schema and self.random.random() < 0.3):
                self.deploy(old)
                self.lose_a_host()
        return self.outcomes

    def fill(self):
        """Store something in each field, so that any slip has data to lose."""
        for shelf in SHELVES:
            self.put(self.current, shelf, 0)
        for slot in self.current.fields:
            self.add(self.current, slot)

    def deploy(self, new, *, is_seamless=False):
        old = self.current
        self.current = new
        self.history.append(new)
        for done, place in enumerate(self.random.sample(range(3), 3)):
            self.hosts.stop(place)
            self.calls([old, new], must_pass=is_seamless and done > 0)
            self.hosts.start(place, new.cls)
            self.on_hosts[place] = new
            self.allow_dropping()
            if done < 2:
                self.calls([old, new], must_pass=is_seamless)
        self.finish(old)

    def finish(self, old):
        """The deploy ends with a pause, with a query, or with calls of both versions."""
        ending = self.random.randrange(3)
        if ending == 0:
            self.hosts.pause()
        elif not self.current.slip and self.keeps_members(self.current):
            assert self.hosts.caller(self.current.cls).payments.blocking() == len(self.payments)
        if ending == 2:
            self.calls([old, self.current], must_pass=False)

    def lose_a_host(self):
        place = self.random.randrange(3)
        self.hosts.stop(place)
        self.calls([self.current], must_pass=self.keeps_members(self.current))
        self.hosts.start(place, self.current.cls)

    def keeps_members(self, version):
        """Whether a version has all members of the enum that may be stored, with their values."""
        own = {member.name: member.value for member in version.status}
        return all(own.get(member.name) == member.value for earlier in self.history for member in earlier.status)

    def allow_dropping(self):
        kept = set().union(*(version.identities for version in self.on_hosts))
        for record in self.records.values():
            for identity in record.keys() - kept - {"status", "touched"}:
                record[identity] |= {0, UNKNOWN}

    # --- check-class ---

    def check_class(self, new):
        """Compare its report with what callers get before and after a deploy on a copy of the data."""
        hosts = Hosts(self.current.cls)
        hosts.database = self.hosts.copy_of_data()
        before = self.values_at(hosts, self.current)
        check = hosts.check_class(new.cls)
        is_safe = check.verdict is DeployVerdict.SAFE
        self.outcomes[check.verdict] += 1
        if new.slip or not self.keeps_members(new):
            assert not (new.slip and is_safe)
            if not is_safe:
                return
        hosts.start(0, new.cls)
        after = self.values_at(hosts, new)
        changed = [place for place in before if after.get(place, (None, None))[1] != before[place][1]]
        assert is_safe or changed
        if is_safe:
            shown = {change.path: change.count for change in check.changes if change.outcome == "changed"}
            assert shown == Counter(before[place][0] for place in changed)
            self.outcomes["shown"] += len(changed)

    def values_at(self, hosts, version):
        """The path and the value of each field and attribute, by a key that survives a rename."""
        shop = hosts.caller(version.cls)
        values = {}
        for slot in version.fields:
            values[slot.identity] = slot.stored_name, getattr(shop, f"add_{slot.identity}").blocking(0)
        for shelf, key in self.records:
            with suppress(KeyError):
                item = shop.get.blocking(shelf, key)
                values[shelf, key] = shelf, (item.status.name, item.touched)
                for slot in version.attributes:
                    values[shelf, key, slot.identity] = f"{shelf}.{slot.stored_name}", getattr(item, slot.name)
        return values

    # --- Calls ---

    def calls(self, versions, *, must_pass):
        self.hosts.leader = self.random.choice(list(self.hosts.runners))
        self.hosts.moves = 0
        for _ in range(6):
            try:
                self.call(self.random.choice(versions))
                self.outcomes["done"] += 1
            except ResultUnknown:  # The caller has another name for an attribute, or lacks a member.
                assert not must_pass or len({version.members for version in versions}) > 1
            except Refused, TypeMismatch:
                self.outcomes["refused"] += 1
                if must_pass:
                    raise
            except KeyError:  # A migration lacks a member.
                assert not all(map(self.keeps_members, versions))
        assert self.hosts.moves <= 3
        self.outcomes["moves"] += self.hosts.moves

    def call(self, version):
        shelf = self.random.choice(SHELVES)
        key = self.random.randrange(2)
        kind = self.random.choice(["put", "touch", "get", "get", "add", "pay", "pay again"])
        shop = self.hosts.caller(version.cls)
        if kind == "put" or (shelf, key) not in self.records:
            self.put(version, shelf, key)
        elif kind == "touch":
            shop.touch.blocking(shelf, key)
            self.records[shelf, key]["touched"] = {one + "x" for one in self.records[shelf, key]["touched"]}
        elif kind == "get":
            self.compare(version, shop.get.blocking(shelf, key), self.records[shelf, key])
        elif kind == "add" and version.fields:
            self.add(version, self.random.choice(version.fields))
        elif kind == "pay again" and self.payments:
            self.pay_again(version)
        else:
            self.pay(version)

    def put(self, version, shelf, key):
        values = {slot: self.random.randint(1, 9) for slot in version.attributes}
        passed = {name: self.random.randint(1, 9) for name in version.parameters if self.random.random() < 0.5}
        status = self.random.choice(list(version.status))
        item = version.item(status=status, **{slot.name: value for slot, value in values.items()})
        assert self.hosts.caller(version.cls).put.blocking(shelf, key, item, **passed) == sum(passed.values())
        record = {slot.identity: {value} for slot, value in values.items()}
        self.records[shelf, key] = record | {"status": {status.name}, "touched": {""}}

    def add(self, version, slot):
        total = getattr(self.hosts.caller(version.cls), f"add_{slot.identity}").blocking(1)
        self.totals[slot.identity] = self.totals.get(slot.identity, 0) + 1
        assert total == self.totals[slot.identity]

    def pay(self, version):
        shop = self.hosts.caller(version.cls).once(len(self.payments) + 1)
        try:
            self.compare(version, shop.pay.blocking(0), self.records["items", 0])
        except ResultUnknown:
            self.payments.append(deepcopy(self.records["items", 0]))
            raise
        self.payments.append(deepcopy(self.records["items", 0]))

    def pay_again(self, version):
        number = self.random.randrange(len(self.payments))
        defaults = dict.fromkeys(version.parameters, 0)
        try:
            item = self.hosts.caller(version.cls).once(number + 1).pay.blocking(0, **defaults)
        except ResultUnknown:
            has_other_members = len({earlier.members for earlier in self.history}) > 1
            has_lost_a_slot = any(old.identities - new.identities for old, new in pairwise(self.history))
            assert has_other_members or has_lost_a_slot or not all(earlier.is_seamless for earlier in self.history[1:])
        else:
            self.compare(version, item, self.payments[number], is_stored=False)
            self.outcomes["repeated"] += 1

    def compare(self, version, item, record, *, is_stored=True):
        assert {item.status.name} == record["status"]
        assert {item.touched} == record["touched"]
        for slot in version.attributes:
            value = getattr(item, slot.name)
            expected = record.get(slot.identity, {0, UNKNOWN})
            if slot.has_factory and UNKNOWN in expected:
                if is_stored and slot.identity in self.on_hosts[self.hosts.leader].identities:
                    record[slot.identity] = {value}
            else:
                assert value in expected


def test_each_call_has_the_result_of_plain_python_or_is_refused():
    outcomes = sum((Deploys(seed).run() for seed in range(30)), Counter())
    assert outcomes["done"] > outcomes["refused"] > outcomes["moves"] > 0
    assert min(outcomes[name] for name in ("repeated", "shown", DeployVerdict.SAFE, DeployVerdict.DROPS)) > 0


def test_a_key_is_not_misread_by_a_caller_whose_version_is_neither_that_of_the_result_nor_that_of_the_leader():
    Deploys(2151).run()


@pytest.mark.campaign(extends=test_each_call_has_the_result_of_plain_python_or_is_refused)
@pytest.mark.parametrize("first", range(100, 4100, 500))
def test_many_deploys(first):
    for seed in range(first, first + 500):
        Deploys(seed).run()
