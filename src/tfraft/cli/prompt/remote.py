"""Runs a single verb on a remote cluster, for commands such as `tf-raft remove`."""

import os
import time
from collections.abc import Sequence

from tfraft.adapters.network.access.credentials import Credentials
from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.output.one_command import command_output
from tfraft.cli.prompt.event_watcher import EventWatcher
from tfraft.cli.prompt.session import Result, UserSession
from tfraft.cli.prompt.session_runner import SessionSettings
from tfraft.cli.prompt.verb import Context
from tfraft.cli.prompt.verbs.table import VERBS
from tfraft.cli.signals import Signals, run_until_signal
from tfraft.clusters.remote.cluster import RemoteCluster
from tfraft.support.terminal.escapes import as_word, escaped
from tfraft.support.terminal.streams import print_to_stderr


async def run_verb(
    name: str, args: Sequence[str], addresses: Sequence[str], settings: SessionSettings, credentials: Credentials
) -> ExitCode:
    """Run one verb at the cluster at `addresses`, as if typed at its prompt; returns the exit code.

    A failure is one line on standard error, or with JSON an answer on standard output.

    Raises CommandError for invalid arguments, before any request."""
    VERBS[name].require_count(len(args))
    words = [os.fsencode(arg) for arg in args]

    async def work(signals: Signals) -> ExitCode:
        async with RemoteCluster(addresses, credentials) as cluster:
            if cluster.survey.ambiguity:
                print_to_stderr(escaped(f"warning: {cluster.survey.ambiguity}"))
            watcher = EventWatcher(time.time())
            cluster.observe(watcher.on_event)
            with command_output(as_json=settings.as_json) as output:
                session = UserSession(Context(cluster, output, watcher, VERBS, settings.timeout_s))
                result = await session.answer(" ".join([name, *map(as_word, words)]))
            return ExitCode.COMMAND_FAILED if result is Result.FAILED else ExitCode.OK

    return await run_until_signal(work)
