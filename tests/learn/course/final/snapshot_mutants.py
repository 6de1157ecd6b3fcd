"""Checks mutants of three correct nodes as `--snapshots` does.

    python -m tests.learn.course.final.snapshot_mutants FILE

FILE gets a line of JSON for each mutant, and a run continues where that file ends. A mutant that passes is harmless, or
shows a gap in the check; only reading it tells which. The mutants do not depend on the check, so `PYTHONPATH` can
choose an earlier release for a comparison.
"""

import argparse
import json
import random
import signal
import time
from collections import Counter, defaultdict
from itertools import zip_longest
from pathlib import Path
from tempfile import TemporaryDirectory

import tfraft
from tests.learn.course.final.mutations import KINDS, Original
from tfraft.learn.course.final.program import FileProgram
from tfraft.learn.course.final.verdict import NodeCheck
from tfraft.learn.course.printed import capture_output
from tfraft.learn.course.syllabus import NODE_WITH_SNAPSHOTS, seeds_of

FOLDER = Path(__file__).parent
ORIGINALS = {
    "snapshots": (FOLDER / "node_with_snapshots.py").read_text().replace("SHOWS_LOG = False", "SHOWS_LOG = True"),
    "separate_saves": (FOLDER / "node_with_separate_saves.py").read_text(),
    "hidden_state": (FOLDER / "node_with_hidden_state.py").read_text(),
}
RUN_LIMIT_S = 10


class Endless(KeyboardInterrupt):
    """The only kind of exception that the check lets through."""


def all_mutants(seed=0):
    """All mutants in a random order in which nodes, kinds, and code about storage and other code take turns."""
    of_nodes = []
    for name, code in ORIGINALS.items():
        groups = defaultdict(list)
        for mutant in Original(name, code).mutants():
            groups[mutant.kind, mutant.is_about_storage].append(mutant)
        for key, group in groups.items():
            random.Random(f"{seed} {name} {key}").shuffle(group)
        of_nodes.append(in_turns(groups.values()))
    return in_turns(of_nodes)


def in_turns(lists):
    return [item for turn in zip_longest(*lists) for item in turn if item is not None]


def verdict_of(code, path, run_limit_s=RUN_LIMIT_S):
    """Check the code in the file `path`, until its first failure. Each run of a scene has a limit on CPU time."""

    def stop(_, frame):
        # Elsewhere, it could hit a callback of the garbage collector, and be ignored. So the timer repeats.
        if Path(frame.f_code.co_filename).name == path.name:
            raise Endless

    path.write_text(code)
    program = FileProgram(path, lambda: signal.setitimer(signal.ITIMER_VIRTUAL, run_limit_s, 0.01))
    check = NodeCheck(program, NODE_WITH_SNAPSHOTS.scenes)
    handler = signal.signal(signal.SIGVTALRM, stop)
    try:
        with capture_output():
            check.play_all(seeds_of(NODE_WITH_SNAPSHOTS), 1, stops_early=True)
    except Endless:
        return {"passed": False, "title": None, "symptom": "endless loop", "unsafe": False}
    finally:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)
        signal.signal(signal.SIGVTALRM, handler)
    if check.first is None:
        return {"passed": True, "title": None, "symptom": None, "unsafe": False}
    finding = check.first.finding
    symptom = finding.symptom.name if finding.symptom else finding.facts
    return {"passed": False, "title": check.first.scene.title, "symptom": symptom, "unsafe": finding.rule.is_safety}


def results_in(path):
    return [json.loads(line) for line in path.read_text().splitlines()]


def check_all(mutants, path):
    """Add the results that the file lacks."""
    path.touch()
    done = {result["name"] for result in results_in(path)}
    with TemporaryDirectory() as folder, path.open("a") as file:
        for mutant in (one for one in mutants if one.name not in done):
            started_s = time.process_time()
            verdict = verdict_of(mutant.code, Path(folder, "node.py"))
            cpu_s = round(time.process_time() - started_s, 2)
            result = {"name": mutant.name, "kind": mutant.kind, **verdict, "cpu_s": cpu_s}
            print(json.dumps(result), file=file, flush=True)
            print("passes" if verdict["passed"] else "fails ", mutant.name, flush=True)


def print_summary(results):
    counts = Counter((result["kind"], result["passed"]) for result in results)
    for kind in KINDS:
        print(f"{kind}: {counts[kind, False]} fail, {counts[kind, True]} pass")
    passed = sum(result["passed"] for result in results)
    print(f"{len(results)} mutants: {len(results) - passed} fail, {passed} pass")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("file", type=Path, metavar="FILE", help="for the results")
    parser.add_argument("--sample", type=int, default=240, metavar="N", help="the number of mutants (default: 240)")
    parser.add_argument("--seed", type=int, default=0, help="for the sample")
    action = parser.add_mutually_exclusive_group()
    action.add_argument("--survivors-of", type=Path, metavar="EARLIER", help="check those that passed in this file")
    action.add_argument("--write", metavar="NAME", help="only write the code of this mutant to FILE")
    options = parser.parse_args()
    mutants = {mutant.name: mutant for mutant in all_mutants(options.seed)}
    if options.write:
        names = [options.write]
    elif options.survivors_of:
        names = [result["name"] for result in results_in(options.survivors_of) if result["passed"]]
    else:
        names = list(mutants)[: options.sample]
    if unknown := [name for name in names if name not in mutants]:
        parser.error(f"there is no mutant {unknown[0]!r}; names change when a node is edited")
    if options.write:
        options.file.write_text(mutants[options.write].code)
        return
    print(f"{len(names)} of {len(mutants)} mutants, with the check in {Path(tfraft.__file__).parent}", flush=True)
    check_all([mutants[name] for name in names], options.file)
    print_summary(results_in(options.file))


if __name__ == "__main__":
    main()
