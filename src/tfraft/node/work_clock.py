"""The clock for the time limit of scripts."""

import time
from math import inf
from typing import Final

RESOLUTION_S: Final = 0.002
"""How long a reading of the processor time is reused."""
_processor_time: Final = getattr(time, "thread_time", time.monotonic)  # Web browsers lack it.


class WorkClock:
    """The processor time of this thread in seconds, so that neither a pause nor other processes stop a script.

    Reading it takes a system call, which in some containers costs as much as a command. So a reading is reused for
    `RESOLUTION_S`."""

    def __init__(self) -> None:
        self.waited_s = 0.0
        """Seconds that are added to the processor time. `MethodTimer` adds the duration of methods, since they may
        sleep."""
        self._used_s = 0.0
        self._valid_until = -inf

    def __call__(self) -> float:
        if (now := time.monotonic()) >= self._valid_until:
            self._used_s = _processor_time()
            self._valid_until = now + RESOLUTION_S
        return self._used_s + self.waited_s
