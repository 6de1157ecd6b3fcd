"""The output of a command that answers once, such as `tf-raft status`."""

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager

from tfraft.cli.output.answers import Failure, Output
from tfraft.cli.output.json_lines import JsonOutput
from tfraft.cli.output.plain import PlainOutput
from tfraft.cli.output.terminal import TerminalOutput
from tfraft.support.terminal.escapes import escaped
from tfraft.support.terminal.streams import print_to_stderr
from tfraft.support.terminal.style import Style, wants_colour


class CommandOutput(TerminalOutput):
    """The `Output` of one command at a terminal: failures go to standard error."""

    def fail(self, failure: Failure) -> None:
        _print_failure(escaped(failure.text))


@contextmanager
def command_output(*, as_json: bool) -> Iterator[Output]:
    """The output for the answer. A terminal gets it at once, so that progress is visible.

    Otherwise it is written after the block, where an error of standard output is not taken for one of the command."""
    answers: list[bytes] = []
    if as_json:
        yield JsonOutput(lambda line: answers.append(f"{line}\n".encode()))
    elif sys.stdout.isatty():
        yield CommandOutput(lambda text: _write(text.encode()), Style(wants_colour(sys.stdout, os.environ)))
    else:
        yield PlainOutput(answers.append, _print_failure, escape=False)
    _write(b"".join(answers))


def _print_failure(text: str) -> None:
    print_to_stderr(f"error: {text}")


def _write(data: bytes) -> None:
    sys.stdout.buffer.write(data)
    sys.stdout.buffer.flush()
