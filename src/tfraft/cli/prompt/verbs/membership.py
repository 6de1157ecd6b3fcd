"""ADD, REMOVE and UPDATE change one server at a time (§4.1), CHANGE several (§4.3), and TRANSFER the leader (§3.10)."""

from functools import partial

from tfraft.cli.prompt.verb import Context
from tfraft.cli.prompt.verbs.election_progress import watching_election
from tfraft.cli.prompt.verbs.nodes import node_named, resolve_leader
from tfraft.clusters.answer_check import raise_unless_ok
from tfraft.clusters.directing import quorum_of
from tfraft.clusters.health import Quorum
from tfraft.core.requests import TransferLeadership, UpdateServer
from tfraft.errors import CommandError
from tfraft.support.terminal.escapes import escaped

_raise_unless_ok = partial(raise_unless_ok, advice=": see STATUS")


async def add(context: Context, args: list[str]) -> None:
    """Start a new node. The leader brings it up to date, then it becomes a voter (§4.2.1), or remains a learner."""
    learner = bool(args) and args[-1].lower() == "learner"
    names = args[:-1] if learner else args
    if len(names) > 1:
        raise CommandError("ADD needs one node, and LEARNER if it should not vote: ADD n4 LEARNER")
    server_id, answer = await context.cluster.add(names[0] if names else None, context.timeout_s, learner=learner)
    _raise_unless_ok(answer, f"{escaped(server_id)} was not added")
    quorum = await quorum_of(context.cluster)
    if answer.reason:  # There was nothing to do.
        context.output.say(f"{escaped(answer.reason)}. {_voters(quorum)}")
    elif learner:
        context.output.say(
            f"{server_id} added as a learner: it receives all entries, but has no vote. {_voters(quorum)}"
        )
    else:
        context.output.say(f"{server_id} added: it has caught up and is now a voter (§4.2.1). {_voters(quorum)}")


async def change(context: Context, args: list[str]) -> None:
    """Replace the voters in one step: starts new nodes, and removes those that are not named (§4.3)."""
    existing = {member.server_id for member in context.cluster.members}
    names = [resolve_leader(context, name) for arg in args for name in arg.split(",") if name]
    if not names:
        raise CommandError("CHANGE needs a node: CHANGE n1,n4,n5")
    voters = []
    for name in names:
        differs_in_case = name not in existing and name.lower() in existing
        voters.append(name.lower() if differs_in_case else name)
    answer = await context.cluster.change(list(dict.fromkeys(voters)), context.timeout_s)
    _raise_unless_ok(answer, "the voters were not changed")
    quorum = await quorum_of(context.cluster)
    now = "is now the only voter" if len(quorum.voters) == 1 else "are now the voters"
    outcome = escaped(answer.reason) or f"{' '.join(quorum.voters)} {now}, by joint consensus (§4.3)"
    context.output.say(f"{outcome}. {_voters(quorum)}")


async def update(context: Context, args: list[str]) -> None:
    """Change the address of a node in the configuration."""
    node = node_named(context, args[0])
    answer = await context.cluster.ask(UpdateServer(node.server_id, args[1]), context.timeout_s)
    _raise_unless_ok(answer, f"the address of {node.server_id} was not changed")
    outcome = answer.reason or f"{node.server_id} now has the address {args[1]}"
    context.output.say(f"{escaped(outcome)}.")


async def remove(context: Context, args: list[str]) -> None:
    """Remove a node, then stop it. A leader that removes itself leads until that is committed (§4.2.2)."""
    node = node_named(context, args[0])
    leader = context.cluster.leader
    with watching_election(context) as show_until_leader:
        answer = await context.cluster.remove(node.server_id, context.timeout_s)
        _raise_unless_ok(answer, f"{node.server_id} was not removed")
        quorum = await quorum_of(context.cluster)
        context.output.say(f"{node.server_id} removed (§4.2.2). {_voters(quorum)}")
        if leader is not None and leader[0] == node.server_id and quorum.holds:
            await show_until_leader()


def _voters(quorum: Quorum) -> str:
    """The size of the cluster, and how many voters are already missing."""
    missing = len(quorum.voters) - len(quorum.connected_voters)
    if not missing:
        return _size(quorum)
    verb = "is" if missing == 1 else "are"
    return f"{_size(quorum)} {missing} of the voters {verb} already down or cut off."


def _size(quorum: Quorum) -> str:
    """The size of the cluster, with a remark if it tolerates fewer failures than one might expect."""
    count = len(quorum.voters)
    tolerated = quorum.spare_among(quorum.voters)
    voters = "1 voter" if count == 1 else f"{count} voters"
    size = f"{voters}, quorum {quorum.majority}"
    if tolerated <= 0:
        return f"{size}: the cluster tolerates no failure."
    if count % 2:
        return f"{size}."
    failures = "1 failure" if tolerated == 1 else f"{tolerated} failures"
    return f"{size}: the cluster tolerates {failures}, as it would with {count - 1} voters."


async def transfer(context: Context, args: list[str]) -> None:
    """Transfer leadership. The target is first brought up to date and then elected at once, so no request fails."""
    target = node_named(context, args[0]).server_id if args else ""
    answer = await context.cluster.ask(TransferLeadership(target), context.timeout_s)
    _raise_unless_ok(answer, "leadership was not transferred")
    now = context.cluster.leader
    leader = target or answer.leader_hint or (now[0] if now else "another node")
    context.output.say(answer.reason if answer.reason else f"{leader} leads now (§3.10).")
