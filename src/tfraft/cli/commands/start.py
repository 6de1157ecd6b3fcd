"""Runs `start`: a cluster with a prompt, or with commands from a pipe, until the user ends it."""

from collections.abc import Sequence
from contextlib import AsyncExitStack

from tfraft.cli.commands.start_arguments import StartSettings
from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.prompt import banner
from tfraft.cli.prompt.event_watcher import EventWatcher
from tfraft.cli.prompt.session_runner import SessionSettings, run_session, run_until_signal
from tfraft.cli.signals import Signals
from tfraft.clusters.cluster import Cluster
from tfraft.terminal.streams import print_to_stderr


class StartMessages:
    """The messages for a cluster that runs only as long as this program. `url` is that of its dashboard, if any."""

    def __init__(self, url: str = "") -> None:
        self._dashboard = banner.dashboard_lines(url)

    def greeting(self, cluster: Cluster, watcher: EventWatcher, started_s: float) -> Sequence[str]:
        return [
            banner.what_runs(cluster.info, cluster.members),
            banner.data_line(cluster.info),
            *self._dashboard,
            *banner.redis_lines(cluster.members),
            *cluster.info.remarks,
            banner.who_leads(cluster.members, watcher.last_leader, started_s),
            banner.HINT + "\n",
        ]

    def pipe_greeting(self, cluster: Cluster) -> Sequence[str]:
        where = [*self._dashboard, *banner.redis_lines(cluster.members)]
        return [banner.data_line(cluster.info), *where, *cluster.info.remarks]

    def farewell(self, cluster: Cluster, running: int, took_s: float) -> str:
        return banner.farewell(cluster.info, running, took_s)


async def start(settings: StartSettings) -> ExitCode:
    """Run a cluster with these settings; afterwards all nodes have stopped. Raises TfRaftError if it cannot start."""

    async def work(signals: Signals) -> ExitCode:
        from tfraft.clusters.local.data_directory import DataDirectory
        from tfraft.clusters.local.open import open_cluster
        from tfraft.clusters.trace.recording import Recording
        from tfraft.dashboard.page_server import Dashboard

        if settings.fresh and settings.data is not None and (removed := DataDirectory.contents(settings.data)):
            # Print this first: if the start fails later, the user must know that data were removed.
            print_to_stderr(f"--fresh removes {removed}")
        # Lease reads are enabled for CONSISTENCY lease; the only cost is that a restarted server votes a little later.
        cluster = open_cluster(
            settings.network,
            settings.nodes,
            data=settings.data,
            state=settings.state,
            fresh=settings.fresh,
            lease_reads=True,
            redis_port=settings.redis_port,
        )
        session_settings = SessionSettings(settings.as_json, settings.yes, settings.timeout_s)
        async with AsyncExitStack() as stack:
            if settings.trace is not None:
                await stack.enter_async_context(Recording(cluster, settings.trace))
            url = ""
            if settings.dashboard is not None:
                dashboard = Dashboard(cluster, settings.dashboard or None)
                url = (await stack.enter_async_context(dashboard)).url
            return await run_session(cluster, StartMessages(url), session_settings, signals)

    return await run_until_signal(work)
