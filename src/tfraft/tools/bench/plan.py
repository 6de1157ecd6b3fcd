"""The settings of `tf-raft bench`, and their validation. Each error is one sentence that says what to type instead."""

import math
import re
from typing import Final

from tfraft.adapters.network.access.credentials import NO_CREDENTIALS, Credentials
from tfraft.errors import SettingError
from tfraft.support.record import record
from tfraft.support.terminal.escapes import escaped

KEY_PREFIX: Final = "bench:"
"""The prefix of all keys that a load uses."""
MAX_DURATION_S: Final = 86_400.0
MAX_CLIENTS: Final = 10_000
MAX_KEYS: Final = 10_000_000
MAX_BYTES_IN_FLIGHT: Final = 2**30
_UNITS_S: Final = {"": 1.0, "ms": 0.001, "s": 1.0, "m": 60.0, "h": 3600.0}
_READ_MODES: Final = "linearizable, lease, follower or stale:SECONDS"


@record
class LoadPlan:
    """The settings of one load. `key_size` is in bytes and includes the prefix; `reads` is the fraction of reads.

    `rate` is the number of requests per second, however slow the answers are. If it is None, each client keeps
    `pipeline` requests pending. `fill` writes every key before the load, and `keep` leaves the keys in the store
    afterwards."""

    addresses: tuple[str, ...]
    clients: int = 50
    pipeline: int = 1
    keys: int = 100_000
    key_size: int | None = None
    value_size: int = 100
    reads: float = 0.0
    read_mode: str | None = None
    duration_s: float = 10.0
    rate: float | None = None
    fill: bool = False
    keep: bool = False
    credentials: Credentials = NO_CREDENTIALS

    @property
    def width(self) -> int:
        """The number of digits in a key."""
        return max(len(str(self.keys - 1)), (self.key_size or 0) - len(KEY_PREFIX))

    @property
    def key_bytes(self) -> int:
        """The length of a key in bytes."""
        return len(KEY_PREFIX) + self.width

    @property
    def handshake(self) -> list[tuple[str, ...]]:
        """The commands that each connection sends before its first request."""
        commands: list[tuple[str, ...]] = [("PING",)]
        if self.read_mode:
            commands.append(("READMODE", *self.read_mode.split(":")))
        return commands


def validate_plan(plan: LoadPlan) -> LoadPlan:
    """The plan, if it is valid. Raises SettingError."""
    _check_range("--clients", plan.clients, 1, MAX_CLIENTS)
    _check_range("--pipeline", plan.pipeline, 1, 100_000)
    _check_range("--keys", plan.keys, 1, MAX_KEYS)
    _check_range("--value-size", plan.value_size, 0, 512 * 2**20)
    min_key_bytes = len(KEY_PREFIX) + len(str(plan.keys - 1))
    if plan.key_size is not None:
        _check_range("--key-size", plan.key_size, min_key_bytes, 65_536)
    if plan.clients * plan.pipeline * plan.value_size > MAX_BYTES_IN_FLIGHT:
        raise SettingError(
            "these clients would have more than 1 GiB in flight: use fewer clients, or a smaller --pipeline or "
            "--value-size"
        )
    if not 0 <= plan.reads <= 1:
        raise SettingError(f"--reads must be from 0 to 1, not {plan.reads:g}", remedy="--reads 0.9")
    if plan.rate is not None and not 0 < plan.rate <= 10_000_000:
        raise SettingError(f"--rate must be above 0 and at most 10000000 requests per second, not {plan.rate:g}")
    if plan.read_mode is not None:
        _check_read_mode(plan.read_mode)
    return plan


def seconds_in(text: str) -> float:
    """The seconds in a text such as 10s, 500ms, 2m or 1h; the default unit is s. Raises SettingError."""
    found = re.fullmatch(r"([0-9]{1,9}(?:\.[0-9]{1,9})?)(ms|s|m|h|)", text.strip().lower())
    seconds = float(found[1]) * _UNITS_S[found[2]] if found else math.nan
    if not 0 < seconds <= MAX_DURATION_S:
        raise SettingError(f'--duration must be at most 24h, such as 10s, 500ms or 2m, not "{escaped(text)}"')
    return seconds


def _check_range(option: str, number: int, least: int, most: int) -> None:
    if not least <= number <= most:
        raise SettingError(f"{option} must be from {least} to {most}, not {number}")


def _check_read_mode(text: str) -> None:
    if not re.fullmatch(r"linearizable|lease|follower|stale:[0-9]{1,9}(\.[0-9]{1,9})?", text):
        raise SettingError(f'--read-mode must be {_READ_MODES}, not "{escaped(text)}"', remedy="--read-mode stale:5")
