"""Runs a node in any language as a process. Each event and each answer is a line of JSON (docs/node-protocol.md).

Starting a process for each of the thousand restarts of a check would take minutes. So processes are used again, and the
event `start` makes a process discard its state. A server never gets its previous process back, so that it cannot pass a
scene with state that it should have lost. Messages and saved values are passed on as they are, without being parsed.

Reads from the pipe block. A thread ends a process that does not answer, which needs neither signals nor `select`.
"""

import codecs
import os
import random
import subprocess
import sys
import threading
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import groupby
from pathlib import Path
from tempfile import TemporaryDirectory
from types import TracebackType
from typing import Annotated, Any, Final, Literal, Self

import msgspec

from tfraft.errors import SettingError
from tfraft.learn.course.final.error_output import build_excerpt, build_reason, crash_excerpt, crash_reason
from tfraft.learn.course.final.languages import language_of
from tfraft.learn.course.final.log_decoder import LogDecoder
from tfraft.learn.course.final.program import CLIENTS, MAX_NUMBER, NodeEffect, NodeTurn, ShownLog, shown_log
from tfraft.learn.course.student import Broken, Mistake, Rule
from tfraft.learn.course.student_api import WrongUse
from tfraft.learn.course.time_limit import IS_FAST_ENOUGH, WHAT_TAKES_TIME
from tfraft.support.record import prepare_decoding
from tfraft.support.system.processes import kill_descendants, start_child
from tfraft.support.system.shell import command_line, process_arguments, split_command, which
from tfraft.support.system.workers import CHILDREN_CAN_APPEND

ANSWER_S: Final = 10.0
"""The time for the answer to an event, which needs less than a millisecond."""
FIRST_ANSWER_S: Final = 25.0
"""The time for the answer to the first event of a process, which may have to compile the program."""
BUILD_S: Final = 300.0
MAX_LINE_BYTES: Final = 2**22
_MAX_ERROR_BYTES: Final = 2**28
"""A process whose standard error exceeds this size is killed."""
_KEPT_ERROR_BYTES: Final = 2**20
"""The file with the standard error is emptied when this much of it has been read."""
_MAX_FAILURES: Final = 40
"""The number of failed processes after which no more are started."""
_POLL_S: Final = 0.1
_SLOW_S: Final = 200.0
_SLOW_EVENT_S: Final = 0.01
"""Once a program has taken _SLOW_S in total, it is stopped if its events take longer than this on average."""
_IF_SLOW: Final = f"{WHAT_TAKES_TIME} Let the compiler optimize, close other programs, or check one scene with --scene."

STARTS: Final = Rule("The program can be built and started.")
KEEPS_RUNNING: Final = Rule("The program runs until its input ends.")
ANSWERS_EACH_EVENT: Final = Rule("The program answers each event at once, with one line.")
SPEAKS_PROTOCOL: Final = Rule("Each line of the standard output is the answer to an event, in JSON.")


class _Send(msgspec.Struct, tag="send", forbid_unknown_fields=True):
    to: str
    message: msgspec.Raw


class _Reply(msgspec.Struct, tag="reply", forbid_unknown_fields=True):
    client: str
    number: int
    result: int | str | None = None


class _Save(msgspec.Struct, tag="save", forbid_unknown_fields=True):
    value: msgspec.Raw


class _SetTimer(msgspec.Struct, tag="set_timer", forbid_unknown_fields=True):
    name: str
    ms: Annotated[float, msgspec.Meta(ge=0, lt=1e12)]


class _CancelTimer(msgspec.Struct, tag="cancel_timer", forbid_unknown_fields=True):
    name: str


@prepare_decoding
class _Output(msgspec.Struct, forbid_unknown_fields=True):
    id: int
    role: Literal["follower", "candidate", "leader", "pre-candidate"]
    term: Annotated[int, msgspec.Meta(gt=-MAX_NUMBER, le=MAX_NUMBER - 1)]
    actions: list[_Send | _Reply | _Save | _SetTimer | _CancelTimer] | None = None
    log: msgspec.Raw = msgspec.Raw(b"null")
    commit_index: int | None = None
    snapshot_index: int | None = None
    voted_for: str | msgspec.UnsetType | None = msgspec.UNSET
    state: msgspec.Raw = msgspec.Raw(b"null")


_DECODER: Final = msgspec.json.Decoder(_Output)
_NULL: Final = msgspec.Raw(b"null")
_EVENTS: Final = {
    "on_start": ("start", "saved"),
    "on_timer": ("timer", "name"),
    "on_message": ("message", "from", "message"),
    "on_request": ("request", "client", "number", "command"),
}
"""For each function of a Python node: the type of the event, and the keys of the arguments."""


def words_of(command: str) -> list[str]:
    """The words of a command line. Raises SettingError if it has none, or if a quote is not closed."""
    try:
        words = split_command(command)
    except ValueError as error:
        raise SettingError(f"the command {command!r} cannot be split into words: {error}") from None
    if not words:
        raise SettingError("the command is empty", remedy='--command "node node.js"')
    return words


def require_program(words: Sequence[str]) -> str:
    """The path of the program of a command. Raises SettingError if there is none."""
    if path := which(words[0]):
        return path
    is_name = os.path.basename(words[0]) == words[0]
    is_here = is_name and (os.path.isfile(words[0]) or which(f"./{words[0]}"))
    advice = f"; for the file in this folder, write ./{words[0]}" if is_here else ""
    raise SettingError(f"there is no program {words[0]!r} that can be run{advice}")


class _NodeProcess:
    """A process of the student's program. What it writes to its standard error goes to a file."""

    def __init__(self, words: Sequence[str], errors: Path) -> None:
        pipe = subprocess.PIPE
        with errors.open("ab") as file:
            self._popen = start_child(process_arguments(words), stdin=pipe, stdout=pipe, stderr=file)
        self._errors = errors.open("rb", buffering=0)
        self.events = 0
        self.saved: msgspec.Raw | None = None
        self.shown: tuple[msgspec.Raw, int | None, int | None] | None = None
        self.log_decoder = LogDecoder()
        self.state = _NULL

    def exchange(self, line: bytes) -> bytes:
        """Write a line to the process, and return the next line of its output. Empty if the process has ended."""
        assert self._popen.stdin is not None
        assert self._popen.stdout is not None
        with suppress(OSError):  # It may have written something before it ended.
            self._popen.stdin.write(line)
            self._popen.stdin.flush()
        return self._popen.stdout.readline(MAX_LINE_BYTES)

    def last_output(self) -> str:
        """Close the input of the process, and return the end of its output."""
        assert self._popen.stdin is not None
        assert self._popen.stdout is not None
        self._popen.stdin.close()
        chunks = iter(partial(self._popen.stdout.read, 2**14), b"")
        last_chunks = deque(chunks, maxlen=2)
        return b"".join(last_chunks).decode(errors="replace")

    def take_errors(self, max_bytes: int = 2**14) -> str:
        """The end of what the process has written to its standard error since the last call."""
        text = self._errors.read(max_bytes)
        if len(text) == max_bytes:
            self._errors.seek(-len(text), os.SEEK_END)
            text = self._errors.read(len(text))
        # A line for each event of a long check would fill the small disk of a sandbox.
        if text and self._errors.tell() > _KEPT_ERROR_BYTES and CHILDREN_CAN_APPEND:
            os.truncate(self._errors.name, 0)
            self._errors.seek(0)
        return text.decode(errors="replace")

    @property
    def is_flooding(self) -> bool:
        """Whether its standard error is about to fill the disk."""
        return os.path.getsize(self._errors.name) > _MAX_ERROR_BYTES

    def kill(self) -> None:
        """Kill the process and its descendants. A command such as `go run` starts the node as a child."""
        if self._popen.returncode is not None:
            return
        kill_descendants(self._popen)
        self._popen.kill()

    def exit_code(self) -> int | None:
        """The exit code of a process that has closed its output; None if it still runs."""
        with suppress(subprocess.TimeoutExpired):
            return self._popen.wait(ANSWER_S)
        return None

    def close(self) -> None:
        """Kill the process, and close its files."""
        self.kill()
        for file in (self._popen.stdin, self._popen.stdout, self._errors):
            with suppress(OSError):
                assert file is not None
                file.close()
        self._popen.wait()


class CommandProgram:
    """A context manager for the program that a command starts. `before_run` is called each time it begins a new run.

    `build` is a command that runs once before. What the processes write to their standard error is printed."""

    def __init__(
        self, words: Sequence[str], before_run: Callable[[], None] = lambda: None, build: Sequence[str] = ()
    ) -> None:
        self.is_inspected = False
        """Set by the debugger: ask for the node's variables, and print crash reports in full."""
        self.after_build: Callable[[], None] = lambda: None
        self.answer_s = ANSWER_S
        self.last_event: dict[str, Any] = {}
        self._uses_new_processes = False
        self._words = words
        self._build = build
        self._before_run = before_run
        self._folder = TemporaryDirectory(prefix="tf-raft-node-", ignore_cleanup_errors=True)
        self._servers: tuple[str, ...] = ()
        self._random = random.Random(0)
        self._running: dict[str, _NodeProcess] = {}
        self._idle_processes: deque[_NodeProcess] = deque()
        self._started = 0
        self._events = 0
        self._failures = 0
        self._fatal: Mistake | None = None
        """If this is set, all further calls raise it."""
        self._awaited: _NodeProcess | None = None
        """The process whose answer is awaited. The watcher thread kills it if it takes too long."""
        self._hang = ""
        """Why the watcher thread has killed a process, or else empty."""
        self._is_slow = False
        """Whether `_hang` is about the time of all events together."""
        self._is_closed = threading.Event()
        self._watcher = threading.Thread(target=self._watch, daemon=True)

    def __enter__(self) -> Self:
        self._watcher.start()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self._is_closed.set()
        self._watcher.join()
        for process in (*self._running.values(), *self._idle_processes):
            process.close()
        self._folder.cleanup()

    def begin(self, servers: tuple[str, ...], seed: int) -> None:
        """See `NodeProgram`."""
        self._before_run()
        self._servers = servers
        self._random.seed(seed)

    def use_new_processes(self, is_on: bool) -> None:
        """See `NodeProgram`."""
        self._uses_new_processes = is_on
        if self._fatal is not None and not self._fatal.is_fatal:
            self.recover()

    def recover(self) -> None:
        """Start processes again, although earlier ones have failed or hung."""
        if self._fatal is None or self._fatal.rule is not STARTS:
            self._fatal = None
            self._failures = 0
            self._hang = ""
            self._is_slow = False

    def variables_of(self, server_id: str) -> bytes:
        """The `state` in the last answer of a server."""
        return bytes(self._running[server_id].state if server_id in self._running else _NULL)

    def call(self, server_id: str, now_ms: int, function: str, *arguments: Any) -> NodeTurn:
        """See `NodeProgram`."""
        if self._fatal is not None:
            raise Broken(self._fatal)
        kind, *keys = _EVENTS[function]
        self._events += 1
        event = {"type": kind, "id": self._events, "now": now_ms, "random": self._random.random()}
        event.update(zip(keys, arguments, strict=True))
        if kind == "start":
            event.update(server=server_id, servers=self._servers)
            self._assign_process(server_id)
        elif server_id not in self._running:
            raise Broken(Mistake(KEEPS_RUNNING, f"the process of {server_id} has ended at an earlier event"))
        self.last_event = event
        process = self._running[server_id]
        self._awaited = process
        request = event | {"inspect": True} if self.is_inspected else event
        line = process.exchange(msgspec.json.encode(request) + b"\n")
        self._awaited = None
        try:
            turn = self._turn_of(process, line)
        except (msgspec.DecodeError, UnicodeError, RecursionError, WrongUse) as error:
            raise self._end_failed_process(server_id, f"the event {kind!r} on {server_id}", line, error) from None
        process.events += 1
        if text := process.take_errors():
            sys.stdout.write(text)
        return turn

    def _assign_process(self, server_id: str) -> None:
        """Give a starting server an idle or new process. Its previous process becomes idle."""
        if self._build and not self._started:
            self._run_build()
            self.after_build()
        while self._uses_new_processes and self._idle_processes:
            self._idle_processes.pop().close()
        if not self._idle_processes:
            self._idle_processes.append(self._start(self._words))
        process = self._idle_processes.popleft()
        process.saved = None
        process.shown = None
        if server_id in self._running:
            self._idle_processes.append(self._running[server_id])
        self._running[server_id] = process

    def _start(self, words: Sequence[str]) -> _NodeProcess:
        self._started += 1
        try:
            return _NodeProcess(words, Path(self._folder.name, str(self._started)))
        except OSError as error:
            self._fatal = Mistake(STARTS, f"{words[0]} cannot be started: {error.strerror or error}", is_fatal=True)
            raise Broken(self._fatal) from None

    def _run_build(self) -> None:
        process = self._start(self._build)
        self._awaited = process
        try:
            output = process.last_output()
            code = process.exit_code()
            printed = output + process.take_errors(MAX_LINE_BYTES)
        finally:
            self._awaited = None
            process.close()
        if code != 0:
            sys.stdout.write(build_excerpt(printed))
            how = f"not ended in {BUILD_S:g} s" if self._hang else f"failed{build_reason(printed)}"
            self._fatal = Mistake(STARTS, f"{command_line(self._build)} has {how}", is_fatal=True)
            raise Broken(self._fatal)

    def _turn_of(self, process: _NodeProcess, line: bytes) -> NodeTurn:
        if process.events == 0:
            line = line.removeprefix(codecs.BOM_UTF8)
        output = _DECODER.decode(line)
        if output.id != self._events:
            raise WrongUse(f"its id is {output.id}, not {self._events}: does each event get exactly one line?")
        process.state = output.state
        converted = (self._effect_of(process, action) for action in output.actions or ())
        effects = [effect for effect in converted if effect is not None]
        shown = _changed_log(process, output)
        return NodeTurn(_sorted_sends(effects), output.role, output.term, shown, self._shown_vote(output))

    def _shown_vote(self, output: _Output) -> str | None:
        if output.voted_for is msgspec.UNSET:
            return None
        if output.voted_for and output.voted_for not in self._servers:
            raise WrongUse(f"`voted_for` is the name of a server or null, not {output.voted_for!r:.60}")
        return output.voted_for or ""

    def _effect_of(
        self, process: _NodeProcess, action: _Send | _Reply | _Save | _SetTimer | _CancelTimer
    ) -> NodeEffect | None:
        if isinstance(action, _Send):
            if action.to not in self._servers:
                raise WrongUse(f"`to` is the name of a server, not {action.to!r:.60}; a client gets a `reply`")
            return "send", action.to, action.message.copy()  # Without a copy, the whole line stays in memory.
        if isinstance(action, _SetTimer):
            if 0 < action.ms < 1:
                raise WrongUse(f"`ms` is in milliseconds, such as 150, not {action.ms}")
            return "timer", action.name, action.ms
        if isinstance(action, _Save):
            is_new = action.value != process.saved
            process.saved = action.value
            return ("save", None, action.value) if is_new else None
        if isinstance(action, _Reply):
            if action.client not in CLIENTS:
                raise WrongUse(f"`client` is the name of a client, not {action.client!r:.60}")
            return "answer", action.client, (action.number, action.result)
        return "timer", action.name, None

    def _end_failed_process(self, server_id: str, where: str, line: bytes, error: Exception) -> Broken:
        """Close the process of a server that has given no valid answer, and return the error to raise."""
        process = self._running.pop(server_id)
        text = line.decode(errors="replace").strip()
        code = None if line or self._hang else process.exit_code()
        printed = process.take_errors()
        sys.stdout.write(printed if self.is_inspected else crash_excerpt(printed))
        process.close()
        if self._is_slow:
            mistake = Mistake(IS_FAST_ENOUGH, f"it has {self._hang}", advice=_IF_SLOW)
        elif self._hang:
            advice = "Is there an endless loop? Does the answer end with a newline, and is the output flushed after it?"
            if not process.events:
                advice = f"If the command also compiles the program, do that with --build instead. {advice}"
            mistake = Mistake(ANSWERS_EACH_EVENT, f"it has {self._hang} at {where}", advice=advice)
        elif not line:
            how = "closed its output" if code is None else f"ended with exit code {code}"
            mistake = Mistake(KEEPS_RUNNING, f"it has {how} at {where}{crash_reason(printed)}", exit_code=code)
        elif len(line) == MAX_LINE_BYTES:
            mistake = Mistake(SPEAKS_PROTOCOL, f"its answer to {where} has more than {MAX_LINE_BYTES:,} bytes")
        elif isinstance(error, WrongUse | msgspec.ValidationError) and '"id"' in text:
            mistake = Mistake(SPEAKS_PROTOCOL, f"its answer to {where} is wrong: {error}. It begins {text:.120}")
        else:
            language = language_of([*self._build, *self._words])
            example = f", as {language.debug_print} does" if language else ""
            advice = f"Print everything else to the standard error{example}. An answer is a single line."
            facts = f"it has printed {text!r:.120} at {where}, which is not an answer with an id, a role and a term"
            mistake = Mistake(SPEAKS_PROTOCOL, facts, advice=advice)
        self._failures += 1
        # A program that cannot start, or that hangs, would take too long to fail in every run.
        mistake = replace(mistake, is_fatal=bool(self._hang) or self._events == 1)
        if mistake.is_fatal or self._failures >= _MAX_FAILURES:
            self._fatal = mistake
        return Broken(mistake)

    def _watch(self) -> None:
        """Kill a process that takes too long. Counts polls, not seconds, in case this process is suspended."""
        last_progress = (0, 0)
        polls = 0
        waited_s = 0.0
        while not self._is_closed.wait(_POLL_S):
            process = self._awaited
            progress = self._events, self._started
            polls = polls + 1 if progress == last_progress else 0
            last_progress = progress
            if process is None:
                polls = 0
                continue
            is_building = bool(self._build) and self._started == 1
            if is_building:
                limit_s = BUILD_S
            else:
                waited_s += _POLL_S
                limit_s = self.answer_s if process.events else FIRST_ANSWER_S
            if polls * _POLL_S >= limit_s:
                self._hang = f"not answered for {limit_s:g} s"
            elif waited_s > max(_SLOW_S, self._events * _SLOW_EVENT_S):
                self._is_slow = True
                self._hang = f"kept answering, but has needed {waited_s:.0f} s for {self._events:,} events"
            elif process.is_flooding:
                self._hang = "printed too much"
            if self._hang:
                process.kill()


def _sorted_sends(effects: list[NodeEffect]) -> list[NodeEffect]:
    """Sends that follow each other are sorted by target, because Go and Rust iterate over maps in random order."""
    if len(effects) < 2:
        return effects
    result: list[NodeEffect] = []
    for are_sends, group in groupby(effects, lambda effect: effect[0] == "send"):
        if are_sends:
            result += sorted(group, key=lambda send: send[1])
        else:
            result += group
    return result


def _changed_log(process: _NodeProcess, output: _Output) -> ShownLog | None:
    shown = output.log, output.commit_index, output.snapshot_index
    shows_nothing = output.log == _NULL and output.commit_index is None
    if shown == process.shown or shows_nothing:
        return None
    process.shown = shown
    entries = process.log_decoder.decode(bytes(output.log))
    return shown_log([] if entries is None else entries, output.commit_index, output.snapshot_index or 0)
