"""Models with aliases mean the same with all versions of pydantic, whichever has stored or sent them."""

import json
from pathlib import Path

import msgspec
import pydantic
import pydantic.v1
import pytest
from pydantic import AliasChoices, AliasPath, BaseModel, Field

from tests.objects.holder import Holder, echoing
from tests.objects.recorded_models import VALUES, Camel, as_field, codecs_for, field_for, recording_of
from tests.support.systems import TAKES_SECONDS
from tfraft import SettingError, TypeMismatch
from tfraft.objects.values.codec import SEPARATOR, ValueCodec
from tfraft.objects.values.losses import differences

pytestmark = TAKES_SECONDS

RECORDINGS = {
    file.stem: json.loads(file.read_text(encoding="utf-8"))
    for file in sorted(Path(__file__).with_name("recorded").glob("*.json"))
}


def recorded(use):
    return [
        pytest.param(*VALUES[name], case[use], id=f"{writer} {name}")
        for writer, cases in RECORDINGS.items()
        for name, case in cases.items()
        if use in case
    ]


def holder_with(annotation, hashes):
    holder = field_for(annotation)
    for key, entries in hashes.items():
        for name, data in entries.items():
            holder.run("HSET", key, name, data)
    return holder


@pytest.mark.parametrize(("annotation", "value", "hashes"), recorded("hashes"))
def test_stored_model_is_read_with_its_values(annotation, value, hashes):
    holder = holder_with(annotation, hashes)
    assert holder.look(lambda self: {key: self.x[key] for key in as_field(value)}) == as_field(value)


@pytest.mark.parametrize("writer", RECORDINGS)
def test_assignment_replaces_the_entry_of_a_stored_key(writer):
    holder = holder_with(dict[Camel, int], RECORDINGS[writer]["key"]["hashes"])
    holder.change(lambda self: self.x.update({Camel(creditLimit=500): 3}))
    assert holder.look(lambda self: self.x.copy()) == {Camel(creditLimit=500): 3, Camel(creditLimit=7): 2}


@pytest.mark.parametrize(("annotation", "value", "packed"), recorded("result"))
def test_result_is_read_with_its_values(annotation, value, packed):
    assert codecs_for(annotation)["result"].unpack(packed.encode()) == value


@pytest.mark.parametrize(("annotation", "value", "packed"), recorded("argument"))
def test_argument_is_read_with_its_values(annotation, value, packed):
    assert codecs_for(annotation)["argument"].unpack(packed.encode()) == value


@pytest.mark.parametrize(("annotation", "value", "packed"), recorded("argument"))
def test_aliases_in_an_argument_do_not_count_as_dropped(annotation, value, packed):
    parsed = msgspec.json.decode(packed.encode().partition(SEPARATOR)[0])
    assert not any(difference.dropped for difference in differences(parsed, value, "value"))


@pytest.mark.parametrize("name", [name for name in VALUES if name != "key"])
def test_model_passes_through_a_call(name):
    annotation, value = VALUES[name]
    assert echoing(annotation).echo.blocking(value) == value


@pytest.mark.parametrize("name", VALUES)
def test_stored_entries_do_not_depend_on_the_version_of_pydantic(name):
    def entries(recording):
        return {key: one for key, one in recording["hashes"].items() if key != "tf-raft:object:Holder"}

    assert entries(recording_of(*VALUES[name])) == entries(RECORDINGS["0.4.0-pydantic-2.10.6"][name])


@pytest.mark.parametrize("text", ['{"creditLimit": 5}', '{"credit_limit": 5}', r'{"credit\u004cimit": 5}'])
def test_redis_client_may_use_the_name_or_the_alias(text):
    assert echoing(Camel).from_json(text) == Camel(creditLimit=5)


def test_redis_client_may_not_use_both_the_name_and_the_alias():
    with pytest.raises(TypeMismatch, match="has no attribute"):
        echoing(Camel).from_json('{"creditLimit": 5, "credit_limit": 6}')


@pytest.mark.parametrize("alias", [AliasChoices("balance", "credits"), AliasPath("old", "credits")])
def test_validation_alias_finds_a_stored_value(alias):
    class Account(BaseModel):
        balance: int = Field(0, validation_alias=alias)

    assert ValueCodec("x", Account).decode(b'{"credits":60,"old":{"credits":60}}').balance == 60


def test_model_of_an_unsupported_version_is_refused(monkeypatch):
    monkeypatch.setattr(pydantic, "VERSION", "2.11.7")
    with pytest.raises(SettingError, match=r"`Camel` needs pydantic 2\.12 or newer, not 2\.11\.7"):
        Holder({"x": list[Camel]})


def test_model_of_pydantic_1_is_refused():
    class Account(pydantic.v1.BaseModel):
        balance: int = 0

    with pytest.raises(SettingError, match=r"`Account` needs pydantic 2\.\d+ or newer, not pydantic\.v1"):
        Holder({"x": list[Account]})
