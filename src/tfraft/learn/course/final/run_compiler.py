"""Wraps a compiler: `python -m tfraft.learn.course.final.run_compiler FOLDER COMMAND...`.

It runs the command in a folder, because Go before 1.20 looks for go.mod only from there. And it passes copies of the
Java files that are not plain UTF-8, because javac refuses even a byte order mark.
"""

import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

from tfraft.learn.course.final.builds import in_utf8
from tfraft.support.system.shell import process_arguments


def compile_in(folder: str, words: Sequence[str]) -> int:
    """Run the compiler, and return its exit code."""
    with TemporaryDirectory() as copies:
        readable = [_readable(word, Path(copies)) for word in words]
        return subprocess.call(process_arguments(readable), cwd=folder)


def _readable(word: str, copies: Path) -> str:
    path = Path(word)
    if path.suffix != ".java" or not path.is_file():
        return word
    data = path.read_bytes()
    converted = in_utf8(data)
    if converted == data:
        return word
    (copies / path.name).write_bytes(converted)
    return str(copies / path.name)


if __name__ == "__main__":
    sys.exit(compile_in(sys.argv[1], sys.argv[2:]))
