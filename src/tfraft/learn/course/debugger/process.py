"""Runs the debugger's worker in a separate process, so that a student's code cannot crash the page."""

import os
import subprocess
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

import msgspec

from tfraft.errors import SettingError
from tfraft.learn.course.check_process import ended_report
from tfraft.learn.course.debugger.requests import CheckScene, PageRequest, PlayScene, SceneResult
from tfraft.learn.course.debugger.targets import DebugTarget
from tfraft.learn.course.syllabus import NODE
from tfraft.support.system.processes import kill_descendants, start_child

_EXIT_TIMEOUT_S: Final = 5.0


class DebuggerProcess:
    """A debugger for this node. Its methods block, and any thread may call them. Close it afterwards.

    `find_target` is called for each build, because the student may have added a source file."""

    def __init__(self, find_target: Callable[[], DebugTarget]) -> None:
        self._find_target = find_target
        self._folder = TemporaryDirectory(prefix="tf-raft-debug-", ignore_cleanup_errors=True)
        self._errors = Path(self._folder.name, "errors")
        self._lock = threading.Lock()
        self._worker: subprocess.Popen[bytes] | None = None
        self._last_play_request = PlayScene()
        self._is_closed = False

    def check(self, request: CheckScene) -> SceneResult:
        """Build the node, and check it. Raises SettingError for an unknown scene or server."""
        with self._lock:
            self._start(PlayScene(request.scene, request.run, request.moves))
            answer = self._exchange(request)
            return msgspec.json.decode(answer, type=SceneResult) if answer else self._result_after_exit()

    def answer(self, body: bytes) -> bytes:
        """The answer to a request of the page. Raises SettingError if it is refused, or if the worker ends."""
        request = msgspec.json.Decoder(PageRequest).decode(body)
        with self._lock:
            if isinstance(request, PlayScene):
                self._start(request)
            elif self._worker is None:
                self._start(self._last_play_request)
                self._exchange(self._last_play_request)
            if answer := self._exchange(request):
                return answer
            failure = self._result_after_exit().report.failure
        assert failure is not None
        raise SettingError(f"Your code cannot be shown: {failure.mistake.facts_with_line}")

    def close(self) -> None:
        """End the worker, also in the middle of a request."""
        self._is_closed = True
        if worker := self._worker:
            worker.terminate()
        with self._lock:
            self._stop(is_terminating=self._worker is worker)
            self._folder.cleanup()

    def _start(self, request: PlayScene) -> None:
        if self._is_closed:
            raise SettingError("the debugger has ended")
        target = self._find_target()
        if request.scene:
            target.scene_named(request.scene)
        self._stop()
        self._last_play_request = request
        # -P keeps the current directory off sys.path, because a student's file may be called random.py. -B writes no
        # bytecode, because Python could miss an edit of a module that it has cached.
        command = [sys.executable, "-P", "-B", "-m", "tfraft.learn.course.debugger.worker"]
        command.append(msgspec.json.encode(target).decode())
        pipe = subprocess.PIPE
        environ = {**os.environ, "PYTHONHASHSEED": "0"}  # Sets then have the same order as in the check.
        environ["TMPDIR"] = self._folder.name  # A worker that is killed, as always on Windows, cannot remove its files.
        with self._errors.open("wb") as errors:
            self._worker = start_child(command, stdin=pipe, stdout=pipe, stderr=errors, env=environ)

    def _exchange(self, request: PageRequest | CheckScene) -> bytes:
        """Send a request to the worker, and return its answer. The answer is empty if the worker has ended."""
        assert self._worker is not None
        assert self._worker.stdin is not None
        assert self._worker.stdout is not None
        with suppress(OSError):
            self._worker.stdin.write(msgspec.json.encode(request) + b"\n")
            self._worker.stdin.flush()
        answer = self._worker.stdout.readline()
        if answer.startswith(b'"'):  # A JSON string is an error message.
            raise SettingError(msgspec.json.decode(answer))
        return answer

    def _result_after_exit(self) -> SceneResult:
        """The result if the student's code has ended the worker, or has hung."""
        assert self._worker is not None
        code = self._worker.wait()
        errors = self._errors.read_text(encoding="utf-8", errors="replace")
        self._stop()
        # faulthandler begins the stack of a process that hangs with "Timeout (".
        stack = errors if "Timeout (" in errors else ""
        # Any other traceback through the worker is a bug of the debugger, not a mistake of the student.
        assert stack or "worker.py" not in errors, errors
        report = ended_report(NODE, Path(self._find_target().path), seeds=0, stopped=stack, code=code)
        return SceneResult(report, events=[], notes=[])

    def _stop(self, *, is_terminating: bool = False) -> None:
        worker = self._worker
        self._worker = None
        if worker is not None:
            with suppress(OSError), worker:
                if not is_terminating:  # A second signal would interrupt it while it ends the node's processes.
                    worker.terminate()
                with suppress(subprocess.TimeoutExpired):
                    worker.wait(_EXIT_TIMEOUT_S)
                kill_descendants(worker)
                worker.kill()
