"""Jobs per second with BullMQ and Celery, at a cluster of three and at a single Redis that syncs each write.

    python -m bench.queues [rounds] [jobs]

The jobs do nothing. Both queues are installed in build/programs, as by `make programs`; BullMQ needs Node.js and npm.
"""

import os
import subprocess
import sys
import tempfile
from pathlib import Path
from statistics import median

from bench.rivals import RedisAlone, TfRaft, running
from bench.tables import show
from tests.programs.__main__ import environment

JOBS = Path(__file__).parent / "jobs"


def main(rounds: int, jobs: int) -> None:
    """Measure and print a table."""
    folder = environment("newer")
    variables = {**os.environ, "MODULES": str(folder / "node")}
    programs = {"BullMQ": ("node", JOBS / "bullmq.mjs"), "Celery": (folder / "bin/python", JOBS / "with_celery.py")}

    def per_s(name: str, port: int) -> float:
        command = [*programs[name], str(port), str(jobs)]
        return jobs / float(subprocess.check_output(command, env=variables, timeout=300))

    with (
        tempfile.TemporaryDirectory(prefix="tf-raft-queues-") as base,
        running(TfRaft, Path(base, "ours")) as ours,
        running(RedisAlone, Path(base, "redis")) as redis,
    ):
        rows = []
        for name in programs:
            turns = [(per_s(name, ours.leading_port()), per_s(name, redis.port)) for _ in range(rounds)]
            rows.append([name, *(f"{median(figures):,.0f}" for figures in zip(*turns, strict=True))])
    show(f"Jobs per second, medians of {rounds} rounds of {jobs:,}", ["", TfRaft.name, RedisAlone.name], rows)


if __name__ == "__main__":
    main(int(sys.argv[1]) if len(sys.argv) > 1 else 3, int(sys.argv[2]) if len(sys.argv) > 2 else 2000)
