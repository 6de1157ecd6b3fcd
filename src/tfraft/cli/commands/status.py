"""The command `status`. Scripts call it often, so it loads neither the prompt, nor the client, nor the store."""

import asyncio
from typing import Final

import click

from tfraft.adapters.network.access.credentials import Credentials
from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.options import checked_timeout, connect_option, json_option, timeout_option, with_credential_options
from tfraft.cli.output.answers import Failure, FailureOutcome
from tfraft.cli.output.json_lines import JsonOutput
from tfraft.cli.output.one_command import command_output
from tfraft.cli.prompt.verbs.status import show_status
from tfraft.cli.signals import run_until_signal
from tfraft.clusters import health
from tfraft.clusters.remote.members import RemoteMembers
from tfraft.node.reporting.status import ObjectCondition
from tfraft.server.config.addresses import addresses_in
from tfraft.support.system import loops
from tfraft.support.terminal.escapes import escaped
from tfraft.support.terminal.streams import print_to_stderr

EPILOG = """
\b
Examples:
  tf-raft status --connect 10.0.0.1:7001
  tf-raft status --can-lose 1 && systemctl restart tf-raft@n1

\b
Exit codes:
  0 success    2 wrong arguments    3 no server answers
  4 the command failed
  5 there is no leader, or a new cluster waits for founders
  7 a migration has failed, or a class does not fit its data
  75 a migration is pending or running
"""
_GRACE_S: Final = 20.0
"""Is added to the timeout, as at the prompt: a status takes several requests."""


@connect_option()
@click.option(
    "--can-lose",
    metavar="N",
    type=click.IntRange(min=1),
    help="End with 0 if the cluster is healthy or degraded, and can lose N nodes; otherwise with 5.",
)
@json_option
@timeout_option()
@with_credential_options
def command(credentials: Credentials, connect: str, can_lose: int | None, as_json: bool, timeout_s: float) -> int:
    """If the addresses lead to several clusters, it shows one of them, and ends with 5."""
    cluster = RemoteMembers(addresses_in(connect), credentials)
    limit_s = checked_timeout(timeout_s) + _GRACE_S
    return loops.run(run_until_signal(lambda _: _show(cluster, limit_s, can_lose, as_json=as_json)))


async def _show(cluster: RemoteMembers, limit_s: float, can_lose: int | None, *, as_json: bool) -> ExitCode:
    try:
        await cluster.find()
        if ambiguity := cluster.survey.ambiguity:
            print_to_stderr(escaped(f"warning: {ambiguity}"))
        with command_output(as_json=as_json) as output:
            try:
                found = await asyncio.wait_for(show_status(cluster, output), limit_s)
                code = ExitCode.UNHEALTHY if ambiguity else _exit_code_of_status(found, can_lose)
            except TimeoutError:
                output.fail(Failure(FailureOutcome.REFUSED, f"no answer in {limit_s:g} s; nothing was changed"))
                code = ExitCode.COMMAND_FAILED
            if isinstance(output, JsonOutput):
                output.set_verdict(ok=code is ExitCode.OK)
            output.end()
        return code
    finally:
        await cluster.survey.close()


def _exit_code_of_status(cluster_health: health.ClusterHealth, can_lose: int | None) -> ExitCode:
    """The exit code of `tf-raft status`. A deploy script should stop at DATA_REFUSED, and wait at other failures."""
    if can_lose is not None:
        passes = health.serves_and_can_lose(health.quorum_in(cluster_health), can_lose)
        return ExitCode.OK if passes else ExitCode.UNHEALTHY
    problems = cluster_health.object_problems
    if not all(problem.is_temporary for problem in problems):
        return ExitCode.DATA_REFUSED
    is_unusable = any(found.problem.kind in ("two-clusters", "founding") for found in cluster_health.setup_problems)
    if is_unusable or health.quorum_in(cluster_health).working_leader is None:
        return ExitCode.UNHEALTHY
    is_migrating = any(problem.status.condition != ObjectCondition.UNKNOWN for problem in problems)
    return ExitCode.TRY_AGAIN if is_migrating else ExitCode.OK
