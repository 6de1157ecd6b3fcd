"""The time to grade a class, in which 6 of 10 files pass, 3 lack one line, and 1 is the starter.

    python -m bench.grading [submissions] [step ...]

Goal: 100 submissions of a step in 300 s on two cores.
"""

import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory
from time import perf_counter

from bench.tables import show
from tfraft.learn.course.syllabus import SYLLABUS, AnyStep


def submission(step: AnyStep, number: int) -> str:
    """The file of the student with this number."""
    if number % 10 < 6:
        return step.answer
    if number % 10 == 9:
        return step.start
    lines = step.answer.split("\n")
    place = Random(number).choice([n for n, line in enumerate(lines) if line.lstrip().startswith(("me.", "return"))])
    lines[place] = lines[place].replace(lines[place].lstrip(), "pass")
    return "\n".join(lines)


def main(count: int, steps: Sequence[str] = ()) -> None:
    """Grade a class for each step, and print a table."""
    rows = []
    for name in steps or SYLLABUS:
        with TemporaryDirectory() as folder:
            for number in range(count):
                Path(folder, f"student {number}.py").write_text(submission(SYLLABUS[name], number), encoding="utf-8")
            began = perf_counter()
            command = [sys.executable, "-m", "tfraft", "learn", "grade", name, ".", "--no-sandbox"]
            done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=True)
        results = done.stdout.partition("\n")[0].partition(": ")[2]
        rows.append([name, f"{perf_counter() - began:.0f} s", results])
    show(f"tf-raft learn grade, {count} submissions", ["step", "time", "results"], rows)


if __name__ == "__main__":
    main(int(sys.argv[1]) if len(sys.argv) > 1 else 100, sys.argv[2:])
