"""The users file: its content, and changes while a server runs."""

import asyncio
import logging
import threading
from pathlib import Path

import pytest

from tests.support.people import ROLES, cheap, password_of, users, users_file
from tests.support.recorder import DEADLINE_S, eventually, run
from tests.support.systems import needs_unix
from tfraft.adapters.security import users as users_module
from tfraft.adapters.security.passwords import hash_password, matches
from tfraft.adapters.security.rank import Rank
from tfraft.adapters.security.users import User, Users, read_users, write_users
from tfraft.errors import SettingError


@pytest.fixture(autouse=True)
def _cheap(monkeypatch: pytest.MonkeyPatch) -> None:
    cheap(monkeypatch)
    monkeypatch.setattr(users_module, "REFRESH_INTERVAL_S", 0.0)


def test_users_file_round_trips(tmp_path: Path) -> None:
    path = users_file(tmp_path / "users.toml")
    read = read_users(path)
    assert {name: user.rank for name, user in read.items()} == ROLES
    assert write_users(read.values()) == path.read_bytes()


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("format = 1", None),
        ("format = 2", "is not a file of users: wrong at `$.format`"),
        ("ada = 'secret'", "is not a file of users"),
        ('format = 1\n[users.ada]\nrole = "node"\npassword = "x"', "wrong at `$.users[...].role`"),
        ('format = 1\n[users.ada]\nrole = "read"\npassword = "my secret"', "wrong at `$.users[...].password`"),
        ('format = 1\n[users."a b"]\nrole = "read"\npassword = "x"', "is not a file of users"),
        ("format = 1\n\n[users.ada]\npassword = my secret", "is not a file of users: wrong in line 4"),
        ("format = 1\r\n[users.secret]\r\n[users.secret]", "wrong in line 3"),  # tomllib would quote the name.
        ("\0", "is not a file of users"),
        ("a = " + "[" * 50_000, "is not a file of users"),
    ],
)
def test_error_for_an_invalid_users_file_does_not_contain_secrets(text: str, said: str | None, tmp_path: Path) -> None:
    path = tmp_path / "users.toml"
    path.touch(0o600)
    path.write_text(text, encoding="utf-8", newline="")
    if said is None:
        assert read_users(path) == {}
        return
    with pytest.raises(SettingError) as error:
        read_users(path)
    assert said in str(error.value)
    assert "secret" not in str(error.value)


@pytest.mark.parametrize("mode", [0o644, 0o640, 0o602])
@needs_unix("Windows has no modes of files")
def test_users_file_that_others_can_access_is_refused(mode: int, tmp_path: Path) -> None:
    path = users_file(tmp_path / "users.toml")
    path.chmod(mode)
    if mode == 0o640 and path.stat().st_uid == 0:
        # Members of the group of root may read it, because containers receive secrets in this way.
        assert read_users(path)
        return
    with pytest.raises(SettingError, match=r"other users than its owner can access it .*chmod 600"):
        read_users(path)


def test_correct_password_is_verified_only_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    looked: list[bytes] = []

    def look(password: bytes, kept: str) -> bool:
        looked.append(password)
        return matches(password, kept)

    monkeypatch.setattr(users_module, "matches", look)

    async def story() -> None:
        ours, secret = users(tmp_path), password_of("ada").encode()
        for user in await asyncio.gather(*(ours.login("ada", secret, "a") for _ in range(9))):
            assert user is not None
            assert user.rank is Rank.ADMIN
        assert ours.start_login("ada", secret, "b").result() is not None
        assert looked == [secret]

    run(story())


def test_file_without_second_passwords_has_only_the_fields_that_earlier_releases_accept():
    assert write_users([User("ada", Rank.READ, "x")]) == b'format = 1\n\n[users."ada"]\nrole = "read"\npassword = "x"\n'


async def test_login_stays_current_as_long_as_the_user_has_its_password(tmp_path):
    old, new = hash_password(b"old"), hash_password(b"new")

    def give(*hashes):
        (tmp_path / "next").touch(0o600)
        (tmp_path / "next").write_bytes(write_users([User("ada", Rank.READ, *hashes)]))
        return (tmp_path / "next").replace(tmp_path / "users.toml")

    ours = Users(give(old))
    first, too_early = [await ours.login("ada", password, "a") for password in (b"old", b"new")]
    give(old, new)
    logins = [first, await ours.login("ada", b"old", "a"), await ours.login("ada", b"new", "a")]
    assert (too_early, [*map(ours.is_current, logins)]) == (None, [True, True, True])
    give(new)
    assert [*map(ours.is_current, logins)] == [False, False, True]
    assert await ours.login("ada", b"old", "a") is None


def test_wrong_password_takes_as_many_checks_for_each_name(tmp_path, monkeypatch):
    path, checks = users_file(tmp_path / "users.toml"), []
    path.write_bytes(path.read_bytes() + b'new_password = "%b"\n' % hash_password(b"new").encode())
    monkeypatch.setattr(users_module, "matches", lambda password, _: checks.append(password))

    async def story():
        for name in ("ada", "rita", "unknown"):
            await Users(path).login(name, name.encode(), "a")

    run(story())
    assert checks == [b"ada", b"ada", b"rita", b"rita", b"unknown", b"unknown"]


def test_changes_of_the_users_file_take_effect(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.INFO)

    async def story() -> None:
        ours, secret = users(tmp_path), password_of("rita").encode()
        rita = await ours.login("rita", secret, "a")
        assert rita is not None
        assert ours.is_current(rita)
        users_file(tmp_path / "new", {"rita": Rank.ADMIN}).replace(tmp_path / "users.toml")
        assert not ours.is_current(rita)
        assert ours.names() == ["rita"]
        (tmp_path / "users.toml").write_text("format = 7", encoding="utf-8")
        assert ours.names() == ["rita"]

    run(story())
    assert any(
        message.startswith("the new users are invalid, and the old ones remain in use") for message in caplog.messages
    )


def test_missing_users_file_is_an_error(tmp_path: Path) -> None:
    with pytest.raises(SettingError, match="cannot be read: No such file"):
        Users(tmp_path / "none")


def test_check_of_a_password_outlives_a_client_that_gives_up(tmp_path, monkeypatch):
    checks, may_end = [], threading.Event()
    monkeypatch.setattr(users_module, "matches", lambda *args: checks.append(args) or may_end.wait(DEADLINE_S))

    async def story():
        ours = users(tmp_path)
        first = asyncio.create_task(ours.login("ada", b"secret", "a"))
        await eventually(lambda: checks)
        first.cancel()
        may_end.set()
        assert (await ours.login("ada", b"secret", "a")).name == "ada"

    run(story())
    assert len(checks) == 1
