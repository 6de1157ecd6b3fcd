"""A file of users for tests, with passwords that are fast to check."""

from pathlib import Path

import pytest

from tfraft.adapters.security import passwords
from tfraft.adapters.security.passwords import hash_password
from tfraft.adapters.security.rank import Rank
from tfraft.adapters.security.users import User, Users, write_users

ROLES = {"rita": Rank.READ, "will": Rank.WRITE, "ada": Rank.ADMIN}


def cheap(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make scrypt fast for new passwords."""
    monkeypatch.setattr(passwords, "COST_LOG2", 10)


def password_of(name: str) -> str:
    return f"secret of {name}"


def users_file(path: Path, roles: dict[str, Rank] = ROLES) -> Path:
    """Write these users to `path`."""
    path.touch(0o600)
    path.write_bytes(
        write_users(User(name, rank, hash_password(password_of(name).encode())) for name, rank in roles.items())
    )
    return path


def users(directory: Path, roles: dict[str, Rank] = ROLES) -> Users:
    """Create these users."""
    return Users(users_file(directory / "users.toml", roles))
