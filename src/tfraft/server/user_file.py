"""Changes the file of users atomically, readable only by its owner."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tfraft.adapters.state.files import Files, reason_of, replace_file, resolve_links
from tfraft.errors import SettingError
from tfraft.security.users import User, read_users, write_users
from tfraft.system.files import changing


def users_in(path: Path) -> dict[str, User]:
    """The users in the file at `path`, by name; none if there is no such file. Raises `SettingError`."""
    if path.exists() and not path.is_file():  # Writing would replace a device, and reading a pipe would block.
        raise SettingError(f"{path} is not a regular file, which users need   (--users users.toml)")
    return read_users(path) if path.exists() else {}


@contextmanager
def edit_users(path: Path) -> Iterator[dict[str, User]]:
    """Like `users_in`, but changes that the block makes are written at its end; if it raises, the file stays as it was.

    Other changes wait meanwhile."""
    try:
        target = resolve_links(path)
        with changing(target):
            users = users_in(path)
            yield users
            replace_file(Files(), target, write_users(users.values()))
    except OSError as error:
        raise SettingError(f"{path} cannot be written: {reason_of(error)}") from None
