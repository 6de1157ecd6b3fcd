"""Tests the check of the course with mutants of correct solutions: `python -m tests.learn.course.mutants [STEP ...]`.

A mutant has one small edit, or one inserted statement. The scenes alone must catch it, so that the verdict does not
depend on a seed. Otherwise it must be harmless: it passes random clusters, too, and each way in which it behaves
differently from its original has a reason in `harmless.py`. The exit code is 1 if a mutant is neither.
For the final step, `final/mutants.py` says what is harmless.
"""

import argparse
import ast
import difflib
import io
import random
import sys
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from contextlib import redirect_stdout
from copy import copy
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.learn.course.final import mutants as whole_nodes
from tests.learn.course.harmless import REASONS
from tests.learn.course.solutions import correct_files
from tfraft.learn.course.steps.check import check
from tfraft.learn.course.steps.edits import CodeEdit, edits_of
from tfraft.learn.course.steps.order import STEPS
from tfraft.learn.course.steps.runs import random_run, run_actions, run_scene
from tfraft.learn.course.student import Student

ORIGINALS = {
    "election": ("answer", "paper", "inline"),
    "log": ("answer", "paper", "median"),
    "persistence": ("answer", "decorator"),
    "snapshots": ("answer", "paper", "keep_log"),
    "membership": ("answer", "loops", "lists"),
    "node": tuple(whole_nodes.DESIGNS),
}
ONLY = {("persistence", "decorator"): {"persist", "persistent", "on_restart", "on_election_timeout"}}
"""The functions that are mutated, where the others only repeat earlier steps."""
ELECTION = (
    *("me.current_term += 1", "me.current_term = 0", "me.voted_for = None", "me.voted_for = me.server_id"),
    *("me.role = 'follower'", "me.role = 'candidate'", "me.role = 'leader'"),
    *("me.votes_granted = set()", "me.votes_granted = set(me.servers)"),
)
COMMITS = ("me.commit_index = me.last_log_index", "me.commit_index += 1", "me.commit_index = 0")
LOG = (
    *COMMITS,
    *("me.delete_from(me.commit_index + 1)", "me.delete_from(max(1, me.last_log_index))"),
    "me.match_index.update(dict.fromkeys(me.match_index, me.last_log_index))",
    "me.match_index.update(dict.fromkeys(me.match_index, 0))",
    "me.next_index.update(dict.fromkeys(me.next_index, me.last_log_index + 1))",
)
INSERTED = {
    "election": ELECTION,
    "log": LOG,
    "persistence": (*ELECTION, *LOG[:6], "me.log = []", "me.append_command('again')"),
    "snapshots": (
        *COMMITS,
        *("me.state = {}", "me.delete_from(me.commit_index + 1)", "me.delete_from(me.snapshot_index + 1)"),
        *("me.discard_through(me.commit_index)", "me.discard_through(me.last_log_index)"),
        "me.save_snapshot(me.last_log_index, me.term_at(me.last_log_index), me.state)",
    ),
    "membership": ("if me.commit_index == me.last_log_index: return True", "if me.current_term > 1: return False"),
}
FIELDS = (
    *("current_term", "role", "voted_for", "votes_granted", "log", "commit_index", "next_index", "match_index"),
    *("snapshot", "state", "disk"),
)
SEEDS = 20


class Recorded(Student):
    """Keeps the result of each call and the state after it, in a list for each run."""

    def __init__(self, path, step):
        super().__init__(path, step.world.functions)
        self.runs = []

    def begin(self):
        self.runs.append([])
        super().begin()

    def call(self, name, me, *arguments):
        call = super().call(name, me, *arguments)
        state = [copy(getattr(me._server, field)) for field in FIELDS]
        self.runs[-1].append((name, bool(call.result), *state))
        return call


@dataclass
class Mutant:
    step: str
    original: str
    lines: list[str]
    before: list[str]

    @property
    def changes(self):
        """The ranges of lines that differ, in the original and in the mutant."""
        opcodes = difflib.SequenceMatcher(None, self.before, self.lines, autojunk=False).get_opcodes()
        return [(range(a, b), range(c, d)) for kind, a, b, c, d in opcodes if kind != "equal"]

    def __str__(self):
        texts = []
        for old, new in self.changes:
            was = "; ".join(self.before[line].strip() for line in old)
            now = "; ".join(self.lines[line].strip() for line in new)
            texts.append(f"line {new.start + 1}: {was or '(nothing)'}  ->  {now or '(nothing)'}")
        return f"{self.step} {self.original} {', '.join(texts)}"


def insertions(tree, step):
    """Each statement at the beginning and at the end of each function, and after each change of `me` in an `if`."""
    for function in (node for node in tree.body if isinstance(node, ast.FunctionDef)):
        if [argument.arg for argument in function.args.args[:1]] != ["me"]:
            continue
        for node in (function, *(node for node in ast.walk(function) if isinstance(node, ast.If))):
            end = len(node.body) - isinstance(node.body[-1], ast.Return | ast.Continue)
            for place in {0, end} if node is function else {end}:
                for text in (*INSERTED[step], *(("return",) if node is function else ())):
                    body = [*node.body[:place], *ast.parse(text).body, *node.body[place:]]
                    yield CodeEdit(node.lineno, 0, node, "body", body)


def mutants_of(step, original):
    if step == "node":
        before, texts = whole_nodes.texts_of(original)
        return [Mutant(step, original, text.split("\n"), before.split("\n")) for text in texts]
    tree = ast.parse(correct_files(step)[original].read_text(encoding="utf-8"))
    api, before = STEPS[step].world.api, ast.unparse(tree)
    texts = {}
    names = ONLY.get((step, original))
    part = ast.Module([node for node in tree.body if not names or getattr(node, "name", "") in names], [])
    for edit in (*edits_of(part, {*api._writable, *api._readable}), *insertions(part, step)):
        with edit.applied():
            texts[ast.unparse(tree)] = None
    return [Mutant(step, original, text.split("\n"), before.split("\n")) for text in texts if text != before]


def flattened(scenes):
    return [one for scene in scenes for one in (scene, *flattened(scene.also))]


def play(step, path, scenes):
    """What has caught the file, or else the calls of each run by its name. The scene that has caught it moves ahead."""
    student, calls = Recorded(path, step), {}
    for number, scene in scenes:
        if next(run_scene(step.world, student, scene)).mistake is not None:
            scenes.sort(key=lambda one: one[0] != number)
            return "caught"
        calls["scene", number] = student.runs[-1]
    for seed in range(1, SEEDS + 1):
        if run_actions(step.world, student, *random_run(step.world, seed)).mistake is not None:
            return "caught only by luck"
        calls[seed] = student.runs[-1]
    return calls


def differences(calls, original):
    """The function and the field of the first difference in each run."""
    found = set()
    for run, its in calls.items():
        for one, other in zip(its, original[run], strict=False):
            if one != other:
                names = ("order", "result", *FIELDS)
                found |= {(one[0], name) for name, a, b in zip(names, one, other, strict=True) if a != b}
                break
    return found


def judge(mutants, folder, *, verbose):
    """Count the mutants by their outcome, and print those that need a look."""
    outcomes, originals, orders = Counter(), {}, {}
    for mutant in mutants:
        step, path = STEPS[mutant.step], folder / "mutant.py"
        scenes = orders.setdefault(mutant.step, list(enumerate(flattened(step.scenes))))
        path.write_text("\n".join(mutant.lines), encoding="utf-8")
        with redirect_stdout(io.StringIO()):
            outcome = play(step, path, scenes)
        found = set()
        if not isinstance(outcome, str):
            if (key := (mutant.step, mutant.original)) not in originals:
                originals[key] = play(step, correct_files(mutant.step)[mutant.original], scenes)
            found = differences(outcome, originals[key])
            outcome = "unexplained" if found - REASONS.keys() else "harmless" if found else "equivalent"
        outcomes[outcome] += 1
        if outcome in ("caught only by luck", "unexplained") or (verbose and outcome != "caught"):
            print(f"{outcome}: {mutant}", *(".".join(one) for one in sorted(found)), sep="   ", flush=True)
    return outcomes


def explain(mutants, folder, *, verbose):
    """Count how often the explanation marks the line of the edit, and shows harm."""
    outcomes = Counter()
    for mutant in mutants:
        path = folder / "mutant.py"
        path.write_text("\n".join(mutant.lines), encoding="utf-8")
        if (failure := check(STEPS[mutant.step], path, 0).failure) is None:
            continue
        mistake = failure.mistake
        edited = [line + 1 for _, new in mutant.changes for line in new]
        is_missing = all(mutant.lines[line - 1].strip() == "pass" for line in edited)
        if len(mutant.changes) > 1:  # A statement has moved past others.
            edited = range(mutant.changes[0][1].start + 1, mutant.changes[-1][1].stop + 2)
        is_right = mistake.line in edited or (mistake.line is None and is_missing)
        outcome = "right line" if is_right else "no line" if mistake.line is None else "other line"
        outcomes[outcome] += 1
        if mistake.rule.guarantee is not None:
            outcomes["with harm" if mistake.harm else "without harm"] += 1
        if verbose and not (is_right and (mistake.harm or mistake.rule.guarantee is None)):
            print(f"{outcome} ({mistake.line}), harm={bool(mistake.harm)}: {mutant}   {mistake.facts}", flush=True)
    return outcomes


def in_a_folder(work, mutants, *, verbose):
    with TemporaryDirectory() as folder:
        return work(mutants, Path(folder), verbose=verbose)


def main(arguments):
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("steps", nargs="*", default=list(ORIGINALS), metavar="STEP")
    parser.add_argument("--sample", type=int, metavar="N", help="only this many mutants of each step")
    parser.add_argument("--seed", type=int, default=0, help="for the sample")
    parser.add_argument("--jobs", type=int, default=2, metavar="N", help="the number of processes")
    parser.add_argument("--explain", action="store_true", help="count marked lines and harms instead")
    parser.add_argument("--verbose", action="store_true", help="also list harmless mutants, or wrong explanations")
    options = parser.parse_args(arguments)
    total, jobs = Counter(), options.jobs
    with ProcessPoolExecutor(jobs) as pool:
        for step in options.steps:
            if step == "node" and options.explain:
                continue  # Its explanations mark no line.
            how = explain if options.explain else whole_nodes.judge if step == "node" else judge
            work = partial(in_a_folder, how, verbose=options.verbose)
            mutants = [mutant for original in ORIGINALS[step] for mutant in mutants_of(step, original)]
            if options.sample:
                mutants = random.Random(options.seed).sample(mutants, min(options.sample, len(mutants)))
            outcomes = sum(pool.map(work, [mutants[job::jobs] for job in range(jobs)]), Counter())
            counts = ", ".join(f"{count} {outcome}" for outcome, count in outcomes.most_common())
            print(f"{step}: {len(mutants)} mutants; {counts}", flush=True)
            total += outcomes
    return int(bool(total["caught only by luck"] or total["unexplained"]))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
