"""The table of verbs, used by the prompt, HELP and TAB completion."""

from tfraft.cli.prompt.verb import Context, Verb
from tfraft.cli.prompt.verbs import consistency, doctor, faults, help, log, membership, nodes, status, transfer, why
from tfraft.errors import CommandError
from tfraft.trace.sections import TERMS


async def verbose(context: Context, args: list[str]) -> None:
    """Start or stop showing the events of all nodes as they happen."""
    match args[0].lower():
        case "on":
            context.verbose = True
            context.output.say("showing what each node does, and why.")
        case "off":
            context.verbose = False
            context.output.say("no longer showing events.")
        case _:
            raise CommandError("VERBOSE needs on or off: VERBOSE on")


async def leave(context: Context, args: list[str]) -> None:
    """End the session."""
    context.ended = True


_ALL = (
    Verb(
        "STATUS",
        "STATUS",
        "Show the state of each node, and whether there is a quorum.",
        "STATUS",
        status.status,
        changes=False,
    ),
    Verb(
        "DOCTOR",
        "DOCTOR",
        "Find problems of the cluster, with causes and remedies.",
        "DOCTOR",
        doctor.doctor,
        changes=False,
    ),
    Verb(
        "LOG",
        "LOG [node] [first..last]",
        "Show the log entries of a node, and which are committed; by default those of the leader.",
        "LOG n1 5..9",
        log.log,
        max_args=2,
        takes_nodes=True,
        changes=False,
    ),
    Verb(
        "ADD",
        "ADD [node] [LEARNER]",
        "Start a new node and make it a voter, or a learner without a vote.",
        "ADD n4",
        membership.add,
        max_args=2,
        words=("LEARNER",),
    ),
    Verb(
        "REMOVE",
        "REMOVE node",
        "Remove a node from the cluster, then stop it.",
        "REMOVE n4",
        membership.remove,
        min_args=1,
        max_args=1,
        takes_nodes=True,
        asks_first=True,
    ),
    Verb(
        "CHANGE",
        "CHANGE node,…",
        "Replace the voters by these nodes in one step; new ones are started.",
        "CHANGE n1,n4,n5",
        membership.change,
        min_args=1,
        max_args=None,
        takes_nodes=True,
        asks_first=True,
    ),
    Verb(
        "UPDATE",
        "UPDATE node address",
        "Change the address of a node in the cluster.",
        "UPDATE n2 127.0.0.1:7002",
        membership.update,
        min_args=2,
        max_args=2,
        takes_nodes=True,
    ),
    Verb(
        "TRANSFER",
        "TRANSFER [node]",
        "Transfer leadership to another node; by default to the most up-to-date one.",
        "TRANSFER n2",
        transfer.transfer,
        max_args=1,
        takes_nodes=True,
    ),
    Verb(
        "STOP",
        "STOP node",
        "Stop a node cleanly.",
        "STOP n2",
        nodes.stop,
        min_args=1,
        max_args=1,
        takes_nodes=True,
    ),
    Verb(
        "START",
        "START node",
        "Start a stopped node from its saved state.",
        "START n2",
        nodes.start,
        min_args=1,
        max_args=1,
        takes_nodes=True,
    ),
    Verb(
        "RESTART",
        "RESTART node",
        "Stop a node, and start it again from its saved state.",
        "RESTART n2",
        nodes.restart,
        min_args=1,
        max_args=1,
        takes_nodes=True,
    ),
    Verb(
        "KILL",
        "KILL node",
        "End a node immediately, like kill -9.",
        "KILL n2",
        nodes.kill,
        min_args=1,
        max_args=1,
        takes_nodes=True,
        asks_first=True,
    ),
    Verb(
        "PARTITION",
        "PARTITION node,… | node,…",
        "Partition the network into groups of nodes.",
        "PARTITION n1,n2 | n3",
        faults.partition,
        min_args=1,
        max_args=None,
        takes_nodes=True,
    ),
    Verb("HEAL", "HEAL", "Undo every PARTITION, SLOW, LOSE and SLOWDISK.", "HEAL", faults.heal),
    Verb(
        "SLOW",
        "SLOW node [node] ms",
        "Delay messages to and from a node, or between two nodes; 0 ends it.",
        "SLOW n2 200",
        faults.slow,
        min_args=2,
        max_args=3,
        takes_nodes=True,
    ),
    Verb(
        "LOSE",
        "LOSE node percent",
        "Lose this share of the messages to and from a node; 0 ends it.",
        "LOSE n2 20",
        faults.lose,
        min_args=2,
        max_args=2,
        takes_nodes=True,
    ),
    Verb(
        "SLOWDISK",
        "SLOWDISK node ms",
        "Delay every save of a node; 0 ends it.",
        "SLOWDISK n1 300",
        faults.slow_disk,
        min_args=2,
        max_args=2,
        takes_nodes=True,
    ),
    Verb(
        "CONSISTENCY",
        "CONSISTENCY [linearizable|lease|follower|stale seconds]",
        "Set the consistency of reads; without an argument, show it.",
        "CONSISTENCY stale 5s",
        consistency.consistency,
        max_args=2,
        words=consistency.NAMES,
        changes=False,
    ),
    Verb(
        "VERBOSE",
        "VERBOSE on|off",
        "Show what each node does, and why, as it happens.",
        "VERBOSE on",
        verbose,
        min_args=1,
        max_args=1,
        words=("on", "off"),
        changes=False,
    ),
    Verb(
        "HELP",
        "HELP [command|word]",
        "Show all commands, one command, or a term of Raft.",
        "HELP HSET",
        help.help_,
        max_args=None,
        changes=False,
    ),
    Verb(
        "WHY",
        "WHY [section|word]",
        "Explain the latest election, a section of the dissertation, or a term of Raft.",
        "WHY §9.6",
        why.why,
        max_args=None,
        words=tuple(TERMS),
        changes=False,
    ),
    Verb("EXIT", "EXIT", "Stop all nodes and leave; so do QUIT and Ctrl-D.", "EXIT", leave, changes=False),
    Verb("QUIT", "QUIT", "The same as EXIT.", "QUIT", leave, changes=False),
)

VERBS: dict[str, Verb] = {verb.name: verb for verb in _ALL}
