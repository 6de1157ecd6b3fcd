"""The actions of `learn` that examine one run of a student's node: `debug`, and `check` with `--scene` or `--verbose`.

`learn/course/__init__.py` defines scene. The file of `--moves` has what a student has done in the debugger.
"""

import asyncio
import sys
from collections.abc import Callable, Sequence
from contextlib import closing
from dataclasses import replace
from functools import partial
from pathlib import Path

from tfraft.cli.commands.learn_actions.check_options import CheckOptions
from tfraft.cli.commands.learn_actions.results import failure_lines, result_value
from tfraft.cli.commands.learn_actions.student_code import StudentCode
from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.options import reporting_unwritable
from tfraft.cli.output.results import print_line, print_result
from tfraft.cli.signals import Signals, exit_once, handling_signals, run_until_signal
from tfraft.errors import SettingError
from tfraft.learn.course.debugger.process import DebuggerProcess
from tfraft.learn.course.debugger.requests import CheckScene, SceneResult
from tfraft.learn.course.debugger.saved_moves import read_moves
from tfraft.learn.course.debugger.targets import DebugTarget, name_of
from tfraft.learn.course.final.verdict import OF_NO_SCENE
from tfraft.learn.course.steps.check import FailedRun
from tfraft.learn.course.syllabus import NODE, AnyStep, milestones_of
from tfraft.support.system import loops
from tfraft.support.system.shell import command_line, quoted, with_input_from

_INPUT_BEGINS = (b'{"type":"start"', b'"""Repeats a run')
"""How the files of `--save-input` begin. Other files are never overwritten."""


def list_scenes(step: AnyStep, seeds: int, *, as_json: bool) -> int:
    """Show the names that `--scene` takes."""
    milestones = {name: list(map(name_of, titles)) for name, titles in milestones_of(step).items()}
    lines = []
    for number, (milestone, names) in enumerate(milestones.items(), 1):
        lines += [f"Milestone {number}, {milestone}:", *(f"  {name}" for name in names)]
    lines += ["Random clusters:", f"  random-cluster-1 to random-cluster-{seeds}", ""]
    lines.append("A part of a name is enough: tf-raft learn check node --scene figure-8")
    print_result({"scenes": milestones, "seeds": seeds}, lines, as_json=as_json)
    return ExitCode.OK


def check_scene(target: DebugTarget, request: CheckScene, input_file: str | None) -> SceneResult:
    """Check the node, and write the input of a server if a file is given. The notes of the result say how to use it."""
    with closing(DebuggerProcess(lambda: target)) as debugger:
        result = debugger.check(request)
    if input_file is not None and result.input_text:
        _write_input(Path(input_file), result.input_text)
        if target.command:
            result.notes.append(f"Repeat the run of {result.server}: {with_input_from(input_file, target.command)}")
        else:
            result.notes.append(f"Repeat the run: {command_line([sys.executable, '-m', 'pdb', input_file])}")
    elif input_file is not None:
        result.notes.append(f"{input_file} was not written, because the server has had no event.")
    return result


def _write_input(path: Path, text: str) -> None:
    with reporting_unwritable(path):
        # A mistyped `--save-input node.go` must not overwrite the student's code.
        if path.is_file() and path.stat().st_size and not path.read_bytes().startswith(_INPUT_BEGINS):
            raise SettingError(f"{path} exists, and is not an earlier input", remedy="--save-input input.jsonl")
        path.write_bytes(text.encode())


def next_commands(code: StudentCode, failure: FailedRun, options: Sequence[str]) -> list[str]:
    """The commands that rerun and debug a failure. `options` are those of the check that the run depends on."""
    is_of_scene = failure.trace and failure.mistake.rule not in OF_NO_SCENE
    words = "".join(f" {quoted(word)}" for word in options)
    if is_of_scene:
        words += f" --scene {name_of(failure.title)}"
    return [
        f"Rerun it:  {code.line_for('check', NODE)}{words}",
        f"Debug it:  {code.line_for('debug', NODE)}{words}",
    ]


def with_moves(
    what: str, code: StudentCode, find_target: Callable[[], DebugTarget], file: str, options: CheckOptions
) -> int:
    """Repeat the moves that are saved in `file`, and show the result in the terminal or in the debugger."""
    saved = read_moves(Path(file))
    request = CheckScene(saved.scene, options.verbose, run=saved.run, moves=saved.moves)

    def find_saved_target() -> DebugTarget:
        return replace(find_target(), snapshots=saved.snapshots, first_seed=saved.first_seed)

    if what == "debug":
        return debug(find_saved_target, request, options)
    with handling_signals(exit_once):
        result = check_scene(find_saved_target(), request, None)
    report = result.report
    failure = result.report.failure
    debug_line = f"{code.line_for('debug', NODE)} --moves {quoted(file)}"
    if failure is None and not report.passed:
        raise SettingError(f"{file} has no verdict. {' '.join(result.notes)}", remedy=debug_line)
    lines = [*result.events, ""] if result.events else []
    if failure is None:
        lines += [f"ok      {report.passed[0]}", ""]
        lines.append("They violate no guarantee, and the cluster works again when it is healed.")
        lines.append(f"This was one run. To check all scenes: {code.line_for('check', NODE)}")
    else:
        lines += [f"FAILED  {failure.title}", "", *failure_lines(failure, report, code.path), *result.notes, ""]
        lines.append(f"Debug it: {debug_line}")
    print_result(result_value(NODE, report, is_whole=False), lines, as_json=options.as_json, ok=failure is None)
    return ExitCode.OK if failure is None else ExitCode.VIOLATION


def debug(find_target: Callable[[], DebugTarget], request: CheckScene, options: CheckOptions) -> int:
    """Serve the debugger's page, until Ctrl-C."""
    from tfraft.tools.dashboard.app import debugger_app  # It takes long to load.
    from tfraft.tools.dashboard.page_server import PageServer

    async def work(signals: Signals) -> ExitCode:
        with closing(DebuggerProcess(find_target)) as debugger:
            if not request.scene:
                print_line("Looking for the first run that fails …")
            result = await asyncio.to_thread(debugger.check, request)
            failure = result.report.failure
            make_app = partial(debugger_app, debugger.answer, options.http_hosts)
            async with PageServer(make_app, insecure=options.insecure) as server:
                notes = " ".join(result.notes) or "No failure."
                verdict = f"FAILED  {failure.title}" if failure else notes
                print_line(f"{verdict}\nDebugger: {server.url}   (Ctrl-C stops it)")
                with closing(debugger):  # The server waits for its requests, which wait for the debugger.
                    await asyncio.get_running_loop().create_future()
        return ExitCode.OK

    return loops.run(run_until_signal(work))
