"""Worker threads for virtual files, simulated in virtual time: as slow as the disk, and stopped by a crash.

The real log and the real snapshot store each have a thread for blocking operations. In the simulator, a `VirtualWorker`
replaces each thread.
"""

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final

from tfraft.adapters.state.worker import Work, do_nothing
from tfraft.testing.simulator.machine.disk import DiskAccess
from tfraft.testing.simulator.machine.vfs import VirtualFiles
from tfraft.testing.simulator.random_streams import Draw

STEPS_BEFORE_A_CRASH: Final = 8
"""A crash interrupts the operation in progress after fewer than this many file operations."""


class ImmediateWorker:
    """Executes everything immediately."""

    def submit[T](self, work: Callable[[], T], on_done: Callable[[T], None], afterwards: Work = do_nothing) -> None:
        """See `TaskRunner`."""
        on_done(work())
        afterwards()

    def wait(self) -> None:
        """No effect, as nothing is ever in progress."""

    def close(self) -> None:
        """No effect, as nothing is ever in progress."""


@dataclass(slots=True)
class Task:
    """An operation with its name and its callbacks."""

    kind: str
    work: Callable[[], Any]
    on_done: Callable[[Any], None]
    afterwards: Work


class VirtualWorker:
    """The worker of a node between a start and a crash. Set `kind` to the name of an operation before submitting it.

    `record_result` is called with each result as soon as it exists, even if the node never receives it. It returns the
    kind of event under which the node's callback runs."""

    def __init__(self, access: DiskAccess, files: VirtualFiles, record_result: Callable[[str, Any], str]) -> None:
        self.kind = ""
        self._access = access
        self._files = files
        self._record_result = record_result
        self._tasks: deque[Task] = deque()

    def submit[T](self, work: Callable[[], T], on_done: Callable[[T], None], afterwards: Work = do_nothing) -> None:
        """See `TaskRunner`."""
        self._tasks.append(Task(self.kind, work, on_done, afterwards))
        if len(self._tasks) == 1:
            self._access.begin(self._complete)

    def wait(self) -> None:
        """No effect: virtual time does not advance during a call."""

    def _complete(self) -> None:
        task = self._tasks.popleft()
        if self._access.disk.failing:
            self._access.disk.failing = False
            self._files.failing = "any"
        outcome = task.work()
        self._files.failing = ""
        kind = self._record_result(task.kind, outcome)
        if self._tasks:
            self._access.begin(self._complete)
        self._access.run(kind, task.on_done, outcome)
        task.afterwards()

    def crash(self, draw: Draw) -> None:
        """Interrupt the operations in progress, as in a crash of the process or the machine."""
        self._access.cancel()
        self._files.steps_left = int(draw() * STEPS_BEFORE_A_CRASH)
        while self._tasks and self._files.steps_left > 0:
            task = self._tasks.popleft()
            task.work()
            task.afterwards()
        self._tasks.clear()

    def close(self) -> None:
        """Complete the operations in progress without notifying the node."""
        self._access.cancel()
        while self._tasks:
            task = self._tasks.popleft()
            self._record_result(task.kind, task.work())
            task.afterwards()
