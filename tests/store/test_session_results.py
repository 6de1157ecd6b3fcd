"""A session stores only bytes as the result of a command, whatever the state machine returns."""

from types import SimpleNamespace

import pytest

from tfraft.store.envelope import CommandEnvelope
from tfraft.store.session import Outcome, OutcomeKind
from tfraft.store.sessions import Sessions


async def asynchronous():
    return b""


def outcome_of(result):
    return Sessions(SimpleNamespace(apply=lambda command: result())).apply(CommandEnvelope(1, b"x").encode())


@pytest.mark.parametrize(("result", "found"), [(lambda: None, "None"), (str, "str"), (asynchronous, "coroutine")])
def test_a_result_that_is_not_bytes_fails_the_command(result, found):
    reason = f"the state machine raised TypeError('SimpleNamespace.apply must return bytes, not {found}')"
    assert outcome_of(result) == Outcome(OutcomeKind.FAILED, reason=reason)


def test_a_result_that_could_change_is_copied():
    assert type(outcome_of(lambda: bytearray(b"x")).response) is bytes
