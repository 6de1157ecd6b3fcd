"""Client sessions (§6.3) execute a repeated request once, and an invalid one not at all."""

import pytest

from tests.store.session_lab import Appender, apply, done, expired, register
from tfraft.store import Store, codec
from tfraft.store.envelope import CommandEnvelope, Registration
from tfraft.store.session import Outcome, OutcomeKind
from tfraft.store.sessions import Sessions


def test_a_command_without_a_session_is_executed_each_time(sessions: Sessions) -> None:
    assert [apply(sessions, b"a"), apply(sessions, b"a")] == [done(1), done(2)]


def test_the_client_id_is_the_index_of_the_registration(sessions: Sessions) -> None:
    assert sessions.register(17, Registration(1, 100, 10).encode()) == Outcome(OutcomeKind.DONE, b"17")
    assert apply(sessions, b"a", client_id=17) == done(1)


def test_a_repeated_request_gets_the_first_response_and_is_not_executed_again(
    sessions: Sessions, machine: Appender
) -> None:
    """§6.3: linearizability needs that a retried command takes effect once."""
    register(sessions, 5)
    for _ in range(3):
        assert apply(sessions, b"a", client_id=5, sequence_num=1) == done(1)
    assert machine.applied == [b"a"]


def test_requests_of_one_client_may_arrive_in_any_order(sessions: Sessions) -> None:
    """§6.3: a client may have several requests outstanding at a time."""
    register(sessions, 5)
    outcomes = {number: apply(sessions, b"a", 5, number) for number in (3, 1, 2)}
    assert outcomes == {3: done(1), 1: done(2), 2: done(3)}
    assert {number: apply(sessions, b"a", 5, number) for number in (1, 2, 3)} == outcomes


def test_a_request_in_order_is_not_executed_after_a_later_one(sessions: Sessions) -> None:
    register(sessions, 1)
    outcomes = [sessions.apply(CommandEnvelope(0, b"x", 1, number, 0, True).encode()) for number in (1, 3, 1, 2, 4)]
    refused = Outcome(OutcomeKind.REFUSED, reason="a later request of the session has been executed")
    assert outcomes == [done(1), done(2), done(1), refused, done(3)]


def test_sessions_do_not_share_sequence_numbers(sessions: Sessions) -> None:
    register(sessions, 5)
    register(sessions, 6)
    assert [apply(sessions, b"a", client, 1) for client in (5, 6, 5, 6)] == [done(1), done(2), done(1), done(2)]


def test_a_request_of_an_unknown_session_is_not_executed(sessions: Sessions, machine: Appender) -> None:
    assert apply(sessions, b"a", client_id=5, sequence_num=1) == expired(5)
    assert machine.applied == []


def test_acknowledged_responses_are_deleted_and_their_requests_refused(sessions: Sessions, machine: Appender) -> None:
    register(sessions, 5)
    for number in range(1, 5):
        apply(sessions, b"a", 5, number)
    assert apply(sessions, b"a", 5, 5, lowest=4) == done(5)
    assert apply(sessions, b"a", 5, 4) == done(4)
    for number in range(4):
        assert apply(sessions, b"a", 5, number) == Outcome(
            OutcomeKind.REFUSED,
            b"",
            f"request {number} was acknowledged: responses below 4 are deleted",
        )
    assert apply(sessions, b"a", 5, 6, lowest=7).kind is OutcomeKind.REFUSED
    assert len(machine.applied) == 5


def test_an_acknowledgement_cannot_be_withdrawn(sessions: Sessions) -> None:
    """A delayed request contains an old `lowest_unanswered`."""
    register(sessions, 5)
    apply(sessions, b"a", 5, 10, lowest=10)
    list(sessions.snapshot())
    assert apply(sessions, b"a", 5, 10, lowest=3) == done(1)
    assert apply(sessions, b"a", 5, 9, lowest=3).kind is OutcomeKind.REFUSED


def test_a_failed_command_is_not_executed_again(sessions: Sessions, machine: Appender) -> None:
    """An entry whose application raises must not stop the node."""
    register(sessions, 5)
    failed = Outcome(OutcomeKind.FAILED, b"", "the state machine raised ValueError(b'raise')")
    assert [apply(sessions, b"raise"), apply(sessions, b"raise", 5, 1), apply(sessions, b"raise", 5, 1)] == [failed] * 3
    assert machine.applied == [b"raise"] * 2


def test_a_memory_error_of_the_state_machine_is_raised(
    sessions: Sessions, machine: Appender, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The other servers execute the entry; returning REFUSED would hide that this server has not."""

    def fail(command: bytes) -> bytes:
        raise MemoryError

    monkeypatch.setattr(machine, "apply", fail)
    register(sessions, 5)
    with pytest.raises(MemoryError):
        apply(sessions, b"a")
    with pytest.raises(MemoryError):
        apply(sessions, b"a", 5, 1)


class UnprintableError(Exception):
    """An error whose text is missing, or cannot be encoded."""

    def __init__(self, text: str | None) -> None:
        self.text = text

    def __repr__(self) -> str:
        if self.text is None:
            raise ValueError("no text")
        return self.text


@pytest.mark.parametrize(
    ("text", "reason"),
    [(None, "UnprintableError"), ("\udc80", "\\udc80"), ("x" * 5000, "x" * 1000)],
    ids=["none", "bad", "long"],
)
def test_the_text_of_any_exception_can_be_stored_in_a_snapshot(
    sessions: Sessions, machine: Appender, text: str | None, reason: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(command: bytes) -> bytes:
        raise UnprintableError(text)

    monkeypatch.setattr(machine, "apply", fail)
    register(sessions, 5)
    outcome = apply(sessions, b"a", 5, 1)
    assert outcome == Outcome(OutcomeKind.FAILED, b"", f"the state machine raised {reason}")
    copy = Sessions(Appender())
    copy.restore(sessions.snapshot())
    assert apply(copy, b"a", 5, 1) == outcome


@pytest.mark.parametrize("data", [b"", b"\0short", b"\1" + bytes(40), b"\x02" + bytes(24), b"\xff" * 60])
def test_an_invalid_command_is_refused_and_changes_nothing(sessions: Sessions, machine: Appender, data: bytes) -> None:
    digest = sessions.digest()
    outcome = sessions.apply(data)
    assert (outcome.kind, outcome.response) == (OutcomeKind.REFUSED, b"")
    assert outcome.reason.startswith("expected a command")
    assert machine.applied == []
    assert sessions.digest() == digest


def test_an_invalid_registration_is_refused_and_changes_nothing(sessions: Sessions) -> None:
    digest = sessions.digest()
    outcome = sessions.register(5, CommandEnvelope(1, b"a").encode())
    assert outcome.kind is OutcomeKind.REFUSED
    assert outcome.reason.startswith("expected a registration")
    assert sessions.digest() == digest


def test_a_query_is_answered_by_the_state_machine(sessions: Sessions, machine: Appender) -> None:
    assert sessions.query(b"what") == b"0 what"
    assert sessions.machine is machine


def test_the_state_machine_receives_log_time_before_the_command() -> None:
    """Expiry depends only on the log."""
    sessions = Sessions(Store())
    apply(sessions, codec.encode([b"SET", b"k", b"v"]), time_ms=10)
    apply(sessions, codec.encode([b"PEXPIRE", b"k", b"10"]), time_ms=10)
    exists = codec.encode([b"EXISTS", b"k"])
    assert sessions.next_deadline_ms() == 20
    assert [sessions.query_at(exists, now_ms) for now_ms in (19, 20)] == [b":1\r\n", None]
    assert apply(sessions, exists, time_ms=19) == Outcome(OutcomeKind.DONE, b":1\r\n")
    register(sessions, 5, time_ms=20)
    assert sessions.query(exists) == b":0\r\n"
    assert sessions.next_deadline_ms() is None


def test_a_state_machine_without_deadlines_never_needs_the_current_time(sessions: Sessions) -> None:
    apply(sessions, b"a", time_ms=10)
    assert sessions.next_deadline_ms() is None
    assert sessions.query_at(b"", 20) is not None


def test_a_query_waits_for_log_time_if_a_state_machine_of_the_user_needs_it():
    class Expiring(Appender):
        def next_deadline_ms(self):
            return 20

        def advance(self, time_ms):
            pass

        def needs_time(self, query, now_ms):
            return now_ms >= 20

    sessions = Sessions(Expiring())
    assert [sessions.query_at(b"q", now_ms) for now_ms in (19, 20)] == [b"0 q", None]


def test_changes_are_those_of_a_state_machine_that_counts_them(sessions, store, run):
    run("SET a 1")
    assert (Sessions(store).changes, sessions.changes) == (1, 0)


def test_a_request_on_a_draft_does_not_change_the_real_session(sessions):
    register(sessions, 5)
    draft = sessions.draft(Appender(), time_ms=0, client_ids=[5, 6])
    assert apply(draft, b"a", client_id=5, sequence_num=1) == done(1)
    assert apply(draft, b"a", client_id=6, sequence_num=1) == expired(6)
    assert draft.has_outcome(5, 1)
    assert not sessions.has_outcome(5, 1)


def test_stored_bytes_add_up_over_all_sessions(sessions):
    for client_id in (5, 6):
        register(sessions, client_id)
    apply(sessions, b"a", 5, 1)
    first_bytes = sessions.stored_bytes
    apply(sessions, b"a", 6, 1)
    assert sessions.stored_bytes == 2 * first_bytes > 0
