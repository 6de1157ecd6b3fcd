"""The action `run` of `learn`: a cluster on the student's code, with a prompt."""

from collections.abc import Mapping, Sequence
from pathlib import Path

from tfraft.cli.commands.learn_actions.progress import own_files
from tfraft.cli.commands.learn_actions.student_code import StudentCode
from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.prompt import banner
from tfraft.cli.prompt.event_watcher import EventWatcher
from tfraft.cli.prompt.session_runner import SessionSettings, run_session
from tfraft.cli.signals import Signals, run_until_signal
from tfraft.clusters.cluster import Cluster
from tfraft.errors import SettingError
from tfraft.learn.course.own_modules import allow_imports_beside
from tfraft.learn.course.syllabus import (
    NODE,
    SYLLABUS,
    AnyStep,
    files_to_run,
    program_of,
)
from tfraft.support.system import loops
from tfraft.support.system.shell import command_line


class StudentMessages:
    """The messages for a cluster that runs the student's code. The lines in `what` say which files it runs."""

    def __init__(self, url: str, what: Sequence[str]) -> None:
        self._url = url
        self._what = what

    def greeting(self, cluster: Cluster, watcher: EventWatcher, started_s: float) -> Sequence[str]:
        return [*self.pipe_greeting(cluster), banner.HINT + "\n"]

    def pipe_greeting(self, cluster: Cluster) -> Sequence[str]:
        names = " ".join(member.server_id for member in cluster.members)
        return [f"{names} run {self._what[0]}", *self._what[1:], *banner.dashboard_lines(self._url)]

    def farewell(self, cluster: Cluster, running: int, took_s: float) -> str:
        return ""


def run(step: AnyStep | None, node: StudentCode, hosts: Sequence[str], *, insecure: bool, as_json: bool) -> ExitCode:
    """Run a cluster with the student's files, until the user ends it.

    The files of the earlier steps run together inside our node. The final step is a whole node, and runs alone."""
    student_files = own_files(Path())
    has_command = "--command" in node.arguments
    prefers_node = step is NODE or not student_files or has_command
    if node.arguments and prefers_node:
        node.require(NODE)
        student_files = {NODE.name: node.path}
    is_whole = step is NODE or list(student_files) == [NODE.name]
    if step is not None and step.name not in student_files:
        raise SettingError(f"{step.name}.py does not exist", remedy=f"tf-raft learn new {step.name}")
    solutions = {name: lesson.answer_file for name, lesson in SYLLABUS.items() if lesson.answer}
    files = {} if is_whole else files_to_run(student_files, solutions)
    name = command_line(node.command) if has_command else student_files.get(NODE.name)
    what = [f"{name}, with GET, SET and APPEND"] if is_whole else _what_runs(student_files, files)
    allow_imports_beside(node.path)

    async def work(signals: Signals) -> ExitCode:
        # Imported only here: these take long to load, and the other actions do not need them.
        from tfraft.learn.course.final.live import WholeNodeCluster
        from tfraft.learn.course.live.cluster import StudentCluster
        from tfraft.tools.dashboard.page_server import Dashboard

        with program_of(student_files.get(NODE.name, node.path), node.command, node.build) as program:
            cluster = WholeNodeCluster(program) if is_whole else StudentCluster(files)
            async with Dashboard(cluster, hosts=hosts, insecure=insecure) as dashboard:
                messages = StudentMessages(dashboard.url, what)
                return await run_session(cluster, messages, SessionSettings(as_json), signals)

    return loops.run(run_until_signal(work))


def _what_runs(student_files: Mapping[str, Path], files: Mapping[str, Path]) -> list[str]:
    own_code = " ".join(str(student_files[name]) for name in student_files if name in files)
    lines = [f"{own_code or 'the solutions'} with the store"]
    if missing := [f"{name}.py" for name in files if name not in student_files]:
        lines.append(f"missing    {' '.join(missing)} (the solution is used)")
    if missing := [f"{name}.py" for name in ("persistence", "snapshots", "membership") if name not in files]:
        lines.append(f"missing    {' '.join(missing)} (the cluster does without)")
    later = student_files.get("persistence")
    earlier = [student_files[name] for name in ("election", "log") if name in student_files]
    if later and earlier:
        lines.append(f"continued  {' '.join(map(str, earlier))} in {later}, whose copy of the functions has the saves")
        lines += [
            f"changed    {path} is newer: repeat the change in {later}"
            for path in earlier
            if path.stat().st_mtime > later.stat().st_mtime
        ]
    if NODE.name in student_files:
        lines.append(f"also       {student_files[NODE.name]} is a cluster of its own: tf-raft learn run node")
    return lines
