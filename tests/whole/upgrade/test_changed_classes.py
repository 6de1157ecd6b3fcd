"""Rolling deploys of a changed class on real servers, whose data release 0.15.0 has written."""

import subprocess
import sys

import pytest

from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import CALM, Site, eventually
from tests.whole.upgrade.releases import Release
from tests.whole.upgrade.test_rolling_upgrade import SERVERS, Cluster

pytestmark = pytest.mark.process

WITHOUT_FORMATS = Release("3669fa00", "0.15.0", 7)
MODULE = """
import sys
from dataclasses import dataclass
from datetime import datetime
from typing import TypedDict
from zoneinfo import ZoneInfo

import msgspec
import pydantic

from tfraft import Replicated, command, query

@dataclass
class Confirmed:
    by: str

@dataclass
class Cancelled:
    by: str

class Price(msgspec.Struct, rename="camel"):
    in_cents: int = 0
    {more_of_price}

class OldBooking(TypedDict):
    start: datetime
    state: Confirmed | Cancelled

class Booking({base}):
    start: datetime
    state: Confirmed | Cancelled

class Rooms(Replicated, schema={schema}):
    bookings: dict[str, Booking]
    prices: dict[str, Price]
    {step}

    @command
    def book(self, name: str) -> Price:
        start = datetime(2027, 2, 1, 9, tzinfo=ZoneInfo("Europe/Rome"))
        self.bookings[name] = Booking(start=start, state=Cancelled(name))
        self.prices[name] = Price(500)
        return self.prices[name]

    @query
    def show(self) -> list[str]:
        lines = []
        for name, booking in self.bookings.items():
            parts = dict(booking)
            lines.append(f"{{parts['state']}} {{parts['start'].tzinfo}} {{self.prices[name].in_cents}}")
        return lines

if __name__ == "__main__":
    with Rooms.connect(sys.argv[1], timeout_s=float(sys.argv[2])) as rooms:
        for name in sys.argv[3:]:
            rooms.book.blocking(name)
        print(*rooms.show.blocking(), sep="\\n")
"""
STEP = """
    def migrate_to_2(self, old):
        self.bookings = {name: Booking(**one) for name, one in old.take("bookings", dict[str, OldBooking]).items()}
"""
FIRST = {"base": "TypedDict", "more_of_price": "", "schema": 1, "step": ""}
VERSIONS = {
    "first": FIRST,
    "with_attribute": FIRST | {"more_of_price": "currency: str = 'EUR'"},
    "with_model": FIRST | {"base": "pydantic.BaseModel"},
    "with_step": FIRST | {"base": "pydantic.BaseModel", "schema": 2, "step": STEP},
}


class Deploys:
    """Three servers of release 0.15.0 with the first version of the class, and one booking."""

    def __init__(self, site, old_source):
        self.site = site
        self.old_source = old_source
        self.names = []
        for version, parts in VERSIONS.items():
            (site.path / f"{version}.py").write_text(MODULE.format(**parts))
        self.cluster = Cluster(site, old_source, CALM, "--objects", self.class_of("first"))
        self.book("first", old_source)

    def class_of(self, version):
        return f"{self.site.path / version}.py:Rooms"

    def restart(self, server, version, source=None):
        self.cluster.args = CALM, "--objects", self.class_of(version)
        self.cluster.replace(server, source)

    def roll(self, version, caller):
        """Restart each server with this version, and make a booking with the class of the `caller`."""
        for server in SERVERS:
            self.restart(server, version)
            self.offer_leadership(server)
            self.book(caller)

    def offer_leadership(self, server):
        """If its class cannot use the data, the server passes leadership on at once."""
        self.site.tf_raft("transfer", server, at=server)

    def book(self, version, source=None):
        """Add a booking, and check that all bookings so far have their state, their zone and their price."""
        self.names.append(f"guest{len(self.names)}")
        addresses = ",".join(map(self.site.address, SERVERS))
        command = [sys.executable, self.site.path / f"{version}.py", addresses, str(DEADLINE_S), self.names[-1]]
        done = subprocess.run(command, env=self.site.environ_for(source), capture_output=True, text=True)
        assert done.stdout.splitlines() == [f"Cancelled(by='{name}') Europe/Rome 500" for name in self.names], (
            done.stderr
        )

    def check_class(self, version):
        return self.site.tf_raft("check-class", self.class_of(version), at="n1")

    def wait_for_status(self, code):
        eventually(lambda: self.site.tf_raft("status", at="n1").returncode == code, f"status to exit with {code}")


@pytest.fixture
def deploys(tmp_path, tmp_path_factory):
    with Site(tmp_path) as site:
        yield Deploys(site, WITHOUT_FORMATS.source(tmp_path_factory))


@pytest.fixture
def upgraded(deploys):
    deploys.roll("first", caller="first")
    return deploys


def test_an_unchanged_class_serves_the_callers_of_both_releases_during_an_upgrade_and_its_rollback(deploys):
    assert deploys.check_class("first").returncode == 0
    for source in (None, deploys.old_source):
        for server in SERVERS:
            deploys.restart(server, "first", source)
            deploys.cluster.transfer_to(server)
            deploys.book("first")
            deploys.book("first", deploys.old_source)


def test_a_free_change_is_deployed_and_rolled_back(upgraded):
    assert upgraded.check_class("with_attribute").returncode == 0
    upgraded.roll("with_attribute", caller="first")
    upgraded.book("with_attribute")
    upgraded.roll("first", caller="first")


def test_a_refused_change_leaves_the_data_to_the_old_class(upgraded):
    check = upgraded.check_class("with_model")
    assert check.returncode == 7
    assert 'def migrate_to_2(self, old): self.bookings = convert(old.take("bookings", OldType))' in check.stdout

    upgraded.restart("n3", "with_model")
    upgraded.offer_leadership("n3")
    upgraded.book("first")
    upgraded.wait_for_status(7)

    upgraded.restart("n3", "first")
    upgraded.wait_for_status(0)
    upgraded.book("first")


def test_a_step_converts_the_data_during_a_deploy(upgraded):
    assert upgraded.check_class("with_step").returncode == 0
    upgraded.roll("with_step", caller="with_step")
    upgraded.book("first")
    upgraded.wait_for_status(0)
