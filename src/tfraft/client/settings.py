"""The settings of a client's calls: timeouts, and the consistency of reads."""

import math
import time
from collections.abc import Callable
from dataclasses import field, replace
from typing import Any, Final, Self, cast

from tfraft.client.conversion import decode_bytes
from tfraft.client.request import Request
from tfraft.core.requests import Consistency
from tfraft.errors import SettingError
from tfraft.support.record import record

MAX_ONCE_TTL_S: Final = 10**10
"""About 300 years."""


@record
class CallSettings:
    """Each call takes at most `timeout_s`, and all calls end at `deadline`, on the clock of `time.monotonic`.

    `max_staleness_s` is only for STALE reads. With `decode_responses`, results contain str instead of bytes.
    Idempotency keys are kept for `once_ttl_s`; with None, for 24 hours. Raises SettingError for invalid values."""

    timeout_s: float = 10.0
    deadline: float | None = None
    consistency: Consistency = Consistency.LINEARIZABLE
    max_staleness_s: float = 0.0
    decode_responses: bool = False
    once_ttl_s: float | None = None
    usage: object = field(default=None, repr=False, compare=False)
    """Keeps the connection open (see `dropping.py`)."""

    def __post_init__(self) -> None:
        if not (math.isfinite(self.timeout_s) and self.timeout_s > 0):
            raise SettingError(f"a timeout must be a number of seconds above 0, not {self.timeout_s}")
        if not (math.isfinite(self.max_staleness_s) and self.max_staleness_s >= 0):
            raise SettingError(f"max_staleness_s must be a number of seconds of at least 0, not {self.max_staleness_s}")
        if self.once_ttl_s is not None and not 0 < self.once_ttl_s <= MAX_ONCE_TTL_S:
            limits = f"above 0 and at most {MAX_ONCE_TTL_S:,}"
            raise SettingError(f"once_ttl_s must be a number of seconds {limits}, not {self.once_ttl_s}")
        if self.max_staleness_s and self.consistency is not Consistency.STALE:
            raise SettingError(f"max_staleness_s is only for STALE reads, not for {self.consistency.name}")

    def reader_of[T](self, request: Request[T]) -> Callable[[Any], T]:
        """The function that converts the answer to `request` to its result."""
        if not self.decode_responses:
            return request.read
        return lambda value: cast(T, decode_bytes(request.read(value)))

    def reading(self, consistency: Consistency, max_staleness_s: float) -> Self:
        """These settings with another consistency for reads."""
        return replace(self, consistency=consistency, max_staleness_s=max_staleness_s)

    def with_timeout(self, timeout_s: float) -> Self:
        """These settings with another timeout."""
        return replace(self, timeout_s=timeout_s)

    def with_deadline(self, within_s: float) -> Self:
        """These settings with a deadline `within_s` from now."""
        return replace(self, deadline=time.monotonic() + within_s)

    @property
    def left_s(self) -> float:
        """The maximum duration of a call that begins now."""
        return self.timeout_s if self.deadline is None else min(self.timeout_s, self.until_deadline_s)

    @property
    def until_deadline_s(self) -> float:
        """The time until `deadline`: 0 after it, and infinite without one."""
        return math.inf if self.deadline is None else max(0.0, self.deadline - time.monotonic())
