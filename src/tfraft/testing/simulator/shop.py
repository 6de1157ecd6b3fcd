"""A replicated object with an old and a new class, for the migrations of `clients/migrating_client.py`.

The expected result of a migration is computed in plain Python.
"""

from collections.abc import MutableMapping, MutableSequence, MutableSet
from dataclasses import dataclass
from types import SimpleNamespace
from typing import Any, Final, cast

import msgspec

from tfraft.objects.definition import OldData, ReplicatedBase, command, query
from tfraft.objects.fields.pending import Writes
from tfraft.objects.fields.stored_shapes import PREFIX
from tfraft.objects.runner import MethodRunner
from tfraft.store.store import Store

_FIELDS: Final = (b"", b":prices", b":offers", b":sales")
SHOP_KEYS: Final = tuple(PREFIX + b"Shop" + notes + field for field in _FIELDS for notes in (b"", b":$notes"))


class OldShop(ReplicatedBase, name="Shop"):
    """The class that has written the data."""

    prices: MutableMapping[str, int]
    offers: MutableSet[str]
    sales: MutableSequence[int]
    limit: int = 5
    edition: int = 0

    @command
    def fill(self, fields: dict[str, Any]) -> None:
        """Assign these fields."""
        for name, value in fields.items():
            setattr(self, name, set(value) if name == "offers" else value)


@dataclass
class Price:
    """The new form of a price. It merges the old fields `prices` and `offers`."""

    cents: int
    is_offer: bool


class Shop(ReplicatedBase, schema=2):
    """The class of the servers. Its migration keeps, converts, merges and renames fields, and drops entries."""

    prices: MutableMapping[str, Price]
    sales: MutableSequence[int]
    limit_cents: int = 0
    edition: int = 0

    def migrate(self, old: OldData) -> None:
        """Converts dollars to cents."""
        prices = old.take("prices", MutableMapping[str, int])
        offers = old.take("offers", MutableSet[str])
        sales = old.take("sales", MutableSequence[int])
        for name, dollars in prices.items():
            if dollars:
                self.prices[name] = Price(100 * dollars, name in offers)
        self.sales.extend(100 * dollars for dollars in sales if dollars)
        self.limit_cents = 100 * old.take("limit", int, 5)

    @query
    def contents(self) -> str:
        """All fields as text."""
        return _contents_of(self)


def _contents_of(shop: Any) -> str:
    return f"edition {shop.edition}: {dict(shop.prices)}, {list(shop.sales)}, {shop.limit_cents}"


def migrated_in_plain_python(fields: dict[str, Any]) -> str:
    """The contents of a shop whose old class had assigned these fields."""
    old = SimpleNamespace(take=lambda name, old_type, default=None: fields.get(name, default))
    shop = SimpleNamespace(prices={}, sales=[], edition=fields["edition"])
    Shop.migrate(cast(Shop, shop), cast(OldData, old))
    return _contents_of(shop)


def writes_of_old_class(fields: dict[str, Any]) -> Writes:
    """The commands by which the old class stores these fields in an empty store."""
    methods = MethodRunner(None, started_s=0.0)
    methods.load(OldShop)
    words = [b"EVALMETHOD", b"Shop", b"fill", msgspec.json.encode({"fields": fields})]
    reply, writes, _ = methods.call(Store().first_database, words, b"", {})
    assert writes, reply
    return writes
