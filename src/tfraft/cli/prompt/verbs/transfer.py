"""TRANSFER: transfers leadership to another node (§3.10)."""

from tfraft.cli.prompt.verb import Context
from tfraft.cli.prompt.verbs.nodes import node_named
from tfraft.clusters.answer_check import raise_unless_ok
from tfraft.core.requests import TransferLeadership


async def transfer(context: Context, args: list[str]) -> None:
    """Transfer leadership. The target is first brought up to date and then elected at once, so no request fails."""
    target = node_named(context, args[0]).server_id if args else ""
    answer = await context.cluster.ask(TransferLeadership(target), context.timeout_s)
    raise_unless_ok(answer, "leadership was not transferred")
    now = context.cluster.leader
    leader = target or answer.leader_hint or (now[0] if now else "another node")
    context.output.say(answer.reason if answer.reason else f"{leader} leads now (§3.10).")
