"""The command `prompt`: answers lines from a terminal or a pipe at a remote cluster."""

import sys
from collections.abc import Sequence

from tfraft.adapters.network.access.credentials import Credentials
from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.options import (
    checked_timeout,
    connect_option,
    json_option,
    timeout_option,
    with_credential_options,
    yes_option,
)
from tfraft.cli.prompt import banner
from tfraft.cli.prompt.event_watcher import EventWatcher
from tfraft.cli.prompt.session_runner import SessionSettings, run_session
from tfraft.cli.signals import Signals, run_until_signal
from tfraft.clusters.cluster import Cluster
from tfraft.clusters.remote.cluster import RemoteCluster
from tfraft.server.config.addresses import addresses_in
from tfraft.support.system import loops
from tfraft.support.system.console import is_terminal
from tfraft.support.terminal.escapes import escaped
from tfraft.version import __version__

EPILOG = """
\b
Examples:
  tf-raft prompt --connect 10.0.0.1:7001,10.0.0.2:7001
  printf 'SET a 1\\nGET a\\n' | tf-raft prompt            prints OK and 1

\b
Exit codes:
  0 success    2 wrong arguments    3 no server answers
  4 a piped command failed
"""


@connect_option()
@json_option
@timeout_option()
@yes_option
@with_credential_options
def command(credentials: Credentials, connect: str, as_json: bool, timeout_s: float, yes: bool) -> int:
    """Without a terminal, it executes the lines of standard input."""
    addresses = addresses_in(connect)
    settings = SessionSettings(as_json, yes, checked_timeout(timeout_s))
    # A script may have just started the servers. A person rather gets the reason at once.
    wait_s = 0.0 if is_terminal(sys.stdin) else settings.timeout_s

    async def work(signals: Signals) -> ExitCode:
        return await run_session(RemoteCluster(addresses, credentials, wait_s), RemoteMessages(), settings, signals)

    return loops.run(run_until_signal(work))


class RemoteMessages:
    """The messages for a cluster that runs independently of this program."""

    def greeting(self, cluster: Cluster, watcher: EventWatcher, started_s: float) -> Sequence[str]:
        members = " · ".join(f"{member.server_id} {escaped(member.address)}" for member in cluster.members)
        leader = cluster.leader
        if leader:
            leader_id, term = leader
            leader_line = f"{leader_id} leads term {term}"
        else:
            leader_line = "no leader now: STATUS shows the state of each node"
        return [f"tf-raft {__version__} — {members}", leader_line, *_warnings(cluster), banner.HINT + "\n"]

    def pipe_greeting(self, cluster: Cluster) -> Sequence[str]:
        return _warnings(cluster)

    def farewell(self, cluster: Cluster, running: int, took_s: float) -> str:
        return ""


def _warnings(cluster: Cluster) -> list[str]:
    if isinstance(cluster, RemoteCluster) and cluster.survey.ambiguity:
        return [escaped(f"warning: {cluster.survey.ambiguity}")]
    return []
