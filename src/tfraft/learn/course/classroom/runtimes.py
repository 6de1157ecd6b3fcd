"""Makes Java, Go and Node.js fit into the limits of a submission, and recognizes a program that does not.

These runtimes size their heaps and thread pools by the machine, not by the limit of their process. Without these
settings, a correct node would reach that limit before it collects its garbage, especially on a large machine.
"""

import io
import os
import re
from collections.abc import Sequence
from contextlib import redirect_stdout
from dataclasses import replace
from typing import Any, Final

from tfraft.learn.course.final.command import KEEPS_RUNNING, STARTS
from tfraft.learn.course.final.program import NodeProgram, NodeTurn
from tfraft.learn.course.student import Broken
from tfraft.learn.course.time_limit import IS_FAST_ENOUGH, TOO_SLOW

_NO_MEMORY: Final = re.compile(
    r"out of memory|MemoryError|insufficient memory|cannot allocate memory|commit_memory|could not reserve enough"
    r"|Last few GCs|Fatal \w+ OOM|bad_alloc|allocation (of \d+ bytes )?failed",
    re.IGNORECASE,
)
_KILLED: Final = -9
"""The system sends SIGKILL to a process that has used up its CPU time."""
_RUNS_NODE_JS: Final = re.compile(r"(/.*/)?(node|nodejs|npm|npx|tsc|tsx|ts-node)")


def reserved_bytes(*commands: Sequence[str]) -> int:
    """The memory that counts towards the limit without being used: Node.js 26 maps 512 MB for compiled code."""
    runs_node_js = any(_RUNS_NODE_JS.fullmatch(words[0]) for words in commands if words)
    return 2**29 if runs_node_js else 0


def environment_for(memory_bytes: int) -> dict[str, str]:
    """The variables for a process with this limit. Options in the teacher's command take precedence."""
    heap_mb = memory_bytes // 2 // 2**20  # The other half is for stacks, compiled code and the collector.
    # With one processor, Java chooses the serial collector. An option for that collector would conflict with a
    # collector that the teacher's command selects.
    java = f"-Xms16m -Xmx{heap_mb}m -XX:ActiveProcessorCount=1 -XX:TieredStopAtLevel=1 -XX:-UsePerfData"
    return {
        "JAVA_TOOL_OPTIONS": f"{java} -XX:+DisplayVMOutputToStderr -Dfile.encoding=UTF-8",
        "NODE_OPTIONS": f"--max-old-space-size={heap_mb} --max-semi-space-size=4 --v8-pool-size=1",
        "GOMEMLIMIT": f"{heap_mb}MiB",
        "GOMAXPROCS": "1",
        "GO111MODULE": "auto",  # `go build .` then works without go.mod, too.
        "GOTOOLCHAIN": "local",
        "LANG": "C.UTF-8",
    }


class LimitedProgram:
    """Wraps a node, reports failures that the memory limit has caused as such, and discards what the node prints.

    If the node has used up its time while it kept answering, this process ends as it does for a node in Python."""

    def __init__(self, program: NodeProgram, memory_bytes: int) -> None:
        self._program = program
        self._memory_mb = memory_bytes // 2**20

    def begin(self, servers: tuple[str, ...], seed: int) -> None:
        """See `NodeProgram`."""
        self._program.begin(servers, seed)

    def use_new_processes(self, is_on: bool) -> None:
        """See `NodeProgram`."""
        self._program.use_new_processes(is_on)

    def call(self, server_id: str, now_ms: int, function: str, *arguments: Any) -> NodeTurn:
        """See `NodeProgram`."""
        with redirect_stdout(io.StringIO()) as printed:
            try:
                return self._program.call(server_id, now_ms, function, *arguments)
            except Broken as broken:
                mistake = broken.mistake
        if mistake.rule == IS_FAST_ENOUGH or mistake.exit_code == _KILLED:
            os._exit(TOO_SLOW)
        if _NO_MEMORY.search(mistake.facts + printed.getvalue()):
            if mistake.rule == STARTS:
                rule = STARTS
                subject = "its build"
            else:
                rule = KEEPS_RUNNING
                subject = "it"
            facts = f"{subject} has run out of memory: each process may use {self._memory_mb} MB (--memory-limit)"
            mistake = replace(mistake, rule=rule, facts=facts)
        raise Broken(mistake)
