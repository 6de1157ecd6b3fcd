"""`tf-raft learn run`: the store on a cluster whose Raft the student has written, with a prompt and the dashboard."""

from collections.abc import Sequence
from pathlib import Path

from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.prompt import banner
from tfraft.cli.prompt.event_watcher import EventWatcher
from tfraft.cli.prompt.session_runner import SessionSettings, run_session, run_until_signal
from tfraft.cli.signals import Signals
from tfraft.clusters.cluster import Cluster
from tfraft.course.node import FILES
from tfraft.course.steps import STEPS


class StudentMessages:
    """The messages for a cluster with the student's code. `missing` are the files that do not exist."""

    def __init__(self, url: str, missing: Sequence[str]) -> None:
        self._url = url
        self._missing = missing

    def greeting(self, cluster: Cluster, watcher: EventWatcher, started_s: float) -> Sequence[str]:
        return [*self.pipe_greeting(cluster), banner.HINT + "\n"]

    def pipe_greeting(self, cluster: Cluster) -> Sequence[str]:
        names = " ".join(member.server_id for member in cluster.members)
        files = [f"{step}.py" for step in FILES if f"{step}.py" not in self._missing]
        own = [f"{names} run {' '.join(files)} with the store"] if files else []
        others = [f"missing    {' '.join(self._missing)} (the solution is used)"] if self._missing else []
        return [*own, *others, *banner.dashboard_lines(self._url)]

    def farewell(self, cluster: Cluster, running: int, took_s: float) -> str:
        return ""


def run(folder: Path, *, as_json: bool) -> ExitCode:
    """Run a cluster with the student's files in `folder`, until the user ends it."""
    import asyncio

    files = {step: folder / f"{step}.py" for step in FILES}
    missing = [path.name for path in files.values() if not path.is_file()]
    files = {step: path if path.is_file() else STEPS[step].answer_file for step, path in files.items()}

    async def work(signals: Signals) -> ExitCode:
        from tfraft.course.cluster import StudentCluster
        from tfraft.dashboard.page_server import Dashboard

        cluster = StudentCluster(files)
        async with Dashboard(cluster, None) as dashboard:
            return await run_session(
                cluster, StudentMessages(dashboard.url, missing), SessionSettings(as_json), signals
            )

    return asyncio.run(run_until_signal(work))
