"""Fields whose type is named by a `type` statement."""

from collections.abc import MutableSet

import pydantic
import pytest

from tests.objects.holder import Holder, echoing
from tests.objects.test_state import stored
from tfraft import SettingError

type Stock = dict[str, int]
type Tags = MutableSet[str]
type Row[T] = list[T]
type Tree = dict[str, Tree]
type Json = int | list[Json]
type Itself = Itself
type Optional = Optional | None


@pytest.mark.parametrize(("alias", "empty"), [(Stock, {}), (Tags, set()), (Row[int], [])])
def test_an_alias_of_a_collection_starts_empty(alias, empty):
    assert Holder({"x": alias}).look(lambda self: self.x) == empty


def test_an_alias_of_a_dict_is_stored_as_one_value():
    one = Holder({"x": Stock})
    one.change(lambda self: self.x.update(nails=5))
    assert one.run("HGET", "tf-raft:object:Holder", "x") == b'$11\r\n{"nails":5}\r\n'


@pytest.mark.parametrize("alias", [Tree, Json, Itself, Optional, dict[str, Json]])
@pytest.mark.parametrize("declare", [lambda alias: Holder({"x": alias}), echoing])
def test_an_alias_that_contains_itself_is_refused(alias, declare):
    with pytest.raises(SettingError, match=r"an alias contains itself\. Use a record"):
        declare(alias)


def test_an_alias_in_a_model_may_contain_itself():
    model = pydantic.create_model("Document", body=(Json, ...), more=(pydantic.JsonValue, None))
    assert stored(model, model(body=[1, [2]])).look(lambda self: self.x.body) == [1, [2]]
