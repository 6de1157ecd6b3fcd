"""Changes of the file of users at the same time do not undo each other."""

from concurrent.futures import ThreadPoolExecutor
from threading import Barrier

import pytest

from tests.support.people import cheap, users_file
from tfraft.adapters.security.passwords import hash_password
from tfraft.adapters.security.rank import Rank
from tfraft.adapters.security.users import User, read_users
from tfraft.cli.commands.user import edit_users

NAMES = [f"user{number}" for number in range(8)]


@pytest.mark.parametrize("exists", [True, False])
def test_concurrent_changes_all_take_effect(tmp_path, monkeypatch, exists):
    cheap(monkeypatch)
    path, start = tmp_path / "users.toml", Barrier(len(NAMES))
    if exists:
        users_file(path, {"removed": Rank.ADMIN})

    def change(name):
        start.wait()
        with edit_users(path) as users:
            users[name] = User(name, Rank.READ, hash_password(b"secret"))
            if name == NAMES[0]:
                users.pop("removed", None)

    with ThreadPoolExecutor(len(NAMES)) as threads:
        list(threads.map(change, NAMES))
    assert sorted(read_users(path)) == NAMES
    assert list(tmp_path.iterdir()) == [path]
