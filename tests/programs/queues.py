"""Job queues on a cluster whose leaders are killed: does every job arrive?"""

import os
import subprocess
import threading
import time
from collections import Counter
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from tests.support.server_processes import Site, eventually

JOBS = Path(__file__).parent / "jobs"
SERVERS = ("n1", "n2", "n3")
KILL_EVERY_S = 4.0
"""Minimum time between two kills. All servers must be running again, since two that are down stop any cluster."""
PATIENCE_S = 1000.0
"""How long to wait for the next job. Some queues execute a job again a minute after its worker has failed. RQ needs 15
minutes if the connection also breaks while a worker looks for such jobs: it then still holds the lock for that."""


@dataclass
class QueueProgram:
    """A job queue: the arguments that start its producer, and those of its worker."""

    name: str
    producer: tuple[str, ...]
    worker: tuple[str, ...]


QUEUES = [
    QueueProgram("celery", ("python", "celery_jobs.py"), ("celery", "-A", "celery_jobs", "worker", "-c2", "-lWARNING")),
    QueueProgram("rq", ("python", "rq_jobs.py"), ("python", "rq_jobs.py", "work")),
    QueueProgram("huey", ("python", "huey_jobs.py"), ("huey_consumer", "huey_jobs.huey", "-w4", "-q")),
    QueueProgram("dramatiq", ("python", "dramatiq_jobs.py"), ("dramatiq", "dramatiq_jobs", "-p1", "-t4")),
    QueueProgram("arq", ("python", "arq_jobs.py"), ("arq", "arq_jobs.WorkerSettings")),
    QueueProgram("taskiq-redis", ("python", "taskiq_jobs.py"), ("taskiq", "worker", "taskiq_jobs:broker", "-w1")),
    QueueProgram("bullmq", ("node", "bullmq_jobs.mjs"), ("node", "bullmq_jobs.mjs", "work")),
]


@dataclass
class QueueResult:
    """What became of the jobs of one program."""

    jobs: int
    missing: int
    executed_again: int
    """The number of jobs that were executed more than once."""
    errors: int
    """The number of attempts to enqueue a job that failed."""
    kills: int
    seconds: float


class Cluster:
    """Three servers. `kill_leaders` kills the leader and starts it again, until the block ends."""

    def __init__(self, path: Path) -> None:
        self.site = Site(path)
        self.kills = 0
        self._stop = threading.Event()

    def __enter__(self) -> "Cluster":
        self._founders = ",".join(map(self.site.address, SERVERS))
        self._redis = {server: self.site.address(f"{server} for Redis clients") for server in SERVERS}
        for server in SERVERS:
            self._serve(server)
        eventually(lambda: self.site.leader("n1"), "a leader")
        return self

    def __exit__(self, *error: object) -> None:
        self.site.__exit__(None, None, None)

    @property
    def sentinels(self) -> str:
        """The addresses for Redis clients."""
        return ",".join(self._redis.values())

    def kill_leaders(self) -> threading.Thread:
        """Start to kill leaders in the background. `stop_killing` ends it."""
        self._stop.clear()
        thread = threading.Thread(target=self._kill_leaders)
        thread.start()
        return thread

    def stop_killing(self, thread: threading.Thread) -> None:
        """Wait until all servers run again, and have a leader."""
        self._stop.set()
        thread.join()
        eventually(lambda: self.site.leader(SERVERS[0]), "a leader")

    def _kill_leaders(self) -> None:
        while not self._stop.wait(KILL_EVERY_S):
            rows = self.site.status(SERVERS[0])
            leader = next((name for name, row in rows.items() if row["role"] == "leader"), "")
            if not leader or any(row["role"] not in ("leader", "follower") for row in rows.values()):
                continue
            process = next(one for one in reversed(self.site.servers) if one.server_id == leader).process
            process.kill()
            process.wait()
            self.kills += 1
            time.sleep(1)
            self._serve(leader)

    def _serve(self, server: str) -> None:
        founders = () if self.site.data(server).exists() else ("--founders", self._founders)
        self.site.serve(server, "--resp-listen", self._redis[server], *founders)


def end(process: subprocess.Popen[bytes]) -> None:
    """Ask a process to end, and kill it if it does not."""
    process.terminate()
    try:
        process.wait(20)
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()


def run_queue(program: QueueProgram, cluster: Cluster, environment: Path, jobs: int, folder: Path) -> QueueResult:
    """Enqueue and execute this many jobs, while leaders are killed."""
    done = folder / f"{program.name}.done"
    done.touch()
    variables = {
        **os.environ,
        "PATH": f"{environment / 'bin'}:{os.environ['PATH']}",
        "SENTINELS": cluster.sentinels,
        "DONE": str(done),
        "MODULES": str(environment / "node"),
    }
    began, kills = time.monotonic(), cluster.kills
    killer = cluster.kill_leaders()
    with (folder / f"{program.name}.log").open("wb") as log:
        start = partial(subprocess.Popen, cwd=JOBS, env=variables, stderr=log)
        worker = start(program.worker, stdout=log)
        producer = start([*program.producer, str(jobs)], stdout=subprocess.PIPE)
        try:
            seen, deadline = 0, began + PATIENCE_S
            while (count := len(set(done.read_text().split()))) < jobs and time.monotonic() < deadline:
                if count > seen:
                    seen, deadline = count, time.monotonic() + PATIENCE_S
                if worker.poll() is not None:  # Some workers end when their connection does, and rely on a supervisor.
                    worker = start(program.worker, stdout=log)
                time.sleep(0.2)
        finally:
            cluster.stop_killing(killer)
            end(worker)
            end(producer)
    errors = (producer.stdout.read() if producer.stdout else b"").split()
    counts = Counter(done.read_text().split())
    return QueueResult(
        jobs=jobs,
        missing=jobs - len(counts),
        executed_again=sum(count > 1 for count in counts.values()),
        errors=int(errors[-1]) if errors else -1,
        kills=cluster.kills - kills,
        seconds=round(time.monotonic() - began, 1),
    )
