"""The lessons of docs/tutorial, played as a learner plays them: in a shell, at the prompt, in front of the page."""

import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from tests.support.project import ROOT
from tests.whole.e2e.processes import PATIENCE_S
from tests.whole.e2e.terminal import Terminal
from tfraft.cli.prompt.verbs.table import VERBS

LESSONS = sorted((ROOT / "docs" / "tutorial").glob("[0-9][0-9]-*.md"))
LOOKS = ("STATUS", "LOG")
"""They change nothing, so whoever does not see yet what the lesson says looks again."""
LOOKS_AGAIN_S = (0.1, 0.2, 0.5, 1.0, 2.0, 5.0, 10.0)
_TYPED = re.compile(r"(?P<prompt>\$|(?:n\d★ t\d+|no leader)>) (?P<line>.*)")


@dataclass(slots=True)
class Typed:
    """A line that the learner types, and the lines that are seen then; `…` stands for what the lesson leaves out."""

    prompt: str
    line: str
    seen: list[str] = field(default_factory=list)

    @property
    def is_for_the_shell(self) -> bool:
        """Whether it is typed in a shell, and not at the prompt of a cluster."""
        return self.prompt == "$"


def typed_in(lesson: Path) -> list[Typed]:
    """All that the learner of a lesson types, in order."""
    found: list[Typed] = []
    for block in re.findall(r"^```console\n(.*?)^```$", lesson.read_text(encoding="utf-8"), re.MULTILINE | re.DOTALL):
        for line in block.splitlines():
            if match := _TYPED.fullmatch(line):
                found.append(Typed(match["prompt"], match["line"]))
            else:
                found[-1].seen.append(line)
    return found


def play(lesson: Path, directory: Path, environ: dict[str, str], only: str = "") -> None:
    """Type the lines of a lesson that contain `only`; fails where it shows something else than the lesson says."""
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    shell = Shell(directory, {**environ, "PATH": path})
    lines = [typed for typed in typed_in(lesson) if only in typed.line]
    while lines:
        typed, at_the_prompt = lines.pop(0), list(taken_at_the_prompt(lines))
        if at_the_prompt:
            sit_down(typed, at_the_prompt, directory, environ)
        elif typed.line.startswith("tf-raft replay "):
            shell.watch(typed)
        else:
            ends_in_harm = any(line.startswith("# Harm: ") for line in typed.seen)
            shell.run(typed, failure_is_told=ends_in_harm or (bool(lines) and lines[0].line == "echo $?"))


def taken_at_the_prompt(lines: list[Typed]) -> Iterator[Typed]:
    """The lines for the prompt at the beginning of `lines`, which loses them."""
    while lines and not lines[0].is_for_the_shell:
        yield lines.pop(0)


# --- In a shell ---


@dataclass(slots=True)
class Shell:
    """Runs one line after the other in a directory, and knows how the last one has ended."""

    directory: Path
    environ: dict[str, str]
    code: int = 0

    def run(self, typed: Typed, *, failure_is_told: bool) -> None:
        """Run a line, and look at what it shows. It succeeds, unless the next line asks for its exit code."""
        done = subprocess.run(
            ["bash", "-c", f"(exit {self.code}); {typed.line}"],
            cwd=self.directory,
            env=self.environ,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=4 * PATIENCE_S,  # Some lines compute for many seconds.
        )
        self.code = done.returncode
        assert (self.code == 0) != failure_is_told, f"{typed.line!r} ends with {self.code}:\n{done.stdout}"
        rest = untimed(done.stdout)
        for told in filter(None, untimed("".join(typed.seen)).split("…")):
            assert told in rest, f"{typed.line!r} does not show, or not there, {told!r}:\n{done.stdout}"
            rest = rest.partition(told)[2]

    def watch(self, typed: Typed) -> None:
        """Run a line that shows something in a browser until Ctrl-C."""
        words = ["bash", "-c", f"exec {typed.line}"]
        with subprocess.Popen(words, cwd=self.directory, env=self.environ, stdout=subprocess.PIPE) as process:
            assert process.stdout is not None
            shown = b""
            while b"Ctrl-C" not in shown:
                read = os.read(process.stdout.fileno(), 4096)
                assert read, f"{typed.line!r} ends by itself, after {shown!r}"
                shown += read
            process.send_signal(signal.SIGINT)
        assert b" http://127.0.0.1:" in shown


def untimed(text: str) -> str:
    """A text without blanks and without the times of a simulated world, which any change of the code moves."""
    return re.sub(r"\s+", "", re.sub(r"\d+\.\d+ s", "# s", text))


# --- At the prompt ---


def sit_down(start: Typed, lines: list[Typed], directory: Path, environ: dict[str, str]) -> None:
    """Start the cluster of a lesson at a terminal, and type these lines there."""
    words = start.line.removeprefix("tf-raft start").split()
    assert lines[-1].line == "EXIT", "whoever sits down gets up again"
    with Terminal(*words, environ=environ, directory=directory) as terminal:
        terminal.ready()
        names = Names()
        for typed in lines[:-1]:
            names.see(typed.prompt, terminal.prompt)
            ask(terminal, typed, names.translated(typed.line))
        terminal.send("EXIT\r")
        assert terminal.end()[0] == 0


class Names:
    """Who is who: chance has made another node the leader than in the lesson, so the two change places."""

    def __init__(self) -> None:
        self._here = {f"n{number}": f"n{number}" for number in range(1, 10)}

    def see(self, told: str, here: str) -> None:
        """The prompt of the lesson names a leader, and the one here another."""
        if "★" in told and "★" in here:
            leader_told, leader_here = told.partition("★")[0], here.partition("★")[0]
            other = next(name for name, node in self._here.items() if node == leader_here)
            self._here[other] = self._here[leader_told]
            self._here[leader_told] = leader_here

    def translated(self, line: str) -> str:
        """A line of the lesson with the names that the nodes have here."""
        return re.sub(r"\bn\d\b", lambda name: self._here[name[0]], line)


def ask(terminal: Terminal, typed: Typed, line: str) -> None:
    """Type a line, and look at what it shows: the very reply of the store, or what the verb says, whoever is who."""
    shown = terminal.ask(line)
    if line.split()[0] not in VERBS and not any(told.startswith(("(error)", "waiting")) for told in typed.seen):
        assert shown == typed.seen, line
        return
    for pause_s in LOOKS_AGAIN_S if line.startswith(LOOKS) else ():
        if not missing(typed, shown):
            break
        time.sleep(pause_s)
        shown = terminal.ask(line)
    assert missing(typed, shown) == [], "\n".join([line, *shown])


def missing(typed: Typed, shown: list[str]) -> list[str]:
    """The lines that the lesson tells, and that are not shown."""
    text = nameless("".join(shown))
    return [told for line in typed.seen for told in line.split("…") if nameless(told) not in text]


def nameless(text: str) -> str:
    """A text without blanks, numbers and names: they depend on who was faster."""
    return re.sub(r"\s+", "", re.sub(r"\d+(\.\d+)?", "#", text))
