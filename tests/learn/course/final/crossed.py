"""Typical mistakes, crossed with the usual designs of a whole node: `python -m tests.learn.course.final.crossed`.

Each mistake meets each value of each switch in `node_with_switches.py`, and all combinations of the switches that
decide whether it shows. The directed scenes must fail, without a shown log, for each of several seeds of the node's
random numbers. The mutant is then "unsafe", or "stalls" if it only gets stuck.

A mutant may survive only if `why_harmless` has a reason, and if it keeps the invariants of `mutants.py` in the runs
that have caught the same mistake in other designs (`--thorough`: in all runs). The correct designs have each pair of
values, and must pass all scenes.
"""

import argparse
import gc
import random
import re
import sys
import tempfile
import time
from collections import Counter
from itertools import combinations, product
from pathlib import Path

from tests.learn.course.final.mutants import Opened
from tests.learn.course.final.nodes import edited, failures_in
from tfraft.learn.course.final.failures import NodeRun, failures_of
from tfraft.learn.course.final.program import FileProgram
from tfraft.learn.course.final.scenarios.directed_network import STALL_TIMEOUT_MS
from tfraft.learn.course.final.scenarios.scenes import SCENES

CODE = Path(__file__).with_name("node_with_switches.py").read_text(encoding="utf-8")
EXACT = ("one", "length", "term with lookup")
"""The ways of backing up that never pass the first conflict."""
STRIDE = 20
FLAGS = ("TICKER", "SLOW", "NO_OP", "AT_ONCE", "EMPTY_HEARTBEATS", "APPENDS_COPIES")
SWITCHES = {
    "BATCH": (1, 2, 3, 5, 10, 16, 32, 50, 64, 100, None),
    "BACKS_UP": (*EXACT, "one per refusal", "term", "half", "stride", "commit index", "start"),
    "PIPELINES": (False, "after a probe", "always"),
    **dict.fromkeys(FLAGS, (False, True)),
}

OF_REPAIRS = ("BATCH", "BACKS_UP", "APPENDS_COPIES")
OF_OLD_TERMS = ("BATCH", "NO_OP", "APPENDS_COPIES")
OF_SENDING = ("PIPELINES", "NO_OP", "AT_ONCE", "EMPTY_HEARTBEATS")

COMMIT = "min(leader_commit, last)"
CHECK = "term_at(me, previous) != previous_term"
CONFLICT = "term_at(me, index) != entry[0]"
CHANGED = "    if log_end(me) != before:"
MATCH = "max(me.match_index[peer], last)"
OWN_TERM = "term_at(me, index) == me.current_term"
REFUSE = '        me.send(leader, ("Refused"'
OUTDATED = "if term < me.current_term"
IS_NEW = "if number > me.sessions.get(client, (0, None))[0]"
REQUEST = "    me.pending[client] = max"
LOCAL_READ = """\
    if command[0] == "GET":
        return me.send(client, {"number": number, "result": me.data.get(command[1])})
"""
WHOLE_COMMIT, WHOLE_LOG = "a follower commits its whole log", "a follower confirms its whole log"
COUNTED, LAST_TERM = "entries of old terms are counted", "the leader checks the term of its last entry"
MISTAKES = {
    WHOLE_COMMIT: (OF_REPAIRS, COMMIT, "min(leader_commit, len(me.log))"),
    WHOLE_LOG: (OF_REPAIRS, "last, len(entries))", "len(me.log), len(entries))"),
    COUNTED: (OF_OLD_TERMS, OWN_TERM, "True"),
    LAST_TERM: (OF_OLD_TERMS, OWN_TERM, "log_end(me)[0] == me.current_term"),
    "a follower commits all it gets": ((), COMMIT, "last"),
    "a refusal commits": (OF_SENDING, REFUSE, f"        me.commit_index = min(leader_commit, len(me.log))\n{REFUSE}"),
    "a refusal deletes the whole term": (OF_SENDING, REFUSE, f"        del me.log[first - 1 :]\n{REFUSE}"),
    "the previous term is not checked": (OF_SENDING, CHECK, "False"),
    "heartbeats are not checked": (OF_SENDING, CHECK, f"(entries and {CHECK})"),
    "conflicts are not deleted": ((), CONFLICT, "index > len(me.log)"),
    "an entry of a later term is no conflict": (OF_SENDING, CONFLICT, "term_at(me, index) < entry[0]"),
    "entries are always deleted": (OF_SENDING, CONFLICT, "True"),
    "the log is cut after the request": (OF_SENDING, CHANGED, f"    del me.log[last:]\n{CHANGED}"),
    "only a longer log is saved": (OF_SENDING, CHANGED, "    if len(me.log) > before[1]:"),
    "only another length is saved": (OF_SENDING, CHANGED, "    if len(me.log) != before[1]:"),
    "a shorter log is not saved": (OF_SENDING, CHANGED, "    if log_end(me) != before and len(me.log) >= before[1]:"),
    "a reply confirms the leader's whole log": (OF_SENDING, MATCH, "len(me.log)"),
    "a reply confirms the latest request": (OF_SENDING, MATCH, "me.last_sent[peer]"),
    "a reply is added to next_index": (OF_SENDING, MATCH, "min(me.next_index[peer] - 1 + count, len(me.log))"),
    "replies of old terms count": (OF_SENDING, OUTDATED, f'{OUTDATED} and kind != "Accepted"'),
    "match_index is kept from an earlier term": (OF_SENDING, "match_index = ", "match_index = me.match_index or "),
    "an old leader is followed": (OF_SENDING, OUTDATED, f'{OUTDATED} and kind != "AppendEntries"'),
    "the leader does not save entries": ((), "command))\n    persist(me)", "command))"),
    "votes of old terms count": ((), OUTDATED, f'{OUTDATED} and kind != "Vote"'),
    "a vote counts twice": ((), "add(voter)", "add(len(me.votes))"),
    "a vote is not saved": ((), "candidate\n        persist(me)", "candidate"),
    "a heartbeat resets the vote": (OF_SENDING, 'me.role = "follower"', 'me.role, me.voted_for = "follower", None'),
    "only lengths are compared": ((), "end >= log_end(me)", "end[1] >= len(me.log)"),
    "only terms are compared": ((), "end >= log_end(me)", "end[0] >= log_end(me)[0]"),
    "the leader reads without the log": ((), REQUEST, LOCAL_READ + REQUEST),
    "a repeated request is executed again": (("NO_OP", "APPENDS_COPIES"), IS_NEW, "if True"),
}
"""Each with the switches that are fully crossed, and its edit."""


def why_harmless(mistake, design):
    """Why a mistake can do no harm in a design, or None."""
    batch, way = design["BATCH"], design["BACKS_UP"]
    is_eager = design["PIPELINES"] == "always" and way != "one per refusal"
    always_has_entries = not design["EMPTY_HEARTBEATS"]
    is_close = batch is None or way in EXACT or (way == "stride" and batch >= STRIDE)
    reaches_conflict = always_has_entries and is_close
    if mistake == WHOLE_COMMIT and reaches_conflict:
        return "each accepted request reaches the first conflict, or the end of the leader's log"
    if mistake == WHOLE_COMMIT and is_close and is_eager and design["AT_ONCE"] and not design["NO_OP"]:
        return "next_index is beyond the conflict before the commit index is, so empty heartbeats are refused"
    if mistake == WHOLE_LOG and reaches_conflict and design["NO_OP"]:
        return "each accepted request reaches the first conflict, which is the no-op at the latest"
    if mistake in (COUNTED, LAST_TERM) and batch is None and design["NO_OP"]:
        return "a follower gets the entries of earlier terms only together with the no-op"
    waits = not design["PIPELINES"] or (reaches_conflict and not is_eager)
    if mistake == "heartbeats are not checked" and always_has_entries and design["NO_OP"] and waits:
        return "requests are empty only when the follower has no conflict left"
    if mistake == "a repeated request is executed again" and design["NO_OP"] and not design["APPENDS_COPIES"]:
        return "no request is in the log twice"
    return None


def name_of(design):
    return " ".join(name if value is True else f"{name}={value!r}" for name, value in design.items() if value)


def code_of(design, mistake=None):
    code = edited(CODE, *MISTAKES[mistake][1:]) if mistake else CODE
    for name, value in design.items():
        code = re.sub(f"(?m)^{name} = .*", f"{name} = {value!r}", code)
    return code


def designs(crossed, rng, strength=1):
    """Designs with all combinations of the crossed switches, and of any `strength` switches."""

    def covered(design):
        return set(combinations(design.items(), strength))

    def combined(names):
        return [tuple(zip(names, values, strict=True)) for values in product(*map(SWITCHES.get, names))]

    def add(fixed):
        tries = [{name: rng.choice(values) for name, values in SWITCHES.items()} | dict(fixed) for _ in range(20)]
        found.append(max(tries, key=lambda design: len(covered(design) - seen)))
        seen.update(covered(found[-1]))

    found, seen = [], set()
    for fixed in combined(crossed):
        add(fixed)
    for fixed in (one for names in combinations(SWITCHES, strength) for one in combined(names)):
        if fixed not in seen:
            add(fixed)
    return found


def mutated_designs(mistake, draw):
    """The designs for a mistake. The harmless ones come last, when it is known which runs catch it."""
    crossed = MISTAKES[mistake][0]
    found = designs(crossed, random.Random(f"{mistake} {draw}"))
    if "BATCH" in crossed:  # An empty heartbeat acts as a batch of 0, and would hide the effect of the size.
        found = [one | {"EMPTY_HEARTBEATS": False} for one in found]
        found += [one | {"EMPTY_HEARTBEATS": True} for one in designs(crossed[1:], random.Random(draw))]
    return sorted(found, key=lambda design: why_harmless(mistake, design) is not None)


class CrossedJudge:
    """Judges nodes in the file `path`. The run that has caught the last mutant is tried first."""

    def __init__(self, path, is_thorough=False):
        self._path, self._is_thorough = path, is_thorough
        self._runs = [(one, play) for one in SCENES if not one.title.startswith("many faults") for play in one.plays]
        self._catchers = {}

    def outcome_of(self, mistake, design, seeds):
        """The outcome for a mutant, or for a correct design if `mistake` is None, and a remark."""
        self._path.write_text(code_of(design, mistake), encoding="utf-8")
        program = FileProgram(self._path)
        if mistake is None:
            failure = next((one for scene in SCENES for one in failures_in(scene, program, seeds[0])), None)
            return ("REJECTED", f"{failure.scene.title}: {failure.finding.facts}") if failure else ("passed", "")
        catchers = self._catchers.setdefault(mistake, [])
        if reason := why_harmless(mistake, design):
            program = Opened(self._path)
            run, _ = _worst_run(self._runs if self._is_thorough else catchers, program, seeds[0])
            harm = run[0].title if run else program.flaw
            return ("NOT HARMLESS", harm) if harm else ("harmless", reason)
        outcome = "unsafe"
        for seed in seeds:
            run, is_unsafe = _worst_run(self._runs, program, seed)
            if run is None:
                return "MISSED", f"seed {seed}"
            outcome = outcome if is_unsafe else "stalls"
            self._runs.insert(0, self._runs.pop(self._runs.index(run)))
            catchers += [run] * (run not in catchers)
        return outcome, run[0].title


def _worst_run(runs, program, seed):
    """The first run that violates safety, or else the first that fails, and whether it violates safety."""
    failed = None
    for scene, play in runs:
        world = NodeRun(scene, play, seed, 2_000 if failed else STALL_TIMEOUT_MS).played(program)
        for failure in failures_of(scene, world):
            if failure.finding.rule.is_safety:
                return (scene, play), True
            failed = failed or (scene, play)
    return failed, False


def main():
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("words", nargs="*", default=[""], help='parts of the names of mistakes, or "correct"')
    parser.add_argument("--draw", type=int, default=0, help="chooses the seeds, and the switches that are not crossed")
    parser.add_argument("--seeds", type=int, default=2, help="the number of seeds for each mutant")
    parser.add_argument("--every", type=int, default=1, metavar="N", help="judge only every Nth design")
    parser.add_argument("--thorough", action="store_true", help="look for the harm of harmless mutants in all runs")
    options, total = parser.parse_args(), Counter()
    gc.set_threshold(100_000)  # Runs keep all their events, so frequent collections find nothing.
    with tempfile.TemporaryDirectory() as folder:
        judge = CrossedJudge(Path(folder, "node.py"), options.thorough)
        for mistake in (one for one in (*MISTAKES, None) if any(word in (one or "correct") for word in options.words)):
            rng, outcomes = random.Random(options.draw), Counter()
            chosen = mutated_designs(mistake, options.draw) if mistake else designs((), rng, strength=2)
            for design in chosen[:: options.every]:
                outcome, remark = judge.outcome_of(mistake, design, rng.sample(range(1000), options.seeds))
                outcomes[outcome] += 1
                if outcome.isupper() or outcome == "stalls":
                    print(f"  {outcome}: {name_of(design)}: {remark}", flush=True)
            print(f"{time.process_time():4.0f} s  {mistake or 'correct'}: {dict(outcomes)}", flush=True)
            total += outcomes
    print(dict(total))
    return any(outcome.isupper() for outcome in total)


if __name__ == "__main__":
    sys.exit(main())
