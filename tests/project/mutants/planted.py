"""Plants one mistake at a time in a copy of the source, and lets the seeds of plain `tf-raft simulate` search for it.

    python -m tests.project.mutants.planted                 all mistakes of planted.toml
    python -m tests.project.mutants.planted draft batch     those with one of these words in their names
    python -m tests.project.mutants.planted --record        also note the seeds in planted_seeds.json, to try them first
    python -m tests.project.mutants.planted --outdated      only list the mistakes whose text is no longer in the source

Prints a seed that fails with the mistake, and passes without it. Exits with 1 if a mistake is not found, or is
outdated. The variable SEEDS sets the range of seeds, and WORKERS the number of processes.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tomllib
from concurrent.futures import ThreadPoolExecutor, as_completed
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

import tfraft
from tfraft.testing.simulator.campaign import default_workers
from tfraft.testing.simulator.mix import DURATION_S, apply_mix
from tfraft.testing.simulator.plan import SlowWork, draw_plan
from tfraft.testing.simulator.seeds import run_plan
from tfraft.testing.simulator.trace import Trace

SEEDS = os.environ.get("SEEDS", "1..200")
WORKERS = int(os.environ.get("WORKERS") or default_workers())
SOURCE = Path(tfraft.__file__).parent
TABLE = Path(__file__).with_suffix(".toml")
"""For each mistake: a file below src/tfraft, followed by pairs of a text and its replacement."""
RECORDED = Path(__file__).with_name("planted_seeds.json")
PROMISING = {
    "^overload": lambda plan: plan.has_only_overload,
    "^overload.*pipeline|cut-short": lambda plan: plan.overload and plan.overload.pipeline_length,
    "has-left": lambda plan: plan.overload and plan.overload.leaves_after_s,
    "built-in": lambda plan: plan.overload and plan.overload.work is SlowWork.WRITE,
    "narrow-link|gives-up-at-a-busy": lambda plan: plan.has_full_links,
    "^former-(server|stale|deposed|read)|slow-read|silent-leader": lambda plan: plan.has_drills,
    "^delivery|without-a-commit|fails-with-its": lambda plan: plan.has_drills,
    "^python|^former-(pop|claimed|once|transaction|pipeline)": lambda plan: plan.has_python_client,
    "after-a-restore|^retry-(?!gives-up)|^report|^batch-(chain|over|is-sent)": lambda plan: plan.fault_every_s,
    "outage|late-answer": lambda plan: plan.outage,
    "claimed|writes-held": lambda plan: not plan.fault_every_s and not plan.has_drills,
    "^draft|script|expan": lambda plan: plan.script_clients,
    "during-a-transfer": lambda plan: plan.transfer_every_s,
    "ahead-of-the-log": lambda plan: plan.has_races,
    "session-run": lambda plan: plan.redis_programs,
    "own-session|^pace|^overdue": lambda plan: plan.has_small_limits,
    "^batch-(chain|over|is-sent)": lambda plan: plan.overlaps,
    "^version-(?!leaves)": lambda plan: plan.upgrade_every_s,
    "^limit": lambda plan: plan.shortage_every_s,
    "^lock": lambda plan: plan.lock_clients,
    "^rare": lambda plan: plan.has_rare_cases,
    "^rare-job": lambda plan: plan.has_python_client and not (plan.has_drills or plan.overload or plan.queue_clients),
    "^rare-hasty": lambda plan: plan.has_drills,
    "^rare-abandoned-load": lambda plan: plan.overload and plan.overload.work is SlowWork.BULK,
    "^rare-abandoned-write": lambda plan: (
        plan.overload and plan.overload.pipeline_length and not plan.overload.leaves_after_s
    ),
    "^migration": lambda plan: plan.has_migrations,
}
"""For patterns in the name of a mistake: the plans that are tried first. This only saves time."""


@cache
def plan_of(seed):
    return apply_mix(draw_plan(seed, duration_s=DURATION_S))


def seeds_for(name, recorded_seed):
    """All seeds, starting with those that most likely find this mistake."""
    first, _, last = SEEDS.partition("..")
    wishes = [wish for pattern, wish in PROMISING.items() if re.search(pattern, name)]

    def rank(seed):
        return seed != recorded_seed, sum(not wish(plan_of(seed)) for wish in wishes)

    return sorted(range(int(first), int(last or first) + 1), key=rank)


def print_first_failure(seeds):
    for seed in seeds:
        violation = run_plan(plan_of(seed), Trace()).violation
        if violation is not None:
            print(json.dumps([seed, violation.rule]))
            return


def first_failure(directory, seeds):
    """The first seed that fails with the package in `directory`, and the broken rule; None if all pass."""
    command = sys.executable, "-P", __file__, "--run", *map(str, seeds)
    environment = {**os.environ, "PYTHONPATH": str(directory)}
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=True)
    return json.loads(done.stdout or "null")


@cache
def passes_without_mistake(seed):
    return first_failure(SOURCE.parent, [seed]) is None


def with_mistake(file, *texts):
    """The changed text of this file. Raises LookupError if the mistake is outdated."""
    if not (SOURCE / file).exists():
        raise LookupError(f"there is no {file}")
    source = (SOURCE / file).read_text(encoding="utf-8")
    for right, wrong in zip(texts[::2], texts[1::2], strict=True):
        if source.count(right) != 1:
            raise LookupError(f"{file} has {right!r} {source.count(right)} times")
        source = source.replace(right, wrong)
    return source


def search(file, source, seeds):
    """The seed that finds the mistake in this text of `file`, or None; and a sentence about it."""
    with TemporaryDirectory() as directory:
        path = shutil.copytree(SOURCE, Path(directory, "tfraft")) / file
        path.write_text(source, encoding="utf-8")
        tried = 0
        try:
            while failure := first_failure(directory, seeds[tried:]):
                seed, rule = failure
                tried = seeds.index(seed) + 1
                if passes_without_mistake(seed):
                    return seed, f"seed {seed} (try {tried}): {rule}"
                print(f"seed {seed} FAILS without any mistake", flush=True)
        except subprocess.CalledProcessError as error:
            return None, f"CRASHED: {error.stderr[-500:]}"
    return None, "NOT FOUND"


def main(arguments):
    """Search for the selected mistakes, and return the exit code."""
    words = [word for word in arguments if word not in ("--record", "--outdated")]
    table = tomllib.loads(TABLE.read_text(encoding="utf-8"))
    recorded = json.loads(RECORDED.read_bytes())
    names = [name for name in table if not words or any(word in name for word in words)]
    searches = {}
    for name in names:
        try:
            searches[name] = table[name][0], with_mistake(*table[name]), seeds_for(name, recorded.get(name))
        except LookupError as error:
            print(f"{name:<56}OUTDATED: {error}", flush=True)
    if "--outdated" in arguments:
        return int(len(searches) < len(names))
    found = 0
    pool = ThreadPoolExecutor(WORKERS)
    try:
        futures = {pool.submit(search, *searches[name]): name for name in searches}
        for future in as_completed(futures):
            seed, sentence = future.result()
            print(f"{futures[future]:<56}{sentence}", flush=True)
            found += seed is not None
            if seed is not None and "--record" in arguments:
                recorded[futures[future]] = seed
                RECORDED.write_text(json.dumps(recorded, indent=1, sort_keys=True) + "\n", encoding="utf-8")
    finally:
        pool.shutdown(cancel_futures=True)
    print(f"{found} of {len(names)} found by the seeds {SEEDS}")
    return int(not names or found < len(names))


if __name__ == "__main__":
    if sys.argv[1:2] == ["--run"]:
        print_first_failure(map(int, sys.argv[2:]))
    else:
        sys.exit(main(sys.argv[1:]))
