"""The hashes of passwords."""

import re

import pytest

from tests.support.people import cheap
from tests.support.systems import takes_long
from tfraft.adapters.security.login import Login
from tfraft.adapters.security.passwords import HASHED_PATTERN, hash_password, matches, unmatchable_hash


@takes_long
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
