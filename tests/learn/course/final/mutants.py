"""Mutants of whole nodes, for `python -m tests.learn.course.mutants node`.

The scenes must catch a mutant from its answers alone, without a shown log. A survivor is equivalent if it does exactly
what its original does in all scenes and random clusters. Otherwise it is harmless if it passes them all, and what is on
its disks makes harm impossible after every single call, whatever would happen next:

- Each leader has the saved votes of a majority. A later term counts, too, and so does an entry of the leader's term,
  which no rival in that term has.
- No server forgets a vote that can still be counted, unless it has such an entry.
- No server that lacks a committed entry could be elected by a majority of the disks.
- The guarantees of Figure 3.2 hold for its real log and commit index.

A vote for another server can be counted once it is sent. A vote for itself is counted only by the candidate, in its
memory. So if a candidate of term T restarts as a follower and has not led T, that vote is gone and binds nothing. This
is why a candidate may send its requests before it saves, in the same call. After a crash between the two it is in T -
1. Either it votes for another server in T, and then never runs in T. Or it runs in T again, saves its vote, and may
count replies to its first requests. Each majority still consists of saved votes, so T has one leader. The voters have
then compared an older log of the candidate. But only the leader of T - 1 can have changed it since, which has all
entries that are committed before T and so has removed none of them. Therefore the winner has them, too.
"""

import ast
import gc
import signal
import sys
from collections import Counter
from contextlib import contextmanager, suppress
from traceback import walk_stack

from tests.learn.course.final.nodes import ANSWER, ONE_BY_ONE, READ_INDEX, TEXTBOOK, WITH_NO_OP, edited
from tests.learn.course.final.screening import Recorder, Screen, by_function
from tfraft.learn.course.final import promises
from tfraft.learn.course.final.failures import NodeRun, failures_of
from tfraft.learn.course.final.guarantees import NodeGuarantees
from tfraft.learn.course.final.program import FUNCTIONS, FileProgram, NodeTurn, ShownLog
from tfraft.learn.course.final.scenarios.scenes import SCENES, random_play
from tfraft.learn.course.steps.edits import CodeEdit, edits_of

OF_THE_LOG = {"replicate", "on_append_entries", "on_appended", "advance_commit_index"}
DESIGNS = {
    "answer": (ANSWER, None),
    "textbook": (TEXTBOOK, lambda name: name != "serve_reads"),
    "one_by_one": (edited(TEXTBOOK, *WITH_NO_OP, *ONE_BY_ONE), {*OF_THE_LOG, "on_vote"}.__contains__),
    "read_index": (edited(TEXTBOOK, *READ_INDEX), {"serve_reads", "on_request", "broadcast"}.__contains__),
}
"""Each with the functions that are mutated, where the others only repeat an earlier design."""
INSERTED = (
    *("return", "me.voted_for = None", "me.role = 'follower'", "me.current_term += 1"),
    *("me.sessions = {}", "del me.log[me.commit_index + 1 :]"),
)
EXCUSED = {
    "me.commit_index = me.last_applied = 1": "No server applies entry 1, which is then like a no-op.",
    "me.commit_index = 0  ->  me.commit_index = 1": "No server applies entry 1, which is then like a no-op.",
    "me.commit_index += 1  ->  me.commit_index += 2": "All servers skip the same entries, and their clients try again.",
}
"""Edits that violate an invariant only in name."""
SEEDS = 5
LOOK_S = 0.1
LOOP_LOOKS = 4


class Endless(KeyboardInterrupt):
    """The only kind of exception that the check lets through."""


def is_worthwhile(edit):
    """Only moves of a save, or past one, are kept. Others are nearly always equivalent, and slow to judge."""
    old = getattr(edit.node, edit.field)
    if edit.rank != 3 or edit.field not in ("body", "orelse") or not isinstance(old, list):
        return True
    moved = [new for new, one in zip(edit.value, old, strict=True) if new is not one][-2:]
    return any(ast.unparse(one) in ("save(me)", "persist(me)") for one in moved)


def texts_of(design):
    """The text of a design, and those of its mutants."""
    code, is_mutated = DESIGNS[design]
    tree = ast.parse(code)
    functions = [node for node in tree.body if isinstance(node, ast.FunctionDef)]
    functions = [node for node in functions if is_mutated is None or is_mutated(node.name)]
    edits = [edit for edit in edits_of(ast.Module(functions, []), set()) if is_worthwhile(edit)]
    for function in (node for node in functions if node.name.startswith("on_")):
        for text in INSERTED:
            bodies = [*ast.parse(text).body, *function.body], [*function.body, *ast.parse(text).body]
            edits += [CodeEdit(0, 0, function, "body", body) for body in bodies[: 1 if text == "return" else 2]]
    before, texts = ast.unparse(tree), {}
    for edit in edits:
        with edit.applied():
            texts[ast.unparse(tree)] = None
    return before, [text for text in texts if text != before]


def state_on(disk):
    """The term, the vote and the terms of the log, for both formats of the designs."""
    term, vote, log = disk.values() if isinstance(disk, dict) else disk or (0, None, [])
    return term, vote, [entry[0] for entry in log if entry[0]]


class Opened(FileProgram):
    """Looks into the servers after each call. `flaw` is the first violated invariant; the check never sees it."""

    def __init__(self, path):
        super().__init__(path)
        self.flaw = ""
        self.turns = []

    def begin(self, servers, seed):
        super().begin(servers, seed)
        self._guarantees = NodeGuarantees()
        self._disks = dict.fromkeys(servers, state_on(None))
        self._promised = dict(self._disks)
        self._seen, self._votes, self._led = {}, {}, set()
        self._committed = (0, 0)

    def call(self, server_id, now_ms, function, *arguments):
        if sys._getframe(1).f_globals is vars(promises):  # A start on trial changes nothing in the cluster.
            return super().call(server_id, now_ms, function, *arguments)
        if function == "on_start":
            with suppress(TypeError, ValueError):
                self._disks[server_id] = self._promised[server_id] = state_on(arguments[0])
            self._guarantees.forget(server_id)
        turn = super().call(server_id, now_ms, function, *arguments)
        self.turns.append(turn.effects)
        if function == "on_start" and turn.role == "follower":
            self._release_own_votes(server_id)
        try:
            self._look_at(server_id, turn)
        except AttributeError, LookupError, TypeError, ValueError:
            self.flaw = self.flaw or "a state that cannot be read"
        return turn

    def _release_own_votes(self, name):
        self._votes = {key: vote for key, vote in self._votes.items() if not key[0] == vote == name or key in self._led}

    def _look_at(self, server_id, turn):
        for kind, _, value in turn.effects:
            if kind == "save":
                self._disks[server_id] = state_on(value)
            elif kind != "timer":
                self._promised[server_id] = self._disks[server_id]
        me = self._running[server_id][1]
        seen = turn.role, turn.term, me.voted_for, me.commit_index, me.log[:], self._promised[server_id]
        if seen != self._seen.get(server_id) and len(self._seen) > len(self._servers) // 2:
            self.flaw = self.flaw or self._flaw_of(server_id, turn, me)
        self._seen[server_id] = seen
        if me.voted_for is not None and any(kind == "send" for kind, _, _ in turn.effects):
            self._votes[server_id, turn.term] = me.voted_for
        if turn.role == "leader":
            self._led.add((server_id, turn.term))

    def _flaw_of(self, name, turn, me):
        terms = [entry[0] for entry in me.log if entry[0]]
        shown = ShownLog(terms, (), max(min(me.commit_index, len(terms)), 0))
        for violation in self._guarantees.violations(name, NodeTurn([], turn.role, turn.term, shown)):
            return violation.symptom.name
        if self._votes.get((name, turn.term)) not in (None, me.voted_for) and turn.term not in terms[-1:]:
            return "a forgotten vote"
        if len(self._seen) < len(self._servers):
            return ""  # Only a majority has restarted, and the other disks are unknown.
        disks, half = (self._promised | {name: self._disks[name]}).values(), len(self._servers) / 2
        votes = sum(
            term > turn.term or (term, vote) == (turn.term, name) or turn.term in log[-1:] for term, vote, log in disks
        )
        if turn.role == "leader" and votes <= half:
            return "a leader without saved votes"
        if shown.commit_index > self._committed[0]:
            self._committed = shown.commit_index, terms[shown.commit_index - 1]
        index, term = self._committed
        ends = [(log[-1:], len(log)) for _, _, log in disks]
        for end, (_, _, log) in zip(ends, disks, strict=True):
            if index and log[index - 1 : index] != [term] and sum(other <= end for other in ends) > half:
                return "a server could win without a committed entry"
        return ""


class RecordedOriginal(Opened, Recorder):
    """An original, which must have no flaw either."""


class Judge:
    """Judges mutants in the file `path`. A run that has caught one moves ahead, because the next ones are similar."""

    def __init__(self, path):
        self._path = path
        self._scenes = [(scene, play, 0) for scene in SCENES for play in scene.plays]
        self._scenes.sort(key=lambda run: run[0].title != "a healthy cluster answers clients")
        self._randoms = [(one, one.plays[0], seed) for seed in range(1, SEEDS + 1) for one in [random_play(seed, seed)]]
        self._original = ""
        self._calls, self._effects = {}, {}

    def outcome_of(self, text, original):
        """The outcome, and the flaw or the run that has decided it."""
        if original != self._original:
            self._record(original)
        self._path.write_text(text, encoding="utf-8")
        program, screen, differs = Opened(self._path), Screen(text, original), False
        for place, run in enumerate([*self._scenes, *self._randoms]):
            scene, play, seed = run
            program.turns = []
            try:
                with time_limit(program):
                    if screen.is_same(self._calls[play]):
                        continue
                    is_caught = _fails(run, program)
            except Endless:
                is_caught = True
            if is_caught and seed:
                return "caught only by luck", f"seed {seed}"
            if is_caught:
                self._scenes.insert(place // 8, self._scenes.pop(place))
                return "caught", scene.title
            differs |= program.turns != self._effects[play]
        return "unexplained" if program.flaw else "harmless" if differs else "equivalent", program.flaw

    def _record(self, original):
        self._path.write_text(original, encoding="utf-8")
        self._original, program = original, RecordedOriginal(self._path)
        for run in (*self._scenes, *self._randoms):
            program.turns, program.calls = [], {}
            assert not _fails(run, program), run[0].title
            self._effects[run[1]], self._calls[run[1]] = program.turns, by_function(program.calls)
        assert not program.flaw, program.flaw


def _fails(run, program):
    scene, play, seed = run
    return any(failures_of(scene, NodeRun(scene, play, seed).played(program)))


@contextmanager
def time_limit(program):
    """Raise Endless in the block if several looks find the program in the same call."""
    counts = []

    def look(_, frame):
        counts.append(len(program.turns))
        is_in_a_call = any(one.f_code.co_name in FUNCTIONS for one, _ in walk_stack(frame))
        if is_in_a_call and counts[-LOOP_LOOKS:] == counts[-1:] * LOOP_LOOKS:
            raise Endless

    before = signal.signal(signal.SIGVTALRM, look)
    signal.setitimer(signal.ITIMER_VIRTUAL, LOOK_S, LOOK_S)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)
        signal.signal(signal.SIGVTALRM, before)


def outcomes_of(mutants, folder):
    """Each mutant with its outcome and a remark."""
    judge = Judge(folder / "mutant.py")
    gc.disable()  # A collection among all recorded calls would look like an endless loop.
    try:
        for mutant in mutants:
            outcome, remark = judge.outcome_of("\n".join(mutant.lines), "\n".join(mutant.before))
            is_excused = outcome == "unexplained" and str(mutant).endswith(tuple(EXCUSED))
            yield mutant, "harmless" if is_excused else outcome, remark
            gc.collect(0)
    finally:
        gc.enable()


def judge(mutants, folder, *, verbose):
    """Count the mutants by their outcome, and print those that need a look."""
    outcomes = Counter()
    for mutant, outcome, remark in outcomes_of(mutants, folder):
        outcomes[outcome] += 1
        if outcome in ("caught only by luck", "unexplained") or (verbose and outcome != "caught"):
            print(f"{outcome}: {mutant}   {remark}", flush=True)
    return outcomes
