"""Searches for all bugs of the museum again, and stores the results; `make museum` runs it.

It takes about an hour on one core, because each bug is tried with many random seeds.
"""

import sys

from tfraft.cli.commands.museum import row, search_all
from tfraft.learn.museum.bug_search import MAX_SEEDS, write
from tfraft.learn.museum.registry import EXHIBITS
from tfraft.testing.simulator.campaign import default_workers


def main() -> int:
    """Search for all bugs, print and store the results; returns 1 if a bug was not found at all."""
    found = {}
    for name, one in search_all(EXHIBITS, MAX_SEEDS, default_workers()):
        found[name] = one
        print(row(name, one), flush=True)
    write(found)
    return int(not all(one.rule for one in found.values()))


if __name__ == "__main__":
    sys.exit(main())
