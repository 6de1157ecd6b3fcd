"""The fields of tf-raft's exceptions."""

import copy

import pytest

from tfraft import SettingError, TfRaftError


def test_message_ends_with_the_remedy():
    assert str(SettingError("no port", remedy="--port 7")) == "no port   (--port 7)"


@pytest.mark.parametrize("remedy", ["", "--port 7"])
def test_reason_and_remedy_survive_a_copy(remedy):
    error = copy.copy(SettingError("no port   (as typed)", remedy=remedy))
    assert (error.reason, error.remedy) == ("no port   (as typed)", remedy)


def test_subclass_may_have_a_reason_of_its_own():
    class Declined(TfRaftError):
        def __init__(self, reason):
            super().__init__("declined", 2)
            self.reason = reason

    assert vars(Declined(7)) == {"reason": 7}
