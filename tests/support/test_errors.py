"""The fields of tf-raft's exceptions."""

import pickle

import pytest

from tfraft import CorruptState, NotLeader, SettingError, TfRaftError
from tfraft.adapters.state.json_format import refuse_damaged
from tfraft.adapters.state.wal.segment import CorruptLog


def test_message_ends_with_the_remedy():
    assert str(SettingError("no port", remedy="--port 7")) == "no port   (--port 7)"


@pytest.mark.parametrize("remedy", ["", "--port 7"])
def test_reason_and_remedy_survive_pickling(remedy):
    error = pickle.loads(pickle.dumps(SettingError("no port   (as typed)", remedy=remedy)))  # noqa: S301
    assert (error.reason, error.remedy) == ("no port   (as typed)", remedy)


@pytest.mark.parametrize("error", [NotLeader("n2"), CorruptLog("1.wal", 9, 3, "wrong checksum")], ids=["leader", "log"])
def test_error_that_composes_its_message_survives_pickling(error):
    copied = pickle.loads(pickle.dumps(error))  # noqa: S301
    assert str(copied) == str(error)
    assert vars(copied) == vars(error)


def test_damaged_file_is_described_without_advice_and_without_the_link():
    with pytest.raises(CorruptState) as raised:
        refuse_damaged("n1.json", "it is empty")
    assert raised.value.damage == "n1.json is damaged: it is empty"
    assert str(raised.value) == f"{raised.value.without_link}: see docs/backup.md#what-is-left"


def test_damage_is_the_whole_message_if_that_has_no_advice():
    error = CorruptState("row 7 is missing")
    assert error.damage == "row 7 is missing"
    assert error.without_link == "row 7 is missing"


def test_subclass_may_have_a_reason_of_its_own():
    class Declined(TfRaftError):
        def __init__(self, reason):
            super().__init__("declined", 2)
            self.reason = reason

    assert vars(Declined(7)) == {"reason": 7}
