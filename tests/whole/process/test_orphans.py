"""No node process outlives the program that started it, however that ends."""

import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.support.systems import skip_module_on_windows
from tests.whole.process.lab import children_of, is_alive, wait_until_gone

skip_module_on_windows("signals and process groups")

pytestmark = pytest.mark.process

PROGRAM = """
import asyncio
from tfraft import TcpCluster

async def main():
    async with TcpCluster(3) as cluster:
        print(*cluster.pids.values(), flush=True)
        {then}

asyncio.run(main())
"""
FOR_EVER = "await asyncio.Event().wait()"


@contextmanager
def started(command: list[str], tmp_path: Path) -> Iterator[subprocess.Popen[str]]:
    """A running program with pipes, whose temporary directories are created in `tmp_path`."""
    environment = {**os.environ, "TMPDIR": str(tmp_path)}
    with subprocess.Popen(
        command,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        text=True,
        env=environment,
        # As from a shell: in a process group of its own, which receives Ctrl-C.
        start_new_session=True,
    ) as program:
        try:
            yield program
        finally:
            program.kill()


def nodes_of(program: subprocess.Popen[str]) -> list[int]:
    """The processes of the nodes, once the program has printed their ids."""
    assert program.stdout is not None
    pids = [int(pid) for pid in program.stdout.readline().split()]
    assert len(pids) == 3
    assert all(map(is_alive, pids))
    return pids


@pytest.mark.parametrize("then", ["raise ValueError", "import sys; sys.exit(3)"])
def test_nodes_end_when_the_program_ends(then: str, tmp_path: Path) -> None:
    with started([sys.executable, "-c", PROGRAM.format(then=then)], tmp_path) as program:
        assert program.stdout is not None
        pids = [int(pid) for pid in program.stdout.readline().split()]
        program.wait()
        wait_until_gone(pids)
    assert list(tmp_path.glob("tf-raft-*")) == []


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGKILL])
def test_nodes_end_when_the_program_is_killed_by_a_signal(number: signal.Signals, tmp_path: Path) -> None:
    """Its end closes the pipes on which the nodes wait, whatever the signal."""
    with started([sys.executable, "-c", PROGRAM.format(then=FOR_EVER)], tmp_path) as program:
        pids = nodes_of(program)
        program.send_signal(number)
        program.wait()
        wait_until_gone(pids)


INHERIT = """
        import os, subprocess
        for file in os.listdir("/dev/fd"):
            if os.path.exists(f"/dev/fd/{file}"):
                os.set_inheritable(int(file), True)
        print(subprocess.Popen(["sleep", "600"], close_fds=False).pid, flush=True)
        await asyncio.Event().wait()
"""


def test_nodes_end_even_if_another_process_has_inherited_the_pipes(tmp_path: Path) -> None:
    with started([sys.executable, "-c", PROGRAM.format(then=INHERIT)], tmp_path) as program:
        pids = nodes_of(program)
        assert program.stdout is not None
        heir = int(program.stdout.readline())
        try:
            program.kill()
            program.wait()
            wait_until_gone(pids)
            assert is_alive(heir)
        finally:
            os.kill(heir, signal.SIGKILL)


def test_ctrl_c_in_the_terminal_is_not_sent_to_the_nodes(tmp_path: Path) -> None:
    """It is sent to the process group of the terminal; the nodes have sessions of their own."""
    with started([sys.executable, "-c", PROGRAM.format(then=FOR_EVER)], tmp_path) as program:
        pids = nodes_of(program)
        assert {os.getsid(pid) for pid in pids}.isdisjoint({program.pid})
        assert len({os.getpgid(pid) for pid in pids}) == 3


@pytest.mark.parametrize("end", ["EXIT", "end of input", signal.SIGINT, signal.SIGTERM, signal.SIGKILL])
def test_nodes_end_when_the_prompt_ends(end: str | signal.Signals, tmp_path: Path) -> None:
    with started([sys.executable, "-m", "tfraft", "start", "rpc", "3"], tmp_path) as program:
        assert program.stdin is not None
        assert program.stdout is not None
        program.stdin.write("SET k v\n")
        program.stdin.flush()
        assert program.stdout.readline() == "OK\n"
        pids = children_of(program.pid)
        assert len(pids) == 3
        match end:
            case signal.Signals():
                program.send_signal(end)
            case "EXIT":
                program.stdin.write("EXIT\n")
                program.stdin.flush()
            case _:
                program.stdin.close()
        program.wait()
        wait_until_gone(pids)
    if end is not signal.SIGKILL:
        assert list(tmp_path.glob("tf-raft-*")) == []
