"""A value that is loaded from files, and again when they change."""

import logging
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Final

from tfraft.adapters.security.secret_files import file_version
from tfraft.errors import SettingError

logger = logging.getLogger(__name__)

RETRY_INTERVAL_S: Final = 1.0
"""Refused files are tried again at this interval, even if unchanged: the cause may be a directory, or the clock."""


class Reloading[T]:
    """Holds the `value` that `load` creates from the files at `paths`. `what` names their contents in the log.

    `load` gets the value in use, or None on the first call, and raises `SettingError` to refuse the files. On the first
    call, that error is passed on. Later, the previous value stays in use, and `refusal` has the reason."""

    def __init__(self, what: str, paths: Sequence[Path], load: Callable[[T | None], T]) -> None:
        self._what = what
        self._paths = paths
        self._load = load
        self._file_version = file_version(*paths)
        self._retry_at_s = 0.0
        self.value = load(None)
        self.version = 0
        """Increases whenever the files are loaded again."""
        self.refusal = ""

    def refresh(self) -> bool:
        """Load the files if they have changed, or were refused. Returns whether there is a new value."""
        must_retry = bool(self.refusal) and time.monotonic() >= self._retry_at_s
        if must_retry or file_version(*self._paths) != self._file_version:
            return self._try_loading(logged_refusal=self.refusal)
        return False

    def reload(self) -> bool:
        """Load the files in any case, and log the result. Returns whether there is a new value."""
        return self._try_loading(logged_refusal="")

    def _try_loading(self, logged_refusal: str) -> bool:
        self._file_version = file_version(*self._paths)
        self._retry_at_s = time.monotonic() + RETRY_INTERVAL_S
        try:
            value = self._load(self.value)
            if file_version(*self._paths) != self._file_version:
                raise SettingError("the files changed while they were being read")
        except SettingError as error:
            self.refusal = str(error)
            if self.refusal != logged_refusal:
                logger.error("the new %s are invalid, and the old ones remain in use: %s", self._what, error)
            return False
        self.value = value
        self.version += 1
        self.refusal = ""
        logger.info("reloaded the %s: %s", self._what, ", ".join(map(str, self._paths)))
        return True
