"""Runs a single verb on a remote cluster, for commands such as `tf-raft status`."""

import os
import sys
import time
from collections.abc import Callable, Sequence

from tfraft.adapters.network.access.credentials import Credentials
from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.output.answers import Failure, Output
from tfraft.cli.output.json_lines import JsonOutput
from tfraft.cli.output.plain import PlainOutput
from tfraft.cli.output.terminal import TerminalOutput
from tfraft.cli.prompt.event_watcher import EventWatcher
from tfraft.cli.prompt.session import Result, UserSession
from tfraft.cli.prompt.session_runner import SessionSettings
from tfraft.cli.prompt.verb import Context
from tfraft.cli.prompt.verbs.table import VERBS
from tfraft.cli.signals import Signals, run_until_signal
from tfraft.clusters import health
from tfraft.clusters.remote.cluster import RemoteCluster
from tfraft.errors import CommandError
from tfraft.node.reporting.status import ObjectCondition
from tfraft.terminal.escapes import as_word, escaped
from tfraft.terminal.streams import print_to_stderr
from tfraft.terminal.style import Style, wants_colour


async def run_verb(
    name: str, args: Sequence[str], addresses: Sequence[str], settings: SessionSettings, credentials: Credentials
) -> ExitCode:
    """Run one verb at the cluster at `addresses`, as if typed at its prompt; returns the exit code.

    A failure is one line on standard error, or with JSON an answer on standard output. STATUS also fails
    without a leader, and for a problem of a replicated object.

    Raises CommandError for invalid arguments, before any request."""
    verb = VERBS[name]
    if not verb.takes(len(args)):
        raise CommandError(f"{name} has wrong arguments. Usage: {verb.usage}   (such as {verb.example})")
    words = [os.fsencode(arg) for arg in args]

    async def work(signals: Signals) -> ExitCode:
        async with RemoteCluster(addresses, credentials, only_inspects=name == "STATUS") as cluster:
            if cluster.survey.ambiguity:
                print_to_stderr(escaped(f"warning: {cluster.survey.ambiguity}"))
            watcher = EventWatcher(time.time())
            cluster.observe(watcher.on_event)
            answers: list[bytes] = []
            output = _output(settings, answers.append)
            session = UserSession(Context(cluster, output, watcher, VERBS, settings.timeout_s))
            result = await session.answer(" ".join([name, *map(as_word, words)]))
            # Write only now. Inside `answer`, an error of standard output would be reported as a failure of the verb.
            _write(b"".join(answers))
            if result is Result.FAILED:
                return ExitCode.COMMAND_FAILED
            if name != "STATUS":
                return ExitCode.OK
            if cluster.survey.ambiguity:
                return ExitCode.UNHEALTHY
            # Use the status of the nodes: `cluster.leader` may still be the previous one.
            return _exit_code_of_status(await health.request_health(cluster))

    return await run_until_signal(work)


def _exit_code_of_status(cluster_health: health.ClusterHealth) -> ExitCode:
    """The exit code of `tf-raft status`. A deploy script should stop at DATA_REFUSED, and wait at other failures."""
    problems = cluster_health.object_problems
    if not all(problem.is_temporary for problem in problems):
        return ExitCode.DATA_REFUSED
    is_unusable = any(found.problem.kind in ("two-clusters", "founding") for found in cluster_health.setup_problems)
    if is_unusable or not (cluster_health.leader and health.quorum_in(cluster_health).holds):
        return ExitCode.UNHEALTHY
    is_migrating = any(problem.status.condition != ObjectCondition.UNKNOWN for problem in problems)
    return ExitCode.TRY_AGAIN if is_migrating else ExitCode.OK


class CommandOutput(TerminalOutput):
    """The `Output` of one command at a terminal: failures go to standard error."""

    def fail(self, failure: Failure) -> None:
        _print_failure(escaped(failure.text))


def _output(settings: SessionSettings, collect: Callable[[bytes], None]) -> Output:
    """The output for the answer: directly to a terminal, so that progress is visible; otherwise to `collect`."""
    if settings.as_json:
        return JsonOutput(lambda line: collect(f"{line}\n".encode()))
    if sys.stdout.isatty():
        return CommandOutput(lambda text: _write(text.encode()), Style(wants_colour(sys.stdout, os.environ)))
    return PlainOutput(collect, _print_failure, escape=False)


def _print_failure(text: str) -> None:
    print_to_stderr(f"error: {text}")


def _write(data: bytes) -> None:
    sys.stdout.buffer.write(data)
    sys.stdout.buffer.flush()
