"""A leader can tell that a request is already in its log, or has been executed."""

from tfraft.store import Store, codec
from tfraft.store.envelope import CommandEnvelope, Registration, numbers_in
from tfraft.store.sessions import Sessions

INCR = codec.encode([b"INCR", b"n"])


def test_numbers_of_an_entry_are_those_of_its_envelope():
    envelopes = CommandEnvelope(1, INCR, 5, 7, 6), CommandEnvelope(1, INCR * 9)
    assert [numbers_in(envelope.encode()) for envelope in envelopes] == [(5, 7), ()]


def test_sessions_have_the_outcomes_of_executed_requests_only():
    sessions = Sessions(Store())
    sessions.register(5, Registration(1, 1000, 10).encode())
    sessions.apply(CommandEnvelope(1, INCR, 5, 7, 6).encode())
    assert [sessions.has_outcome(*numbers) for numbers in ((5, 7), (5, 6), (4, 7))] == [True, False, False]


def test_the_stored_outcome_is_that_of_the_execution():
    sessions = Sessions(Store())
    sessions.register(5, Registration(1, 1000, 10).encode())
    outcome = sessions.apply(CommandEnvelope(1, INCR, 5, 7, 6).encode())
    assert sessions.stored_outcome(5, 7) == outcome


def test_session_has_ended_only_if_it_is_missing_and_a_later_one_exists():
    sessions = Sessions(Store())
    assert not sessions.has_ended(5)
    for index in (5, 6, 7):
        sessions.register(index, Registration(1, 1000, 2).encode())
    assert [sessions.has_ended(client_id) for client_id in (5, 6, 7, 8)] == [True, False, False, False]


def test_request_is_refused_forever_if_it_was_acknowledged_or_its_session_has_ended():
    sessions = Sessions(Store())
    sessions.register(5, Registration(1, 1000, 10).encode())
    sessions.apply(CommandEnvelope(1, INCR, 5, 7, 6).encode())
    requests = [(4, 1), (5, 5), (5, 6), (5, 7), (6, 1)]
    assert [request for request in requests if sessions.refuses_forever(*request)] == [(4, 1), (5, 5)]
