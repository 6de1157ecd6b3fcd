"""The process that runs a student's node for the debugger. Each request and each answer is a line of JSON.

Its argument is a `DebugTarget` in JSON. Each rerun gets a new process, which has nothing left of the earlier code.
"""

import os
import signal
import sys
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import Final, assert_never

import msgspec

from tfraft.errors import SettingError
from tfraft.learn.course.debugger.requests import (
    CheckScene,
    OwnMove,
    PageRequest,
    PlayScene,
    SceneResult,
    ShowEvent,
    ShowRun,
    TryNextRun,
)
from tfraft.learn.course.debugger.saved_moves import MovesFile, make_again, make_first
from tfraft.learn.course.debugger.tape import DebuggedProgram, WatchedProgram
from tfraft.learn.course.debugger.targets import DebugTarget, name_of
from tfraft.learn.course.debugger.timeline import RunTimeline
from tfraft.learn.course.debugger.views import STALL_MARKS, Document, TimelineView
from tfraft.learn.course.final.advice import explain_failure, mistake_of
from tfraft.learn.course.final.command import STARTS, CommandProgram
from tfraft.learn.course.final.failures import NodeRun, RunFailure, failures_of
from tfraft.learn.course.final.program import FileProgram
from tfraft.learn.course.final.search.plan import MAY_HAVE_MOVED, is_run_of_the_search
from tfraft.learn.course.final.verdict import OF_NO_SCENE, NodeCheck
from tfraft.learn.course.own_modules import allow_imports_beside
from tfraft.learn.course.printed import capture_output
from tfraft.learn.course.steps.check import FailedRun, Report, explanation
from tfraft.learn.course.student import Mistake

ANSWER_S: Final = 4.0
"""The time for one call of the node. A check waits for a hang twice, because it then records the run."""
_DEFAULT_SCENE: Final = "a healthy cluster answers clients"
"""The scene that is shown if no scene is chosen and nothing fails."""
_NO_WRAPPING: Final = 10_000
_SCRIPT: Final = '''"""Repeats a run of your node under pdb or in an IDE. It needs the Python of tf-raft."""

from tfraft.learn.course.debugger.worker import repeat_run

repeat_run({path!r}, {scene!r}, run={run}, first_seed={seed})
'''


class Debugger:
    """Checks a node in one scene or in all, and records the run that shows its failure."""

    def __init__(self, target: DebugTarget, program: DebuggedProgram, request: PlayScene | CheckScene) -> None:
        self._target = target
        self._program = program
        self._is_whole_check = not request.scene
        self._is_run_of_the_search = is_run_of_the_search(request.scene)
        self._report: Report | None = None
        self._untried: list[NodeRun] = []
        self._moves = list(request.moves)
        """The student's moves. If one is no longer possible, the timeline has only the moves before it."""
        self._is_about_moves = bool(request.moves)
        self._obstacle = ""
        """Which move is no longer possible, and why."""
        scene, seed = target.scene_named(request.scene or _DEFAULT_SCENE)
        runs = [NodeRun(scene, play, seed) for play in scene.plays]
        if request.moves and request.run > len(runs):
            raise SettingError(f"the moves are for run {request.run}, but “{scene.title}” has only {len(runs)}")
        if request.moves or (isinstance(request, PlayScene) and request.scene):
            self._untried = runs
            self._record_run(runs.pop(min(request.run, len(runs)) - 1), None)
            self._make_moves_again()
            if isinstance(request, CheckScene):
                self._report = self._report_on_moves()
            return
        check = NodeCheck(program, [scene] if request.scene else target.scenes)
        if request.scene:
            check.play_scene(scene, seed)
        else:
            stops_early = isinstance(request, PlayScene) or request.stops_early
            check.play_all(target.seeds, target.first_seed, stops_early=stops_early)
        self._report = check.report()
        first = check.first
        if first and first.run:
            self._record_run(first.run, first)
        else:
            self._record_run(runs[0], first)

    def _record_run(self, run: NodeRun, known: RunFailure | None) -> None:
        """Record a run. `known` is its failure, if it has been played before."""
        self._program.is_inspected = True
        self._timeline = RunTimeline(self._program, run, known.finding.symptom if known else None)
        self._view = TimelineView(self._timeline)
        self._failure = known or self._timeline.failure
        if self._failure and not self._failure.is_of_later_milestone:
            self._untried = []
        self._rerun = PlayScene(name_of(run.scene.title), run.scene.plays.index(run.play) + 1)
        if self._is_whole_check and self._report and self._report.broken_rules:
            first_rule = self._report.broken_rules[0]
            if first_rule in OF_NO_SCENE:
                self._rerun = PlayScene()

    def _make_moves_again(self) -> None:
        if self._failure and self._failure.finding.rule in OF_NO_SCENE:
            self._obstacle = "Your moves are kept until the node runs again." if self._moves else ""
            return
        for number, move in enumerate(self._moves, 1):
            try:
                make_again(self._timeline, move)
            except SettingError as error:
                self._obstacle = f"Move {number} of {len(self._moves)} ({move.action}) is no longer possible: {error}."
                return

    def _report_on_moves(self) -> Report:
        """The report on the run with the student's moves, and an audit after them.

        The report is empty if a move is no longer possible, and nothing has failed before that move."""
        timeline = self._timeline
        if self._obstacle and timeline.failure is None:
            return Report(passed=[], failed=[], seeds=0, wanted_seeds=0, failure=None)
        if timeline.failure is None and self._moves[-1].action != "audit":
            self._move(OwnMove(len(timeline.events), "audit"))
        self._view = TimelineView(timeline)
        title = timeline.run.scene.title
        if timeline.moves:
            title += ", with your moves"
        if timeline.failure is None:
            return Report(passed=[title], failed=[], seeds=0, wanted_seeds=0, failure=None)
        failure = replace(explain_failure(timeline.failure), title=title)
        return Report(
            passed=[], failed=[title], seeds=0, wanted_seeds=0, failure=failure, broken_rules=(failure.mistake.rule,)
        )

    def _move(self, move: OwnMove) -> None:
        saved = make_first(self._timeline, move)
        self._moves[len(self._timeline.moves) - 1 :] = [saved]
        self._obstacle = ""

    def _try_next_run(self) -> None:
        run = self._untried.pop(0)
        self._program.is_inspected = False
        failures = failures_of(run.scene, run.played(self._program))
        failure = min(failures, key=lambda found: found.is_of_later_milestone, default=None)
        self._program.is_inspected = True
        if failure is None:
            return
        # A failure of a later milestone does not replace one that is shown already.
        if self._failure is None or not failure.is_of_later_milestone:
            self._record_run(run, failure)

    def answer(self, request: PageRequest | CheckScene) -> Document | SceneResult:
        """The answer to a request. Raises SettingError if the request does not fit the run."""
        match request:
            case CheckScene():
                return self._result(request)
            case ShowEvent():
                return self._view.details(request.event)
            case TryNextRun():
                before = self._timeline
                if self._untried and not self._moves:  # After a move, the node's processes are in use.
                    self._try_next_run()
                return self._run_document(kept=len(before.events) if self._timeline is before else 0)
            case OwnMove():
                self._move(request)
            case ShowRun(recorded=True):
                self._timeline.discard_moves()
                self._moves = []
                self._obstacle = ""
                if self._is_about_moves:
                    self._report = None
            case ShowRun() | PlayScene():
                pass
            case _:
                assert_never(request)
        self._view = TimelineView(self._timeline)
        return self._run_document(kept=request.event if isinstance(request, OwnMove) else 0)

    def _run_document(self, kept: int) -> Document:
        """The whole run for the page, without the first `kept` events, which the page has already."""
        timeline = self._timeline
        scene = timeline.run.scene
        titles = [listed.title for listed in self._target.scenes]
        titles += [f"random cluster {number + 1}" for number in range(min(self._target.seeds, 100))]
        failure = timeline.failure
        if failure is None and not timeline.moves:
            failure = self._failure
        build_output = ""
        if self._failure is not None and self._failure.finding.rule is STARTS:
            build_output = explain_failure(self._failure).printed
        return {
            "rerun": PlayScene(self._rerun.scene, self._rerun.run, tuple(self._moves)),
            "moves_file": self._moves_file(),
            "obstacle": self._obstacle,
            "runs": len(scene.plays),
            "scenes": [(name_of(title), title) for title in dict.fromkeys((*titles, scene.title))],
            "untried": 0 if self._moves else len(self._untried),
            "has_failed": failure is not None,
            "verdict": self._verdict(failure),
            "build_output": build_output,
            "marks": self._view.marks(),
            "named_entry": self._view.named_entry(),
            "folds": self._view.folds(),
            "left_at": timeline.moves[0].move.event if timeline.moves else None,
            "is_python": not self._target.command,
            "kept": kept,
            "events": [self._view.row(number + 1) for number in range(kept, len(timeline.events))],
        }

    def _moves_file(self) -> MovesFile | None:
        if not self._timeline.moves:
            return None
        return MovesFile(
            scene=name_of(self._timeline.run.scene.title),
            run=self._rerun.run,
            snapshots=self._target.snapshots,
            first_seed=self._target.first_seed,
            moves=tuple(self._moves[: len(self._timeline.moves)]),
        )

    def _verdict(self, failure: RunFailure | None) -> list[str]:
        reported = self._report.failure if self._report else None
        if reported and not self._timeline.moves:
            return self._explanation(reported.mistake)
        if failure is None:
            return self._verdict_without_failure()
        lines = self._explanation(mistake_of(failure))
        if self._timeline.failure is None:
            lines.append("Note: The run shown here has not failed again. Does the node use random numbers of its own?")
        return lines

    def _verdict_without_failure(self) -> list[str]:
        if self._timeline.moves:
            return ["No guarantee is violated so far."]
        if self._moves:
            return ["The recorded run passes."]
        if self._untried:
            return [f"This run passes. Checking the rest of the scene: {len(self._untried)} to go…"]
        if self._is_run_of_the_search:
            return ["This run passes.", MAY_HAVE_MOVED]
        return ["All scenes and random clusters pass." if self._is_whole_check else "This scene passes."]

    def _explanation(self, mistake: Mistake) -> list[str]:
        _heading, *lines = explanation(FailedRun("", [], mistake), Path(self._target.path), _NO_WRAPPING)
        return lines

    def _result(self, request: CheckScene) -> SceneResult:
        assert self._report is not None
        run = self._timeline.run
        notes = [self._obstacle] if self._obstacle else []
        heading = f"Run {self._rerun.run} of {len(run.scene.plays)} of “{run.scene.title}”:"
        events = [heading, *self._view.lines()] if request.is_verbose else []
        if request.server is None:
            return SceneResult(self._report, events, notes)
        if request.server and request.server not in self._timeline.world.names:
            raise SettingError(f"--server takes one of {' '.join(self._timeline.world.names)}, not {request.server!r}")
        server = request.server
        for name, number in self._view.marks():
            call = self._timeline.event(number).call
            if name == "request" or call is None:
                continue
            if not server:  # By default, it is the server of the first mark.
                server = call.server
            location = f"{call.function}() at me.now == {call.clock_ms}"
            if call.line:
                location = f"the event with the id {number}"
            if name in STALL_MARKS:
                notes.append(f"{name.capitalize()}: on {call.server}, in {location}.")
            else:
                notes.append(f"The {name} is on {call.server}, in {location}.")
        server = server or "s1"
        script = _SCRIPT.format(
            path=self._target.path, scene=run.scene.title, run=self._rerun.run, seed=self._target.first_seed
        )
        text = self._view.input_of(server) if self._target.command else script
        return SceneResult(self._report, events, notes, server, text)


def repeat_run(path: str, title: str, run: int, first_seed: int) -> None:
    """Play a run of a Python node in this process, without a time limit, and print its failures."""
    allow_imports_beside(Path(path))
    scene, seed = DebugTarget(path, first_seed=first_seed).scene_named(title)
    world = NodeRun(scene, scene.plays[run - 1], seed).played(FileProgram(Path(path)))
    for failure in failures_of(scene, world):
        sys.stdout.write(f"{mistake_of(failure).facts}\n")


def _program_of(target: DebugTarget, stack: ExitStack) -> DebuggedProgram:
    if not target.command:
        allow_imports_beside(Path(target.path))
        return WatchedProgram(Path(target.path), ANSWER_S)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())  # The node's processes must end, too.
    program = stack.enter_context(CommandProgram(target.command, build=target.build))
    program.answer_s = ANSWER_S
    return program


def main(arguments: str) -> None:
    """Answer requests until the input ends. A refusal is a JSON string."""
    target = msgspec.json.decode(arguments, type=DebugTarget)
    debugger = None
    decoder = msgspec.json.Decoder(PageRequest | CheckScene)
    with os.fdopen(os.dup(0), "rb") as requests, os.fdopen(os.dup(1), "wb") as answers, ExitStack() as stack:
        for stream in (0, 1):  # The student's code must not reach the two pipes.
            os.dup2(os.open(os.devnull, os.O_RDWR), stream)
        program = _program_of(target, stack)
        stack.enter_context(capture_output())
        for request in map(decoder.decode, requests):
            try:
                if debugger is None:
                    debugger = Debugger(target, program, request)
                answers.write(msgspec.json.encode(debugger.answer(request)) + b"\n")
            except SettingError as error:
                answers.write(msgspec.json.encode(str(error)) + b"\n")
            answers.flush()
    os._exit(0)  # The student's code may have left threads.


if __name__ == "__main__":
    main(*sys.argv[1:])
