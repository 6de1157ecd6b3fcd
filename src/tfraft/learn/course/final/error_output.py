"""Finds the cause in what a failed build or a crashed process has printed."""

import re
from typing import Final

from tfraft.learn.course.final.story import MAX_PRINTED

_IN_NODE_JS: Final = re.compile(r"^\s+at (.*\()?node:")
_BUILD_ERROR: Final = re.compile(
    r"^(error(\[\w+\])?:|[^\s|*][^|*\n]*\.\w+(:\d+)+: (?!warning|note|\s)).*(\n +--> .*)?", re.MULTILINE
)
"""A line that begins with `error`, or with a source position that is not followed by "warning" or "note". Rust prints
the position in the next line."""
_FIRST_ERROR: Final = re.compile(
    r"^(.*\.(go:\d+:\d+|java:\d+: error):|panic:|fatal error:|Exception in thread) .*", re.M
)
"""The line that names the cause in a report of Go or Java. Both begin their reports with it."""


def build_excerpt(printed: str) -> str:
    """The lines of a failed build that an explanation shows. They begin with its first error, after any warnings."""
    first = _BUILD_ERROR.search(printed)
    if first is None:
        return crash_excerpt(printed)
    lines = [line for line in printed[first.start() :].splitlines() if line.strip()]
    if len(lines) > MAX_PRINTED:
        lines[MAX_PRINTED - 1 :] = ["…"]
    return "".join(f"{line}\n" for line in lines)


def build_reason(printed: str) -> str:
    """A colon and the first error of a failed build."""
    first = _BUILD_ERROR.search(printed)
    if first is None:
        return crash_reason(printed)
    on_one_line = re.sub(r"\s*\n\s*", " ", first[0].strip())
    return f": {on_one_line:.200}"


def crash_excerpt(printed: str) -> str:
    """The first and last lines of a crash report.

    Python ends with the cause, and most other languages begin with it."""
    lines = [line for line in printed.splitlines() if line.strip() and not _IN_NODE_JS.search(line)]
    if len(lines) > MAX_PRINTED:
        lines[MAX_PRINTED // 2 : 1 - MAX_PRINTED // 2] = ["…"]
    return "".join(f"{line}\n" for line in lines)


def crash_reason(printed: str) -> str:
    """A colon and the line of a crash report that probably names the cause. Empty if nothing was printed."""
    if first := _FIRST_ERROR.search(printed):
        return f": {first[0].strip():.200}"
    lines = [line.strip() for line in printed.splitlines()[-40:] if line.strip()]
    causes = [line for line in lines if any(word in line for word in ("Error:", "error", "Exception", "panic"))]
    if causes:
        return f": {causes[-1]:.200}"
    return f": {lines[-1]:.200}" if lines else ""
