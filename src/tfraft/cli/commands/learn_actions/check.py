"""The action `check` of `learn`.

A step of the course is checked with its scenes (see `learn/course/__init__.py`), and with random clusters. `what` is
the action on the command line, such as "check" or "debug".
"""

from collections.abc import Callable
from pathlib import Path
from tempfile import TemporaryDirectory

from tfraft.cli.commands.learn_actions.check_options import CheckOptions
from tfraft.cli.commands.learn_actions.debug import check_scene, debug, list_scenes, next_commands, with_moves
from tfraft.cli.commands.learn_actions.progress import fingerprint_of, is_finished, is_unchanged, progress, remember
from tfraft.cli.commands.learn_actions.results import failure_lines, result_value, scene_lines
from tfraft.cli.commands.learn_actions.student_code import StudentCode, code_of
from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.options import reporting_unwritable
from tfraft.cli.output.results import print_result
from tfraft.cli.signals import exit_once, handling_signals
from tfraft.learn.course.check_process import check_apart
from tfraft.learn.course.debugger.requests import CheckScene, SceneResult
from tfraft.learn.course.debugger.targets import DebugTarget, is_random_cluster, name_of
from tfraft.learn.course.final.command import CommandProgram
from tfraft.learn.course.final.search.plan import MAY_HAVE_MOVED, is_run_of_the_search
from tfraft.learn.course.final.verdict import check_node
from tfraft.learn.course.guidance import Guidance, guidance_for, without_later_faults
from tfraft.learn.course.steps.check import Report
from tfraft.learn.course.syllabus import (
    NODE,
    NODE_WITH_SNAPSHOTS,
    SYLLABUS,
    AnyStep,
    FinalStep,
    first_seed_of,
)
from tfraft.learn.course.tried import meaning_of_a_pass
from tfraft.support.system.shell import quoted
from tfraft.support.terminal.progress import ProgressDisplay


def check_or_debug(what: str, step: AnyStep, code: StudentCode, seeds: int, options: CheckOptions) -> int:
    """Check the student's code, and show the result in the terminal or in the debugger."""
    scene = options.scene or ""
    first_seed = first_seed_of(options.secret)
    if scene.lower() == "list":
        return list_scenes(step, seeds, as_json=options.as_json)
    code.require(step)

    def find_target() -> DebugTarget:
        # The files may have changed since the last call, so their commands are determined again.
        current = code if "--command" in code.arguments else code_of(what, NODE, str(code.path), None, None)
        path = str(current.path.absolute())
        return DebugTarget(path, current.command, current.build, options.snapshots, seeds, first_seed)

    if options.moves is not None:
        return with_moves(what, code, find_target, options.moves, options)
    if what == "debug":
        return debug(find_target, CheckScene(scene, stops_early=True), options)

    checked = fingerprint_of(code.sources(step))

    def after_build() -> None:
        # The student's build may write source files, as tsc does. That is no change during the check.
        if "--build" in code.arguments:
            named = {str(file) for file in code.named_files()}
            before = {name: checked[name] for name in named & checked.keys()}
            checked.clear()
            checked.update(fingerprint_of(code.sources(step)) | before)

    with handling_signals(exit_once):
        if scene or options.verbose or options.save_input is not None:
            server = None if options.save_input is None else (options.server or "").lower()
            result = check_scene(find_target(), CheckScene(scene, options.verbose, server), options.save_input)
        else:
            result = SceneResult(check(step, code, seeds, first_seed, options, after_build), [], [])
    failure = result.report.failure
    if not scene:
        _remember_verdict(step, code, checked | fingerprint_of(code.built_files()), has_passed=failure is None)
    guidance = None if scene else _guidance(step, code, result.report)
    if guidance is not None and guidance.milestone is not None:
        remember(step, Path(), milestone=guidance.milestone.name)
    if guidance is None or guidance.is_begun or options.asks_for_the_run:
        show_result(step, code, result, options, guidance, is_current=is_unchanged(checked))
    else:
        show_task(step, code, result.report, guidance, options)
    if options.replay and failure is not None and failure.trace and not result.report.cannot_run:
        show_replay(failure.trace, options)
    return ExitCode.OK if failure is None else ExitCode.VIOLATION


def _remember_verdict(step: AnyStep, code: StudentCode, checked: dict[str, str], *, has_passed: bool) -> None:
    """Store a pass. Withdraw one if the same code has failed, as with other seeds, unless in the optional scenes."""
    file = "" if "--command" in code.arguments else str(code.path.absolute())
    folders = [str(folder) for folder in code.folders()] if step.name == NODE.name else []
    for folder in (Path(), code.path.parent):
        known = progress(folder).get(step.name, {})
        if has_passed:
            # A file of another folder, such as a friend's, does not replace the pass of this folder's own file.
            is_own = Path(known.get("file") or "").parent == folder.absolute()
            is_foreign = bool(file) and Path(file).parent != folder.absolute()
            if not (is_foreign and is_own and is_finished(known)):
                remember(
                    step,
                    folder,
                    finished=True,
                    file=file,
                    code=checked,
                    folders=folders,
                    stored_at=None,
                    milestone=None,
                )
        elif step is not NODE_WITH_SNAPSHOTS:
            is_same_code = known.get("file", "") == file and known.get("code", {}).items() <= checked.items()
            if known.get("finished") and is_same_code:
                remember(step, folder, finished=False)


def check(
    step: AnyStep,
    code: StudentCode,
    seeds: int,
    first_seed: int,
    options: CheckOptions,
    after_build: Callable[[], None],
) -> Report:
    """Play all scenes of the step and its random clusters, and show the progress of the search for failures."""
    status = ProgressDisplay(is_logged=True)

    def show(progress: str) -> None:
        if not options.as_json:
            status.show(progress)

    try:
        if code.command and isinstance(step, FinalStep):
            on_failure = None if options.as_json else lambda report: None
            with CommandProgram(code.command, build=code.build) as program:
                program.after_build = after_build
                return check_node(
                    program, seeds, first_seed=first_seed, scenes=step.scenes, on_progress=show, on_failure=on_failure
                )
        limit_s = options.time_limit_s
        return check_apart(
            step,
            code.path,
            seeds,
            first_seed=first_seed,
            time_limit_s=limit_s,
            on_progress=show,
            needs_grade=options.as_json,
        )
    finally:
        status.clear()


def _guidance(step: AnyStep, code: StudentCode, report: Report) -> Guidance | None:
    try:
        starter = code.start_of(step)
    except OSError:  # The file of an earlier step cannot be read.
        starter = step.start
    return guidance_for(step, report, code.text, starter)


def show_task(step: AnyStep, code: StudentCode, report: Report, guidance: Guidance, options: CheckOptions) -> None:
    """Tell the student what to write next. This replaces the list of failures while that code does not exist yet."""
    again = code.line_for("check", step) + (" --snapshots" if options.snapshots else "")
    lines = [*guidance.lines, "", f"Then check again: {again}"]
    if step.hints:
        lines.append(f"If you are stuck: tf-raft learn hint {step.name}")
    print_result(result_value(step, report), lines, as_json=options.as_json, ok=False)


def show_result(
    step: AnyStep,
    code: StudentCode,
    result: SceneResult,
    options: CheckOptions,
    guidance: Guidance | None,
    *,
    is_current: bool,
) -> None:
    """Show the result of a check, and explain a mistake. `is_current` says whether the files still have that code."""
    report = without_later_faults(result.report, guidance)
    failure = report.failure
    is_whole = not options.scene
    parts = [result.events, guidance.lines if guidance else [], scene_lines(step, report, is_whole=is_whole)]
    if failure is not None:
        parts.append(failure_lines(failure, report, code.path))
    elif is_whole:
        parts += [meaning_of_a_pass(step, report), [_praise(step, code, is_current=is_current)]]
    elif is_run_of_the_search(options.scene or ""):
        parts.append([MAY_HAVE_MOVED])
    parts.append(result.notes)
    if failure is not None and failure.trace and options.trace is not None:
        _write(Path(options.trace), failure.trace)
        parts.append([f"Step by step: tf-raft replay {quoted(options.trace)}"])
    if failure is not None and isinstance(step, FinalStep) and not report.cannot_run:
        arguments = ["--snapshots"] if options.snapshots else []
        is_random = is_random_cluster(name_of(failure.title))
        # A teacher's grading script may show the JSON output to students, who must not learn the secret.
        if is_random and options.secret and not options.as_json:
            arguments += ["--secret", options.secret]
        parts.append(next_commands(code, failure, arguments))
    lines: list[str] = []
    for part in parts:
        if lines and part:
            lines.append("")
        lines.extend(part)
    print_result(result_value(step, report, is_whole=is_whole), lines, as_json=options.as_json, ok=failure is None)


def show_replay(text: str, options: CheckOptions) -> None:
    """Serve the replay of a failed run, until Ctrl-C."""
    from tfraft.cli.commands import replay  # It takes long to load.

    with TemporaryDirectory(prefix="tf-raft-learn-") as folder:
        path = Path(folder, "failure.trace")
        _write(path, text)
        replay.show(path, None, options.http_hosts, insecure=options.insecure)


def _praise(step: AnyStep, code: StudentCode, *, is_current: bool) -> str:
    if not is_current:
        return f"Your code has changed during the check, so check again: {code.line_for('check', step)}"
    names = list(SYLLABUS)
    following = names[names.index(step.name) + 1 :]
    if following:
        return f"Step finished. Next: tf-raft learn new {following[0]}"
    return f"Step finished. This was the last one. Run your node: {code.line_for('run', step)}"


def _write(path: Path, text: str) -> None:
    with reporting_unwritable(path):
        path.write_text(text, encoding="utf-8")
