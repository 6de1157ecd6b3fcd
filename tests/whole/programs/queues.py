"""The job queues, and a worker and a producer of one as processes."""

import asyncio
import os
import signal
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

JOBS = Path(__file__).parent / "jobs"
MAX_JOBS = 4000
"""A producer ends after this many jobs, which is more than any run needs."""


@dataclass
class QueueProgram:
    """A job queue: the arguments that start its producer, and those of its worker."""

    name: str
    producer: tuple[str, ...]
    worker: tuple[str, ...]
    has_sentinel: bool = True
    """Whether it also has a configuration for Redis Sentinel."""
    can_exit_in: tuple[str, ...] = ()
    """The failures in which its worker exits only in some runs. Their cells never pass."""


QUEUES = [
    QueueProgram(
        "celery",
        ("python", "celery_jobs.py"),
        ("celery", "-A", "celery_jobs", "worker", "-c2", "-lWARNING"),
        can_exit_in=("no-quorum", "staggered"),
    ),
    QueueProgram("rq", ("python", "rq_jobs.py"), ("python", "rq_jobs.py", "work")),
    QueueProgram("huey", ("python", "huey_jobs.py"), ("huey_consumer", "huey_jobs.huey", "-w2", "-q")),
    QueueProgram(
        "dramatiq",
        ("python", "dramatiq_jobs.py"),
        ("env", "dramatiq_restart_delay=10000", "dramatiq", "dramatiq_jobs", "-p1", "-t2"),
    ),
    QueueProgram("bullmq", ("node", "bullmq_jobs.mjs"), ("node", "bullmq_jobs.mjs", "work")),
    QueueProgram("arq", ("python", "arq_jobs.py"), ("python", "arq_jobs.py", "work"), has_sentinel=False),
    QueueProgram(
        "taskiq",
        ("python", "taskiq_jobs.py"),
        ("taskiq", "worker", "taskiq_jobs:broker", "-w1", "--max-fails=1"),  # Otherwise it would hide an exit.
        has_sentinel=False,
    ),
    QueueProgram("bull", ("node", "bull_jobs.mjs"), ("node", "bull_jobs.mjs", "work"), has_sentinel=False),
]


def variables_for(environment: Path, done: Path) -> dict[str, str]:
    """The variables for a program that is installed in `environment`, except those about the cluster."""
    path = f"{environment / 'bin'}:{os.environ['PATH']}"
    return {**os.environ, "PATH": path, "DONE": str(done), "MODULES": str(environment / "node")}


class RunningQueue:
    """A worker and a producer of `program`, whose files are in `folder`. Only `restart_worker` starts one again."""

    def __init__(self, program: QueueProgram, environment: Path, folder: Path) -> None:
        self.program = program
        self._done, self._acknowledged, self._log = (
            folder / f"{program.name}.{kind}" for kind in ("done", "acknowledged", "log")
        )
        self._variables = variables_for(environment, self._done)
        self._processes: list[asyncio.subprocess.Process] = []

    async def start(self, cluster: dict[str, str]) -> None:
        """Start the worker and the producer, with these variables about the cluster."""
        self._done.touch()
        self._variables |= cluster
        self._processes.append(await self._run(self.program.worker, self._log))
        self._processes.append(await self._run((*self.program.producer, str(MAX_JOBS)), self._acknowledged))

    async def restart_worker(self) -> None:
        """Kill the worker if it still runs, and start another."""
        await kill(self._processes.pop(0))
        self._processes.insert(0, await self._run(self.program.worker, self._log))

    async def _run(self, command: tuple[str, ...], output: Path) -> asyncio.subprocess.Process:
        with self._log.open("ab") as log, output.open("ab") as out:
            options = {"cwd": JOBS, "env": self._variables, "start_new_session": True}
            return await asyncio.create_subprocess_exec(*command, stdout=out, stderr=log, **options)

    async def stop(self) -> None:
        """Kill both, with their children."""
        processes, self._processes = self._processes, []
        for process in processes:
            await kill(process)

    @property
    def has_exited(self) -> bool:
        """Whether the worker has ended."""
        return self._processes[0].returncode is not None

    def acknowledged(self) -> set[int]:
        """The numbers of the jobs that were enqueued without an error."""
        return set(numbers_in(self._acknowledged))

    def executed(self) -> Counter[int]:
        """How often each job was executed."""
        return Counter(numbers_in(self._done))


async def kill(process: asyncio.subprocess.Process) -> None:
    """Kill a process with its children."""
    if process.returncode is None:
        kill_children(process.pid)
    with suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    await process.wait()


def kill_children(pid: int) -> None:
    """RQ runs each job in a process group of its own, which would retry for ever once the cluster is gone."""
    with suppress(OSError):
        os.kill(pid, signal.SIGSTOP)
        for child in Path(f"/proc/{pid}/task/{pid}/children").read_text("utf-8").split():
            os.kill(int(child), signal.SIGKILL)


def numbers_in(path: Path) -> list[int]:
    """The numbers in the complete lines of a file that is being written."""
    return [int(line) for line in path.read_text("utf-8").split("\n")[:-1]]
