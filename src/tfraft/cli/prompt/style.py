"""The appearance of the prompt: the leader and the term before the input, the roles of all nodes below it."""

import os
import sys

from prompt_toolkit.formatted_text import StyleAndTextTuples
from prompt_toolkit.output.vt100 import Vt100_Output
from prompt_toolkit.styles import Style

from tfraft.cli.prompt.verb import Context
from tfraft.clusters.cluster import Member, NodeState
from tfraft.clusters.faults import lasting_fault
from tfraft.trace.step import Network

# Consecutive terms have different colours. The number of the term is shown as well, for those who cannot see colours.
_TERM_COLOURS = ("ansigreen", "ansiyellow", "ansicyan", "ansimagenta", "ansiblue", "ansired")

STYLE = Style.from_dict(
    {
        "no-leader": "ansired bold",
        "hint": "ansibrightblack",
        "bottom-toolbar": "noreverse ansibrightblack",
        "bottom-toolbar.leader": "bold",
        "bottom-toolbar.down": "ansired",
        **{f"term{number}": f"{colour} bold" for number, colour in enumerate(_TERM_COLOURS)},
    }
)


class TerminalWithoutQuestions(Vt100_Output):
    """The terminal of this process, without queries for the cursor position.

    prompt_toolkit shows a warning and no toolbar if a terminal does not answer such queries. Without them the toolbar
    is directly below the input, which is also easier to read."""

    @classmethod
    def of_this_process(cls) -> TerminalWithoutQuestions:
        """The terminal at standard output."""
        output = cls.from_pty(sys.stdout, term=os.environ.get("TERM"))
        assert isinstance(output, cls)
        return output

    @property
    def responds_to_cpr(self) -> bool:
        """Always false: prompt_toolkit must not send queries."""
        return False

    def get_rows_below_cursor_position(self) -> int:
        """Any number above 0, so that the toolbar is drawn."""
        return 1


def message(context: Context) -> StyleAndTextTuples:
    """The text before the input, such as `n2★ t1> `.

    It has a single style, so that it reaches the terminal in one piece. The style includes the final blank, since
    prompt_toolkit writes a trailing blank only if it has a colour."""
    leader = context.cluster.leader
    if leader is None:
        return [("class:no-leader", "no leader> ")]
    server_id, term = leader
    return [(f"class:term{term % len(_TERM_COLOURS)}", f"{server_id}★ t{term}> ")]


def toolbar(context: Context) -> StyleAndTextTuples:
    """The text below the input: each node with its role, or the reason why it has none."""
    fragments: StyleAndTextTuples = []
    for member in context.cluster.members:
        if fragments:
            fragments.append(("", " · "))
        fragments.append(_node(context, member))
    if faults := _faults(context.cluster.network):
        fragments.append(("class:bottom-toolbar.down", f" · {', '.join(faults)}: HEAL repairs it"))
    return fragments


def _faults(network: Network) -> list[str]:
    faults = ["network partitioned"] if network.groups else []
    faults += [f"cut {source} → {target}" for source, target in network.cuts]
    faults += [f"{lasting_fault(fault.name).verb} {' '.join(fault.nodes)}" for fault in network.injected]
    return faults


def _node(context: Context, member: Member) -> tuple[str, str]:
    leader = context.cluster.leader
    if member.state is not NodeState.RUNNING:
        return ("class:bottom-toolbar.down", f"{member.server_id} {member.state.value}")
    if leader is not None and leader[0] == member.server_id:
        return ("class:bottom-toolbar.leader", f"{member.server_id} ★ leader")
    role = context.watcher.roles.get(member.server_id, "")
    if role == "leader" and leader:
        role = "old leader"  # It is isolated, and has not seen the new term yet.
    return ("", f"{member.server_id} {role}".rstrip())
