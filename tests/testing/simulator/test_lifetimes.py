"""The model of session expiry (§6.3), which also checks that all servers use the same time."""

from dataclasses import replace
from unittest.mock import patch

import pytest

from tfraft.store.envelope import CommandEnvelope, Registration
from tfraft.store.session import Outcome, OutcomeKind
from tfraft.store.sessions import Sessions
from tfraft.testing.simulator.plan import draw_plan
from tfraft.testing.simulator.seeds import run_plan
from tfraft.testing.simulator.state_machine_checker import SessionExpiryModel
from tfraft.testing.simulator.trace import Trace

pytestmark = pytest.mark.slow

DONE, EXPIRED = Outcome(OutcomeKind.DONE), Outcome(OutcomeKind.EXPIRED)
SEEDS = 10


def opened(*client_ids, max_sessions=10):
    """Sessions of these clients, opened at 0 with a timeout of 100 ms."""
    session_expiry = SessionExpiryModel()
    for client_id in client_ids:
        registration = Registration(0, 100, max_sessions).encode()
        session_expiry.opened(registration, Outcome(OutcomeKind.DONE, b"%d" % client_id), 0)
    return session_expiry


def use(session_expiry, client_id, time_ms, outcome=DONE):
    return session_expiry.used(CommandEnvelope(time_ms, b"", client_id, 1).encode(), outcome, time_ms)


def test_session_lives_while_it_is_used_within_its_timeout():
    session_expiry = opened(7)
    assert [use(session_expiry, 7, time_ms) for time_ms in (100, 200)] == ["", ""]
    assert use(session_expiry, 7, 301, EXPIRED) == ""


@pytest.mark.parametrize(
    ("time_ms", "outcome", "facts"),
    [
        (100, EXPIRED, "session 7 should still be open, but its request is refused"),
        (101, DONE, "session 7 has ended, but its request is accepted"),
    ],
)
def test_session_that_ends_too_early_or_too_late_is_reported(time_ms, outcome, facts):
    assert use(opened(7), 7, time_ms, outcome) == facts


def test_least_recently_used_session_ends_at_the_limit():
    session_expiry = opened(7, 8, max_sessions=2)
    use(session_expiry, 7, 1)
    session_expiry.opened(Registration(2, 100, 2).encode(), Outcome(OutcomeKind.DONE, b"9"), 2)
    assert [use(session_expiry, client_id, 3, outcome) for client_id, outcome in ((7, DONE), (8, EXPIRED))] == ["", ""]


def test_command_without_a_session_is_not_checked():
    assert use(opened(), 0, 1) == ""


def with_timeout(timeout_ms):
    """Makes all sessions end after this time without a request, whatever their own timeout is."""
    advance = Sessions._advance

    def advance_with_timeout(sessions, time_ms):
        for session in sessions._sessions.values():
            session.timeout_ms = timeout_ms
        advance(sessions, time_ms)

    return patch.object(Sessions, "_advance", advance_with_timeout)


def sessions_that_end_when_they_are_used():
    return with_timeout(50)


def sessions_that_never_end():
    return with_timeout(10**9)


@pytest.mark.parametrize("bug", [sessions_that_end_when_they_are_used, sessions_that_never_end])
def test_random_seeds_detect_sessions_that_end_at_a_wrong_time(bug):
    def violation_of(seed):
        plan = draw_plan(seed, duration_s=15.0)
        settings = replace(plan.settings, session_timeout_s=1.0)
        return run_plan(replace(plan, sessions=1.0, settings=settings), Trace()).violation

    with bug():
        rules = (violation.rule for violation in map(violation_of, range(SEEDS)) if violation is not None)
        assert "a session ends when it was not used for its timeout" in rules
