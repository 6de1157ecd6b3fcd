"""Records the calls of a node on a tape, so that a run can be replayed exactly. Also interrupts calls that hang."""

import faulthandler
import signal
import sys
import threading
import time
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from tfraft.learn.course.final.command import CommandProgram
from tfraft.learn.course.final.program import FileProgram, NodeTurn
from tfraft.learn.course.printed import PRINTED
from tfraft.learn.course.student import ENDS, Broken, Mistake
from tfraft.support.record import record
from tfraft.support.system.workers import interrupt_main_thread

_POLL_S: Final = 0.1
_STUCK_S: Final = 10.0


@record
class TapedCall:
    """A call and its result.

    `variables` are the node's variables after the call, in JSON. `line` is the event that was sent to the process of a
    node in another language."""

    server: str
    clock_ms: int
    function: str
    arguments: tuple[Any, ...]
    result: NodeTurn | Mistake
    variables: bytes
    line: dict[str, Any] | None

    @property
    def is_fatal(self) -> bool:
        """Whether the node has hung in this call, or could not be started."""
        return isinstance(self.result, Mistake) and self.result.is_fatal


class _TooLong(BaseException):
    """Not an Exception, because a student's `except Exception` would catch that."""


class WatchedProgram(FileProgram):
    """A Python node whose calls are interrupted after `answer_s`. Use it in the main thread of a process of its own.

    If an interrupt does not end the call, as in a loop in C, the process writes its stack and exits."""

    def __init__(self, path: Path, answer_s: float) -> None:
        super().__init__(path)
        # These two exist only so that this class has the same attributes as `CommandProgram`.
        self.last_event = None
        self.is_inspected = False
        self._answer_s = answer_s
        self._calls = 0
        self._is_calling = False
        self._is_late = False
        self._fatal: Mistake | None = None
        signal.signal(signal.SIGINT, self._interrupt)
        threading.Thread(target=self._watch, args=(threading.get_ident(),), daemon=True).start()

    def recover(self) -> None:
        """Allow calls again after the node has hung."""
        self._fatal = None
        self._is_late = False

    def call(self, server_id: str, now_ms: int, function: str, *arguments: Any) -> NodeTurn:
        """See `NodeProgram`."""
        if self._fatal is not None:
            raise Broken(self._fatal)
        self._calls += 1
        self._is_calling = True
        try:
            return super().call(server_id, now_ms, function, *arguments)
        except Broken as broken:
            if not self._is_late:
                raise
            facts = f"{function}() on {server_id} has not returned in {self._answer_s:g} s"
            advice = "Is there an endless loop, or a sleep?"
            self._fatal = replace(broken.mistake, rule=ENDS, facts=facts, advice=advice, is_fatal=True)
            raise Broken(self._fatal) from None
        finally:
            self._is_calling = False

    def _interrupt(self, *_: object) -> None:
        if self._is_calling:
            self._is_late = True
            raise _TooLong

    def _watch(self, main_thread: int) -> None:
        """Interrupt a call that takes too long. Counts polls, not seconds, in case this process is suspended."""
        assert sys.__stderr__ is not None
        watched_call = 0
        polls = 0
        while polls * _POLL_S < self._answer_s + 1:
            # Each poll restarts this timer. It expires if a loop in C blocks this thread, or the interrupt fails.
            faulthandler.dump_traceback_later(_STUCK_S, exit=True, file=sys.__stderr__)
            time.sleep(_POLL_S)
            current_call = self._calls
            if self._is_calling and current_call == watched_call:
                polls += 1
            else:
                polls = 0
            watched_call = current_call
            if polls == round(self._answer_s / _POLL_S):
                interrupt_main_thread(main_thread)


DebuggedProgram = WatchedProgram | CommandProgram


class Tape:
    """A program that first replays the recorded `calls`, and then calls the node and records the results.

    So a run repeats exactly, and a call that has hung causes no second wait. Just before the first new call, the node
    executes the replayed calls, so that it has the right state."""

    def __init__(self, program: DebuggedProgram, calls: list[TapedCall]) -> None:
        self.calls = calls
        self._program = program
        self._position = 0
        self._run_to_catch_up: tuple[tuple[str, ...], int, int] | None = None
        """The servers, the seed and the first call of the present run, until the node has caught up."""

    def begin(self, servers: tuple[str, ...], seed: int) -> None:
        """See `NodeProgram`."""
        self._run_to_catch_up = servers, seed, self._position

    def use_new_processes(self, is_on: bool) -> None:
        """See `NodeProgram`."""
        self._program.use_new_processes(is_on)

    def call(self, server_id: str, now_ms: int, function: str, *arguments: Any) -> NodeTurn:
        """See `NodeProgram`."""
        if self._position == len(self.calls):
            self._catch_up()
            self.calls.append(self._new_call(server_id, now_ms, function, arguments))
        result = self.calls[self._position].result
        self._position += 1
        if isinstance(result, Mistake):
            raise Broken(result)
        return result

    def _new_call(self, server_id: str, now_ms: int, function: str, arguments: tuple[Any, ...]) -> TapedCall:
        result: NodeTurn | Mistake
        try:
            result = self._program.call(server_id, now_ms, function, *arguments)
        except Broken as broken:
            result = broken.mistake
        variables = self._program.variables_of(server_id)
        return TapedCall(
            server=server_id,
            clock_ms=now_ms,
            function=function,
            arguments=arguments,
            result=result,
            variables=variables,
            line=self._program.last_event,
        )

    def _catch_up(self) -> None:
        if self._run_to_catch_up is None:
            return
        servers, seed, first = self._run_to_catch_up
        self._run_to_catch_up = None
        self._program.begin(servers, seed)
        for call in self.calls[first:]:
            if not call.is_fatal:
                with suppress(Broken):
                    self._program.call(call.server, call.clock_ms, call.function, *call.arguments)
        PRINTED.take()
