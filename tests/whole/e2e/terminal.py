"""A user at a terminal: a real pseudo-terminal, and a screen that interprets the escape sequences."""

import re
import signal
import sys
import time
from collections.abc import Callable
from pathlib import Path
from types import TracebackType
from typing import Self

import pexpect
import pyte

PATIENCE_S = 60.0
_COLUMNS, _LINES = 120, 150
_PROMPT = re.compile(r"(?P<prompt>\S+★ t\d+|no leader)> ?(?P<typed>.*)")
_TIME = re.compile(r" +[0-9.]+ ms$")


def _listen_to_ctrl_c() -> None:
    signal.signal(signal.SIGINT, signal.SIG_DFL)


class Terminal:
    """`tf-raft start` with these arguments in a terminal that is long enough never to scroll."""

    def __init__(self, *args: str, environ: dict[str, str], directory: Path | None = None) -> None:
        self._screen = pyte.Screen(_COLUMNS, _LINES)
        self._stream = pyte.Stream(self._screen)
        self.received = ""
        # The content of the screen up to the last line that is not empty.
        self.lines: list[str] = []
        self._child = pexpect.spawn(
            sys.executable,
            ["-m", "tfraft", "start", *args],
            env=environ,
            cwd=directory,
            encoding="utf-8",
            dimensions=(_LINES, _COLUMNS),
            timeout=PATIENCE_S,
            # As from a shell: a background process of a script would inherit that Ctrl-C is ignored.
            preexec_fn=_listen_to_ctrl_c,
        )
        assert self._child.pid is not None
        self.pid = self._child.pid

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        if error is not None:
            print("\n".join(self.lines))
        if self._child.isalive():  # `close` would wait only 0.1 s for the end.
            self._child.kill(signal.SIGKILL)
            self._child.wait()
        self._child.close()

    @property
    def prompt(self) -> str:
        """The text before the current line, such as `n2★ t1`."""
        match = _PROMPT.fullmatch(self.lines[self._prompts()[-1]])
        assert match is not None
        return match["prompt"]

    def see(self, pattern: str) -> str:
        """Wait until a line matches, and return it."""
        return self._wait_for(lambda: next((line for line in self.lines if re.search(pattern, line)), ""), pattern)

    def see_above_prompt(self, pattern: str) -> None:
        """Wait for a message that arrives while the prompt is shown. The prompt is erased, and drawn again below."""

        def is_above() -> bool:
            last_prompt = max(self._prompts(), default=0)
            return any(re.search(pattern, line) for line in self.lines[:last_prompt])

        self._wait_for(is_above, pattern)

    def ready(self) -> list[str]:
        """Wait for the first prompt, and return the lines above it."""
        self._wait_for(lambda: self._prompts(), "the first prompt")
        return self.lines[: self._prompts()[0]]

    def ask(self, line: str) -> list[str]:
        """Type a line, wait for the next prompt, and return the lines in between, without the durations of commands."""
        return self.press(line + "\r")

    def press(self, keys: str) -> list[str]:
        """Press keys that end the line, wait for the next prompt, and return the lines in between."""
        before = len(self._prompts())
        self.send(keys)
        self._wait_for(lambda: len(self._prompts()) > before and self._is_empty(-1), f"the prompt after {keys!r}")
        prompts = self._prompts()
        return [_TIME.sub("", shown) for shown in self.lines[prompts[before - 1] + 1 : prompts[before]]]

    def send(self, keys: str) -> None:
        """Press keys."""
        self._child.send(keys)

    def end(self) -> tuple[int, list[str]]:
        """Wait for the end of the program, and return its exit code and the lines below the last prompt."""
        self.gone()
        assert self._child.exitstatus is not None, f"ended by signal {self._child.signalstatus}"
        return self._child.exitstatus, self.lines[self._prompts()[-1] + 1 :]

    def gone(self) -> None:
        """Wait until the program has ended."""
        self._wait_for(lambda: self._child.flag_eof, "the end")
        self._child.close()

    def hang_up(self) -> None:
        """Close the window of the terminal, and wait until the program has ended."""
        self._child.ptyproc.fileobj.close()
        self._child.wait()

    def _line(self, number: int) -> str:
        """A line of the screen. `Screen.display` also visits all unused cells, which takes longer than the program."""
        cells = self._screen.buffer[number]
        return "".join(cells[column].data for column in range(min(max(cells, default=0) + 1, _COLUMNS))).rstrip()

    def _prompts(self) -> list[int]:
        return [number for number, line in enumerate(self.lines) if _PROMPT.fullmatch(line)]

    def _is_empty(self, number: int) -> bool:
        match = _PROMPT.fullmatch(self.lines[self._prompts()[number]])
        return match is not None and not match["typed"]

    def _wait_for[T](self, condition: Callable[[], T], what: str) -> T:
        """Update the screen until the condition returns a result, and return it."""
        deadline = time.monotonic() + PATIENCE_S
        while not (found := condition()):
            assert time.monotonic() < deadline, f"waited {PATIENCE_S:g} s for {what}:\n" + "\n".join(self.lines)
            try:
                received = self._child.read_nonblocking(65536, timeout=0.1)
                self.received += received
                self._stream.feed(received)
                self.lines = "\n".join(map(self._line, range(_LINES))).rstrip().splitlines()
            except pexpect.TIMEOUT:
                continue
            except pexpect.EOF:
                assert condition(), f"the program ended before {what}:\n" + "\n".join(self.lines)
        return found
