"""With saves of 20 ms, reads are about as fast beside writers, or beside a key that expires later, as alone."""

from functools import cache
from itertools import product

import pytest

from tests.whole.costs.uses import Use, add_expiring_key, add_writers, costs_of

READS = {
    "GET": ("single", 30, "GET"),
    "pipeline": ("pipelines", 300, "GET"),
    "transaction": ("multi", 300, "GET"),
    "EVAL_RO": ("single", 30, "EVAL_RO"),
    "EVAL_RO in a transaction": ("multi", 100, "GET, EVAL_RO"),
    "query": ("single", 30, "query"),
}
NEIGHBOURS = {"writers": (add_writers,), "expiring key": (add_expiring_key,), "both": (add_expiring_key, add_writers)}
ROW_ON_CI = ("transaction", "Redis", "follower", 3, "both")


def rows():
    for row in product(READS, ("Python", "Redis"), ("leader", "follower"), (3, 5), NEIGHBOURS):
        marks = [pytest.mark.ci if row == ROW_ON_CI else pytest.mark.slow]
        if "EVAL" in row[0]:
            marks.append(pytest.mark.lua)
        yield pytest.param(*row, marks=marks)


@cache
def time_ms(use, servers, neighbours=()):
    costs, outcomes = costs_of(use, servers, neighbours)
    assert outcomes == {"OK": use.calls}
    return costs[-1]


@pytest.mark.parametrize(("read", "client", "server", "servers", "beside"), list(rows()))
def test_neighbours_slow_reads_down_by_at_most_a_fifth(read, client, server, servers, beside):
    use = Use(client, server, *READS[read], save_ms=20, link="fast", timeout_s=10)
    assert time_ms(use, servers, NEIGHBOURS[beside]) <= 1.2 * time_ms(use, servers)
