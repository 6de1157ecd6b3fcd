"""Redis clients of simulated servers: the guarantees of pipelines and of transactions with WATCH hold, and
violations are detected."""

from dataclasses import replace
from unittest.mock import patch

import pytest

from tfraft.resp.gateway import write_batcher
from tfraft.resp.gateway.applied_waits import AppliedWaits
from tfraft.resp.gateway.write_session import WriteSession
from tfraft.store.commands import transactions as transaction_commands
from tfraft.support import batch_format
from tfraft.testing.simulator.clients.redis_clients import COUNTER, check_order
from tfraft.testing.simulator.plan import FaultKind, Workload, draw_plan
from tfraft.testing.simulator.seeds import run_plan
from tfraft.testing.simulator.trace import Trace
from tfraft.testing.simulator.violation import Violation

pytestmark = pytest.mark.slow

SEEDS = 20
"""Which seeds show a bug changes with the code; this number of seeds must be sufficient."""


def plan_of(seed):
    """A plan in which most requests come from Redis clients, while leaders crash and stop."""
    plan = draw_plan(seed, duration_s=20.0)
    return replace(
        plan,
        fault_every_s={FaultKind.CRASH: 4.0, FaultKind.STOP: 4.0},
        strike_chance={},
        change_every_s=None,
        backup_every_s=None,
        workloads=(Workload.REGISTER,),
        clients=1,
        readers=0,
        redis_clients=5,
        think_time_s=0.05,
    )


def ignored_watched_keys():
    return patch.object(transaction_commands, "_is_unchanged", lambda database, key, version: True)


def reversed_write_batches():
    return patch.object(write_batcher, "join_commands", lambda commands: batch_format.join_commands(commands[::-1]))


def retried_write_with_a_new_sequence_number():
    request_for = WriteSession.request_for

    def request_with_new_number(self, pending):
        pending.in_session = None
        return request_for(self, pending)

    return patch.object(WriteSession, "request_for", request_with_new_number)


def reply_before_its_invalidation():
    return patch.object(AppliedWaits, "add", lambda self, index, on_end: self._loop.call_soon(on_end, True))


@pytest.mark.parametrize("seed", range(4))
def test_replies_to_redis_clients_are_linearizable(seed):
    assert run_plan(plan_of(seed), Trace()).violation is None


@pytest.mark.parametrize(
    "bug",
    [
        ignored_watched_keys,
        reversed_write_batches,
        retried_write_with_a_new_sequence_number,
        reply_before_its_invalidation,
    ],
)
def test_replies_to_redis_clients_reveal_a_bug(bug):
    with bug():
        found = (run_plan(plan_of(seed), Trace()).violation for seed in range(SEEDS))
        assert any(violation is not None for violation in found)


SET, SET_AGAIN, GET, INCR = (b"SET", b"k", b"1"), (b"SET", b"k", b"2"), (b"GET", b"k"), (b"INCR", COUNTER)


def test_pipeline_may_see_concurrent_writes_of_others():
    check_order([SET, GET, SET_AGAIN, GET, INCR, INCR], ["OK", b"1", "OK", b"other", 3, 5])


@pytest.mark.parametrize(
    ("requests", "received"),
    [
        ((SET, SET_AGAIN, GET), ("OK", "OK", b"1")),
        ((GET, SET), (b"1", "OK")),
        ((INCR, INCR), (2, 1)),
        ((INCR, (b"GET", COUNTER)), (2, b"1")),
        (((b"GET", COUNTER), INCR), (b"2", 2)),
    ],
)
def test_pipeline_executed_out_of_order_is_reported(requests, received):
    with pytest.raises(Violation, match="a pipeline is executed in order"):
        check_order(requests, received)
