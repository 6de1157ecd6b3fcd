"""PARTITION, HEAL, SLOW, LOSE and SLOWDISK: inject and remove faults of the network and of disks."""

import re
from collections.abc import Sequence

from tfraft.cli.prompt.verb import Context
from tfraft.cli.prompt.verbs import election_progress
from tfraft.cli.prompt.verbs.nodes import node_named
from tfraft.clusters import health
from tfraft.clusters.cluster import NodeState
from tfraft.core.configuration import ServerId
from tfraft.errors import CommandError
from tfraft.terminal.escapes import safe

_MAX_DELAY_MS = 60_000.0


async def partition(context: Context, args: list[str]) -> None:
    """Cut the network between groups of nodes, and say which of them still has a quorum."""
    groups = _groups(context, " ".join(args))
    leader, term = context.cluster.leader, election_progress.current_term(context)
    with context.watcher.events() as events:
        since_s = election_progress.now_s()
        await context.cluster.partition(groups)
        quorum = await health.quorum_of(context.cluster)
        message = f"{_cut(context, groups)} can no longer reach each other."
        if not quorum.holds:
            context.output.say(f"{message} No side has a quorum: writes and reads will wait.")
            return
        majority = f"{len(quorum.connected)} of {len(quorum.voters)}"
        context.output.say(f"{message} {' '.join(quorum.connected)} still form a quorum ({majority}).")
        if leader is None or leader[0] not in quorum.connected:
            await election_progress.show_until_leader(context, events, since_s, term)


async def heal(context: Context, args: list[str]) -> None:
    """Undo every PARTITION, SLOW, LOSE and SLOWDISK; if there was no quorum before, wait for a leader."""
    quorum_before = await health.quorum_of(context.cluster)
    term = election_progress.current_term(context)
    with context.watcher.events() as events:
        since_s = election_progress.now_s()
        await context.cluster.heal()
        quorum = await health.quorum_of(context.cluster)
        context.output.say(
            f"all faults removed: no partitions, delays, lost messages or slow disks. {quorum.sentence()}"
        )
        if quorum.holds and not quorum_before.holds:
            await election_progress.show_until_leader(context, events, since_s, term)


async def slow(context: Context, args: list[str]) -> None:
    """Delay all messages to and from a node, or those between two nodes."""
    nodes = [node_named(context, name).server_id for name in args[:-1]]
    delay_ms = _number(args[-1], _MAX_DELAY_MS, "SLOW needs a delay in milliseconds", "SLOW n2 200")
    if len(nodes) == 2:
        await context.cluster.slow_link(nodes[0], nodes[1], delay_ms / 1000)
        between, why = f"between {nodes[0]} and {nodes[1]}", "."
    else:
        await context.cluster.slow(nodes[0], delay_ms / 1000)
        between, why = (
            f"to and from {nodes[0]}",
            "; if this exceeds its election timeout, it will start elections (§3.9).",
        )
    begins = f"each message {between} is now delayed by {delay_ms:g} ms{why}"
    _report_fault(context, delay_ms, begins, f"messages {between} are no longer delayed.")


async def lose(context: Context, args: list[str]) -> None:
    """Drop a share of all messages to and from a node."""
    node = node_named(context, args[0]).server_id
    percent = _number(args[1].removesuffix("%"), 100.0, "LOSE needs a percentage", "LOSE n2 20")
    await context.cluster.lose(node, percent / 100)
    begins = f"{percent:g} % of the messages to and from {node} are now lost; unanswered requests are repeated (§3.5)."
    _report_fault(context, percent, begins, f"messages to and from {node} are no longer lost.")


async def slow_disk(context: Context, args: list[str]) -> None:
    """Delay every save of a node."""
    node = node_named(context, args[0]).server_id
    delay_ms = _number(args[1], _MAX_DELAY_MS, "SLOWDISK needs a delay in milliseconds", "SLOWDISK n1 300")
    await context.cluster.slow_disk(node, delay_ms / 1000)
    begins = f"each save of {node} is now delayed by {delay_ms:g} ms"
    why = "a leader whose disk hangs for an election timeout steps down (§6.2)."
    _report_fault(context, delay_ms, f"{begins}; {why}", f"the disk of {node} is no longer delayed.")


def _report_fault(context: Context, amount: float, begins: str, ends: str) -> None:
    """Report the beginning of a fault, or its end if it was set to 0."""
    context.output.say(f"{begins} HEAL ends it." if amount else ends)


def _number(text: str, maximum: float, needs: str, example: str) -> float:
    """The number in `text`. Raises CommandError unless it is from 0 to `maximum`."""
    try:
        number = float(text)
    except ValueError:
        number = -1.0
    if not 0 <= number <= maximum:
        raise CommandError(f"{needs} from 0 to {maximum:g}, not {safe(text)}: {example}")
    return number


def _groups(context: Context, text: str) -> list[list[ServerId]]:
    """The groups in `a,b | c`. Raises CommandError for an empty group, and for a node in two groups."""
    parts = [re.findall(r"[^\s,]+", part) for part in text.split("|")]
    groups = [[node_named(context, name).server_id for name in part] for part in parts]
    nodes = [server_id for group in groups for server_id in group]
    duplicates = sorted({server_id for server_id in nodes if nodes.count(server_id) > 1})
    if duplicates:
        raise CommandError(f"{duplicates[0]} cannot be on two sides of a partition: PARTITION n1,n2 | n3")
    if not all(groups) or (len(groups) == 1 and len(nodes) == len(context.cluster.members)):
        raise CommandError("each side of a partition needs a node: PARTITION n1,n2 | n3")
    return groups


def _cut(context: Context, groups: Sequence[Sequence[ServerId]]) -> str:
    """The groups as text, including the implicit one of the other running nodes."""
    named = {server_id for group in groups for server_id in group}
    running = [member.server_id for member in context.cluster.members if member.state is NodeState.RUNNING]
    rest = [server_id for server_id in running if server_id not in named]
    return " and ".join(",".join(group) for group in (*groups, rest) if group)
