"""What requests say about their caller, and how long it waits."""

from dataclasses import fields, replace

import pytest

from tfraft.core.requests import Caller, ClientBatch, ClientQuery, ClientRequest, RegisterClient, states_timeout

TIMED = [ClientRequest(b"a", timeout_s=1.0), ClientQuery(b"a", timeout_s=1.0)]
UNTIMED = [ClientRequest(b"a"), ClientQuery(b"a"), RegisterClient()]


@pytest.mark.parametrize(("calls", "expected"), [(TIMED, True), (UNTIMED, False)])
def test_a_batch_states_a_timeout_if_its_first_request_does(calls, expected):
    requests = [*calls, *(ClientBatch((call,)) for call in calls)]
    assert set(map(states_timeout, requests)) == {expected}


@pytest.mark.parametrize("kind", [ClientQuery, ClientBatch])
def test_a_request_keeps_all_its_fields_when_it_gets_a_caller(kind):
    names = [field.name for field in fields(kind)]
    request = kind(*names)
    caller = Caller()
    actual, expected = request.read_from(caller), replace(request, caller=caller)
    assert [getattr(actual, name) for name in names] == [getattr(expected, name) for name in names]


def test_an_empty_batch_states_no_timeout():
    assert not states_timeout(ClientBatch(()))
