"""The hashes of passwords, and the delays after wrong ones."""

import re

import pytest

from tests.support.people import cheap
from tfraft.security.login import Login
from tfraft.security.login_delays import FREE_ATTEMPTS, LONGEST_DELAY_S, MAX_ADDRESSES, RESET_AFTER_S, LoginDelays
from tfraft.security.passwords import HASHED_PATTERN, hash_password, matches, unmatchable_hash


def test_password_matches_only_its_own_hash() -> None:
    kept = hash_password("señor".encode())
    assert re.match(HASHED_PATTERN, kept)
    assert matches("señor".encode(), kept)
    assert not matches(b"senor", kept)


def test_hashes_of_the_same_password_differ(monkeypatch: pytest.MonkeyPatch) -> None:
    cheap(monkeypatch)
    assert hash_password(b"a") != hash_password(b"a")


def test_no_password_matches_an_unknown_user(monkeypatch: pytest.MonkeyPatch) -> None:
    cheap(monkeypatch)
    assert re.match(HASHED_PATTERN, unmatchable_hash())
    assert not any(matches(password, unmatchable_hash()) for password in (b"", bytes(32), b"default"))


@pytest.mark.parametrize(
    "kept",
    [
        "",
        "secret",
        "scrypt$30$8$1$AAAAAAAAAAA=$" + "A" * 43 + "=",  # Its verification would take a day.
        "scrypt$14$8$1$$" + "A" * 43 + "=",
        unmatchable_hash() + "\n",
    ],
)
def test_invalid_hash_is_not_accepted(kept: str) -> None:
    assert not re.match(HASHED_PATTERN, kept)


def test_login_round_trips_through_a_header() -> None:
    login = Login("ada", b"a:b\xff")
    assert Login.in_header(login.header()) == login
    for odd in ("", "Basic", "Basic !!", "Basic YQ==", "Bearer YTpi"):
        assert Login.in_header(odd) is None


def test_login_does_not_show_its_password() -> None:
    assert repr(Login("ada", b"secret")) == "Login(name='ada')"


# --- Wrong passwords ------------------------------------------------------------------------------


def delays_after(times: int, address: str = "a") -> LoginDelays:
    delays = LoginDelays()
    for _ in range(times):
        delays.record_failure(address, 0.0)
    return delays


def test_first_wrong_passwords_cause_no_delay() -> None:
    assert delays_after(FREE_ATTEMPTS - 1).next_attempt_at("a", 0.0) == 0.0


def test_later_passwords_are_delayed_even_if_sent_simultaneously() -> None:
    delays = delays_after(FREE_ATTEMPTS)
    assert [delays.next_attempt_at("a", 0.0) for _ in range(3)] == [0.0, 0.1, 0.2]
    delays.record_failure("a", 0.3)
    assert [delays.next_attempt_at("a", 0.3) for _ in range(3)] == pytest.approx([0.3, 0.5, 0.7])


def test_password_is_refused_if_too_many_are_waiting() -> None:
    delays = delays_after(20)
    turns = [delays.next_attempt_at("a", 0.0) for _ in range(3)]
    assert turns == [0.0, LONGEST_DELAY_S, None]


def test_delay_applies_to_one_address_and_ends_with_a_correct_password() -> None:
    delays = delays_after(20)
    assert delays.next_attempt_at("b", 0.0) == 0.0
    delays.reset("a")
    assert delays.next_attempt_at("a", 0.0) == 0.0


def test_delay_ends_after_a_long_time_without_wrong_passwords() -> None:
    delays = delays_after(20)
    delays.record_failure("a", RESET_AFTER_S + 1)
    assert [delays.next_attempt_at("a", RESET_AFTER_S + 1) for _ in range(2)] == [RESET_AFTER_S + 1] * 2


def test_number_of_remembered_addresses_is_limited() -> None:
    delays = delays_after(20)
    for number in range(MAX_ADDRESSES):
        delays.record_failure(f"b{number}", 0.0)
    assert [delays.next_attempt_at("a", 0.0) for _ in range(2)] == [0.0, 0.0]
