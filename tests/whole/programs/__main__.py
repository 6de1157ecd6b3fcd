"""Runs all programs, and writes the tables of results into queues.md and redis.md in docs/reference/.

Arguments select programs and failures: `make programs ARGS="celery rq frozen"`. Only complete tables are written.
The job queues use one address of HAProxy, and in a second table Redis Sentinel: `proxy` or `sentinel` selects one.
The programs are installed in build/programs, in the versions given here. Those in JavaScript need Node.js and npm,
and Patroni needs PostgreSQL. The logs of the job queues and their servers remain in build/programs/logs.
"""

import asyncio
import os
import re
import shutil
import subprocess
import sys
import tempfile
import venv
from pathlib import Path
from random import Random

from tests.whole.programs.failures import FAILURES
from tests.whole.programs.jobs.small import SMALL
from tests.whole.programs.matrix import Cell, run_matrix, table_of
from tests.whole.programs.patroni import check_patroni, postgresql_programs
from tests.whole.programs.proxy import haproxy_program
from tests.whole.programs.queues import QUEUES
from tfraft.testing.chaos.chaos_cluster import ChaosCluster
from tfraft.testing.chaos.disks import FileSystem, loop_device_obstacle

HERE = Path(__file__).parent
ROOT = HERE.parents[2]
FOLDER = ROOT / "build" / "programs"
NODE_PACKAGES = (
    *("bee-queue@2.0.0", "bull@4.16.5"),
    *("bullmq@6.9.14", "ioredis@6.2.0", "redis@6.4.0", "rate-limiter-flexible@11.10.0", "rate-limit-redis@6.0.2"),
    *("connect-redis@11.0.0", "express-session@1.19.0", "express-rate-limit@8.7.6", "keyv@6.3.0", "@keyv/redis@6.3.0"),
)
SMALL_IN_NODE = ("bee-queue", "connect-redis", "keyv", "rate-limit-redis", "rate-limiter-flexible")
"""The programs in small.mjs."""
WAYS = ("proxy", "sentinel")
SENTINEL_FAILURES = ("killed", "frozen", "cut-off", "no-quorum", "rolling")
"""The columns of the second table."""
NEED_A_SUPERVISOR = {("proxy", "arq"), ("proxy", "celery"), ("sentinel", "celery"), ("sentinel", "rq")}
"""The page says that these workers can exit. Such a cell shows as failed, but only another problem fails the run."""
RESUMES_LATE = ("sentinel", "celery", "leader frozen")
"""The same for this worker's pause: it is the sum of its own timeouts at the frozen server."""
ONLY_REFUSALS = ("memory limit", "disk limit")
"""In these failures, no connection breaks: a node closes one only to refuse a request, which then takes no job."""


def environment(name: str) -> Path:
    """An environment with the packages in the requirements file of this name."""
    folder, requirements = FOLDER / name, HERE / f"{name}.txt"
    stamp = folder / "requirements.txt"
    packages = requirements.read_text("utf-8") + "".join(f"# {package}\n" for package in NODE_PACKAGES)
    if not stamp.exists() or stamp.read_text("utf-8") != packages:
        print(f"Installing the programs in {folder} ...", file=sys.stderr)
        venv.create(folder, clear=True, with_pip=True)
        pip = (folder / "bin" / "python", "-m", "pip", "install", "--quiet", "--disable-pip-version-check")
        subprocess.run([*pip, "--requirement", requirements], check=True)
        if shutil.which("npm") and name != "patroni":
            (folder / "node").mkdir()
            npm = ("npm", "install", "--silent", "--no-audit", "--no-fund")
            subprocess.run([*npm, "--prefix", folder / "node", *NODE_PACKAGES], check=True)
        stamp.write_text(packages)
    return folder


def environment_of(program: str) -> Path:
    """The environment in which this program is installed; arq needs an old version of redis-py."""
    return environment("older" if program in ("arq", "fastapi_cache") else "newer")


def run_small(name: str, address: str) -> str:
    """Run a small use of a program. Returns the last line of the error, or an empty string."""
    environment = environment_of(name)
    variables = {**os.environ, "REDIS": address, "MODULES": str(environment / "node")}
    script = [environment / "bin" / "python", HERE / "jobs" / "small.py", name]
    if name in SMALL_IN_NODE:
        script = ["node", HERE / "jobs" / "small.mjs", name]
    done = subprocess.run(script, env=variables, capture_output=True, text=True, timeout=300, check=False)
    return done.stderr.strip().splitlines()[-1] if done.returncode else ""


def write_table(page: str, lines: list[str], mark: str = "make programs") -> None:
    """Replace the table after a comment with `mark` in a page of the documentation."""
    path = ROOT / "docs" / page
    table = re.compile(rf"(?<=<!-- {mark} -->\n).*?(?=<!-- end -->)", re.DOTALL)
    path.write_text(table.sub(lambda found: "\n".join(["", *lines, "", ""]), path.read_text("utf-8"), count=1))


async def check_queues(chosen: set[str]) -> bool:
    """Run the job queues in the chosen ways; none means both. Returns whether all cells pass."""
    return all([await check_way(way, chosen) for way in WAYS if way in chosen or chosen.isdisjoint(WAYS)])


async def check_way(way: str, chosen: set[str]) -> bool:
    """Run the chosen job queues against the chosen failures; none means all. Returns whether all cells pass."""
    with_sentinel = way == "sentinel"
    if not with_sentinel and haproxy_program() is None:
        print("The job queues need HAProxy (Debian: haproxy).", file=sys.stderr)
        return False
    rows = [program for program in QUEUES if program.has_sentinel or not with_sentinel]
    usual = [failure for failure in FAILURES if failure.name in SENTINEL_FAILURES or not with_sentinel]
    programs = [program for program in QUEUES if program.name in chosen] or rows
    programs = [program for program in programs if program in rows]
    wanted = [failure for failure in FAILURES if failure.name in chosen] or usual
    obstacle = loop_device_obstacle()
    failures = [failure for failure in wanted if failure.disk is FileSystem.NONE or not obstacle]
    if failures != wanted:
        print(f"The disk limit is left out, so the table is not written: {obstacle}", file=sys.stderr)
    if not failures or not programs:
        return bool(failures) and way not in chosen
    environments = {program.name: environment_of(program.name) for program in programs}
    shutil.rmtree(logs := FOLDER / "logs" / way, ignore_errors=True)
    columns = await run_matrix(programs, environments, failures, logs, with_sentinel=with_sentinel)
    print(*table_of(columns), sep="\n")
    if programs == rows and failures == usual:
        write_table("reference/queues.md", table_of(columns), f"make programs: {way}")
    cells = [(name, title, cell) for title, column in columns.items() for name, cell in column.items()]
    return all(is_documented(way, name, title, cell) for name, title, cell in cells if cell.problems)


def is_documented(way: str, queue: str, failure: str, cell: Cell) -> bool:
    """Whether the only problem of this cell is a limit of the queue that the page describes."""
    if cell.problems in (["worker exits"], ["worker can exit"]):
        return (way, queue) in NEED_A_SUPERVISOR
    if cell.problems == ["1 held until a restart"]:  # The connection broke while the node sent the worker that job.
        return queue == "dramatiq" and failure not in ONLY_REFUSALS
    is_only_late = cell.has_started and not (cell.lost or cell.held) and cell.resumed_s is not None
    return is_only_late and (way, queue, failure) == RESUMES_LATE


async def check_small(chosen: set[str]) -> bool:
    """Run the chosen small programs; none means all. Returns whether all work."""
    errors = {}
    with tempfile.TemporaryDirectory() as folder:
        async with ChaosCluster(Path(folder), Random(0)) as cluster:
            await cluster.bootstrap(3)
            for name in sorted(chosen or (*SMALL, *SMALL_IN_NODE)):
                errors[name] = await asyncio.to_thread(run_small, name, cluster.redis_addresses["n1"])
                print(name, errors[name] or "works", flush=True)
    if not chosen:
        rows = [f"| {name} | {error} |" for name, error in errors.items() if error]
        working = ", ".join(name.replace("_", "-") for name, error in errors.items() if not error)
        write_table("reference/redis.md", ["| program | result |", "|---|---|", *rows, f"| {working} | work |"])
    return not any(errors.values())


async def check_postgresql(chosen: set[str]) -> bool:
    """Run Patroni, if PostgreSQL is installed. Returns False if it fails, or was chosen and cannot run."""
    if postgresql_programs() is None:
        print("Patroni is left out: it needs PostgreSQL (Debian: postgresql).", file=sys.stderr)
        return not chosen
    return await check_patroni(environment("patroni"), FOLDER / "logs" / "patroni")


async def main(chosen: set[str]) -> bool:
    """Run the programs. Returns whether all have passed."""
    of_matrix, small = {*WAYS, *(one.name for one in (*QUEUES, *FAILURES))}, {*SMALL, *SMALL_IN_NODE}
    if unknown := chosen - (known := of_matrix | small | {"patroni"}):
        print(f"Unknown: {' '.join(unknown)}. Choose from: {' '.join(sorted(known))}", file=sys.stderr)
        return False
    checks = (check_queues, of_matrix), (check_small, small), (check_postgresql, {"patroni"})
    return all([await check(chosen & names) for check, names in checks if not chosen or chosen & names])


if __name__ == "__main__":
    sys.exit(not asyncio.run(main(set(sys.argv[1:]))))
