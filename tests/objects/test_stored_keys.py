"""JSON with a stored name or an alias does not look like a record that has lost one attribute and gained another."""

from dataclasses import dataclass, field
from typing import Annotated
from uuid import UUID, uuid4

import pytest

from tests.objects.holder import Holder
from tests.objects.recorded_models import Camel
from tfraft import Replicated, StoredAs, command
from tfraft.objects import once
from tfraft.objects.definition import type_of


@dataclass
class Account:
    balance: Annotated[int, StoredAs("credits")] = 0
    note: str = ""


@dataclass
class Numbered:
    balance: Annotated[int, StoredAs("credits")] = 0
    number: UUID = field(default_factory=uuid4)


class Bank(Replicated):
    @command
    def renamed(self) -> Account:
        return Account(60)

    @command
    def aliased(self) -> Camel: ...


def test_repeated_key_returns_a_result_with_a_renamed_attribute():
    bank = Bank.in_memory()
    bank.once("k").renamed.blocking()
    assert bank.once("k").renamed.blocking() == Account(60)


def test_repeated_key_returns_a_result_that_was_stored_by_alias():
    method = type_of(Bank).methods["aliased"]
    outcome = once.encode_outcome(method, b"{}", b'{"creditLimit":500}')
    assert once.earlier_result(method, b"k", outcome, b"{}", database={}) == b'{"creditLimit":500}'


@pytest.mark.parametrize(
    ("record", "data"),
    [(Account, '{"credits": 60, "note": ""}'), (Numbered, f'{{"credits": 60, "number": "{UUID(int=1)}"}}')],
)
def test_query_does_not_store_a_record_with_a_renamed_attribute_again(record, data):
    holder = Holder({"x": dict[str, record]})
    holder.run("HSET", "tf-raft:object:Holder:x", "ada", data)
    holder.look(lambda self: self.x["ada"])
    assert holder.database.get(b"tf-raft:object:Holder:x")[b"ada"] == data.encode()
