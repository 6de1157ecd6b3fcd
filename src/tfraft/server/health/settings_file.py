"""Notices that the settings file of a running server has changed, which takes effect only at its next start."""

import os
import socket
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Final

from tfraft.adapters.network.wire.names import host_of
from tfraft.adapters.security.secret_files import file_version
from tfraft.errors import SettingError
from tfraft.node.reporting.status import SetupProblem
from tfraft.server.access import Guards
from tfraft.server.config.addresses import is_ip_address
from tfraft.server.config.settings import SETTINGS, ServeSettings
from tfraft.server.health.setup_checks import restart_fails
from tfraft.server.node_storage import StateKind, state_file
from tfraft.support.record import record

_FIRST_START_SETTINGS: Final = ("join", "founders")
"""These may change without a restart, because a server with data has no need for them."""


@record
class SettingsFile:
    """The file of `--config`. `read` returns the settings that a start would have now, or raises SettingError."""

    path: Path
    read: Callable[[], ServeSettings]


class SettingsFileCheck:
    """Compares a `file` with the settings that the server has `loaded`."""

    def __init__(self, file: SettingsFile, loaded: ServeSettings) -> None:
        self._file = file
        self._loaded = loaded
        self._matching_version: object = None
        """The `file_version` of the file when it last matched the loaded settings."""

    def problems(self) -> Iterator[SetupProblem]:
        """A problem if a restart would fail, or would change a setting."""
        version = file_version(self._file.path)
        if version == self._matching_version:
            return
        try:
            changed = self._changed_keys()
        except SettingError as error:
            yield restart_fails(f"It still has its previous settings, because {error}.")
            return
        if not changed:
            self._matching_version = version
            return
        yield SetupProblem(
            "restart-needed",
            "has not loaded its changed settings",
            f"{self._file.path} has changed since the start: {', '.join(changed)}.",
            "Restart the server, or undo the change. Restart one server at a time.",
        )

    def _changed_keys(self) -> list[str]:
        """Raises SettingError if the settings, or the files that they name, cannot be used."""
        current = self._file.read()
        keys = [key for key in SETTINGS if key not in _FIRST_START_SETTINGS]
        changed = [key for key in keys if getattr(current, key) != getattr(self._loaded, key)]
        if "id" in changed:
            raise SettingError(f"{self._file.path} now has the id {current.id}")
        if "data_dir" in changed and not _has_data(current):
            raise SettingError(f"the new data_dir {current.data_dir} does not have the data of {current.id}")
        for key in ("listen", "resp_listen", "http_listen"):
            if key in changed:
                _check_is_local(key, getattr(current, key))
        if changed:
            Guards.of(current)  # Raises SettingError if the certificates or the users cannot be loaded.
        return changed


def _has_data(settings: ServeSettings) -> bool:
    return os.path.exists(state_file(StateKind.WAL, settings.data_path, settings.id))


def _check_is_local(key: str, address: str | None) -> None:
    """Raise SettingError if this machine does not have the IP address. Names are skipped: a lookup could block."""
    host = host_of(address or "")
    if not is_ip_address(host):
        return
    try:
        with socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET) as trial:
            trial.bind((host, 0))
    except OSError:
        raise SettingError(f"the new {key} has {host}, which is not an address of this machine") from None
