"""Answers the lines of a pipe or a file, one answer per line, in order."""

from collections.abc import AsyncIterator, Callable
from typing import BinaryIO

from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.output.answers import Failure, FailureOutcome, Output
from tfraft.cli.output.json_lines import JsonOutput
from tfraft.cli.output.plain import PlainOutput
from tfraft.cli.prompt.session import Result, UserSession
from tfraft.cli.prompt.stdin import MAX_LINE_BYTES


class BatchStreams:
    """Collects the answer to one line. `flush` writes it, so that it arrives before the next line is read.

    Answers go to `stdout`. Failures go to `print_to_stderr`, with the number of their line, or as JSON to `stdout`."""

    def __init__(self, stdout: BinaryIO, print_to_stderr: Callable[[str], None], *, as_json: bool) -> None:
        self.line_number = 0
        self._stdout = stdout
        self._print_to_stderr = print_to_stderr
        self._answers: list[bytes] = []
        self._failures: list[str] = []
        self.output: Output
        if as_json:
            self.output = JsonOutput(lambda text: self._answers.append(text.encode() + b"\n"))
        else:
            self.output = PlainOutput(self._answers.append, self._failures.append, escape=stdout.isatty())

    def flush(self) -> None:
        """Write the collected answer. Raises OSError if that fails."""
        if self._answers:
            self._stdout.writelines(self._answers)
            self._stdout.flush()
        for failure in self._failures:
            self._print_to_stderr(f"error line {self.line_number}: {failure}")
        self._answers.clear()
        self._failures.clear()


async def run_batch(session: UserSession, streams: BatchStreams, lines: AsyncIterator[str | None]) -> ExitCode:
    """Answer every line up to EXIT or the end; returns COMMAND_FAILED if any has failed."""
    failed = False
    async for line in lines:
        streams.line_number += 1
        if line is None:
            streams.output.fail(Failure(FailureOutcome.ERROR, f"a line can have at most {MAX_LINE_BYTES:,} bytes"))
            streams.output.end()
            result = Result.FAILED
        else:
            result = await session.answer(line)
        streams.flush()
        failed = failed or result is Result.FAILED
        if result is Result.EXIT:
            break
    return ExitCode.COMMAND_FAILED if failed else ExitCode.OK
