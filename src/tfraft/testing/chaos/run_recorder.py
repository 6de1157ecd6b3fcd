"""Records a run: the history of its clients, the gaps between successful writes, and the injected faults."""

from collections import Counter
from collections.abc import Callable
from time import monotonic
from typing import Final

from tfraft.support.record import record
from tfraft.testing.chaos.operations import EPOCH_S, ChaosOperation, recorded_reply
from tfraft.testing.chaos.reply_outcome import Execution, ReplyOutcome
from tfraft.testing.judge.history import History

GAP_S: Final = 0.5
"""Shorter pauses between two writes are not recorded."""


@record
class WriteGap:
    """A period without a successful write, in seconds since the beginning."""

    from_s: float
    to_s: float

    @property
    def length_s(self) -> float:
        """Its duration."""
        return self.to_s - self.from_s


@record
class RecordedFault:
    """An injected fault: its name, the affected servers, and its start and end in seconds since the run began."""

    name: str
    targets: str
    from_s: float
    to_s: float


class RunRecorder:
    """Collects what clients and the fault injection report. Times are in seconds since its creation."""

    def __init__(self, clock: Callable[[], float] = monotonic) -> None:
        self._clock = clock
        self._began_s = clock()
        self.history = History(self.now)
        self.answered: Counter[str] = Counter()
        """The number of successful operations by name."""
        self.executions: Counter[Execution] = Counter()
        """The number of requests by outcome."""
        self.per_second: Counter[int] = Counter()
        """The number of successful writes in each second."""
        self.gaps: list[WriteGap] = []
        self.wrong_replies: list[str] = []
        """Answers that a correct cluster never gives."""
        self.injected_faults: list[RecordedFault] = []
        self.last_write_s = 0.0

    def now(self) -> float:
        """The current time."""
        return self._clock() - self._began_s

    @property
    def epoch(self) -> int:
        """The number of the set of keys that is in use."""
        return int(self.now() / EPOCH_S)

    def invoke(self, client: str, operation: ChaosOperation) -> int:
        """Record a request; returns its number."""
        return self.history.invoke(client, operation.command)

    def complete(self, number: int, operation: ChaosOperation, outcome: ReplyOutcome) -> None:
        """Record the outcome of a request."""
        self.executions[outcome.execution] += 1
        match outcome.execution:
            case Execution.DONE:
                self.history.complete(number, recorded_reply(outcome.reply))
                self.answered[operation.name] += 1
                if not operation.is_read:
                    self._record_write()
            case Execution.REFUSED | Execution.EXPIRED:
                self.history.discard(number)
            case Execution.WRONG:
                self.wrong_replies.append(f"{operation.name} {b' '.join(operation.key).decode()}: {outcome.reply}")

    def longest_gap(self, until_s: float) -> WriteGap:
        """The longest period without a successful write."""
        return max([*self.gaps, WriteGap(self.last_write_s, until_s)], key=lambda gap: gap.length_s)

    def _record_write(self) -> None:
        now_s = self.now()
        self.per_second[int(now_s)] += 1
        if now_s - self.last_write_s > GAP_S:
            self.gaps.append(WriteGap(self.last_write_s, now_s))
        self.last_write_s = now_s
