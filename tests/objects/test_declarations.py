"""Less usual ways to declare and use a class work, or raise an error that says what to do instead."""

import asyncio
from collections import Counter, defaultdict, deque
from collections.abc import MutableSet
from functools import wraps
from typing import Annotated, Final, NewType
from unittest import mock

import pytest
from msgspec import Meta

from tests.objects.holder import Holder
from tfraft import Replicated, command
from tfraft.errors import SettingError


class Tally(Replicated):
    total: int = 0

    @command
    def add(self) -> int:
        self.total += 1
        return self.total


@pytest.mark.parametrize(
    ("annotation", "empty"),
    [
        (Annotated[list[int], "text"], []),
        (Annotated[dict[str, int], Meta(max_length=9)], {}),
        (Annotated[MutableSet[int], "text"], set()),
        (NewType("Tags", Annotated[set[str], "text"]), set()),
    ],
)
def test_a_collection_with_a_wrapped_type_starts_empty(annotation, empty):
    assert Holder({"x": annotation}).look(lambda self: self.x) == empty


def test_a_collection_that_must_not_be_empty_starts_without_a_value():
    assert not Holder({"x": Annotated[list[int], Meta(min_length=1)]}).look(lambda self: hasattr(self, "x"))


def test_single_values_are_in_the_hash_of_the_object():
    one = Holder({"x": Annotated[dict[str, int], "text"]})
    one.change(lambda self: self.x.update(a=1))
    assert one.keys() == ["Holder"]


@pytest.mark.parametrize(
    ("annotation", "advice"),
    [
        (Counter[str], "declare it as a `dict"),
        (defaultdict[str, int], "declare it as a `dict"),
        (deque[int], "declare it as a `list"),
        (Final[dict[str, int]], "remove `Final`"),
    ],
)
def test_the_error_for_an_unusable_type_says_what_to_declare(annotation, advice):
    with pytest.raises(SettingError, match=advice):
        Holder({"x": annotation})


def test_a_decorator_above_command_is_refused():
    def logged(method):
        return wraps(method)(lambda self: method(self))

    with pytest.raises(SettingError, match="add needs @command above its other decorators"):
        Holder({}, add=logged(logged(command(lambda self: None))))


@pytest.mark.parametrize("as_instance", [True, False])
def test_autospec_has_both_ways_to_call_a_method(as_instance):
    class Bank(Replicated):
        @command
        def pay(self, amount: int) -> int:
            return amount

    bank = mock.create_autospec(Bank, instance=as_instance)
    bank.pay.return_value = 1
    bank.pay.blocking.return_value = 2
    assert (asyncio.run(bank.pay(5)), bank.pay.blocking(amount=5)) == (1, 2)
    bank.pay.assert_awaited_once_with(5)
    bank.pay.blocking.assert_called_once_with(5)


def test_a_caller_can_mock_a_method():
    tally = Tally.in_memory()
    with mock.patch.object(tally, "add") as add:
        add.blocking.return_value = 7
        assert tally.add.blocking() == 7
    assert tally.add.blocking() == 1


def test_a_method_cannot_replace_a_method():
    with pytest.raises(AttributeError, match="no field 'query'"):
        Holder({}).assign(query=None)


def test_a_closed_connection_cannot_be_entered_again():
    context = Tally.connect("127.0.0.1:1")  # It would connect only at the first call.
    with context:
        pass
    for enter in (context.start, lambda: asyncio.run(context.__aenter__())):
        with pytest.raises(RuntimeError, match=r"call Tally\.connect"):
            enter()
