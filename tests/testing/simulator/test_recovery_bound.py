"""The time within which a write must succeed after the repair depends on the plan, and not on the leader's backlog."""

from dataclasses import replace

import pytest

from tfraft.core.config import RaftConfig
from tfraft.testing.simulator.plan import draw_plan
from tfraft.testing.simulator.recovery import writes_within_s

NARROW = RaftConfig(max_batch_entries=1, max_inflight=1)


@pytest.mark.parametrize(
    ("config", "has_python_client", "save_time_s", "bound_s"),
    [
        pytest.param(RaftConfig(), True, 0.01, 10.0, id="default limits"),
        pytest.param(NARROW, False, 0.01, 10.0, id="no client that piles up writes"),
        pytest.param(NARROW, True, 0.01, 12.2, id="one entry per commit"),
        pytest.param(NARROW, True, 1.0, 20.0, id="at most one timeout more"),
    ],
)
def test_only_a_plan_with_a_slow_log_gets_more_time(config, has_python_client, save_time_s, bound_s):
    plan = replace(draw_plan(1), latency_s=0.0, jitter_s=0.0, turn_delay_s=0.0, save_time_s=save_time_s)
    plan = replace(plan, config=config, has_python_client=has_python_client)
    assert round(writes_within_s(plan), 1) == bound_s
