"""Migrated data are compared with those of plain Python."""

from dataclasses import replace

from tfraft.objects.deploys.migration import _OldData
from tfraft.testing.simulator.clients.migrating_client import SAME_AS_PYTHON
from tfraft.testing.simulator.mix import with_migrations
from tfraft.testing.simulator.plan import draw_plan, limit_faults
from tfraft.testing.simulator.seeds import run_plan
from tfraft.testing.simulator.trace import Trace


def result_of_run():
    plan = replace(limit_faults(draw_plan(4, 3, 4.0), frozenset()), clients=0, redis_clients=0, real_files=False)
    return run_plan(with_migrations(plan), Trace())


def test_migrations_give_the_data_of_plain_python():
    result = result_of_run()
    assert result.violation is None
    assert result.operations > 0


def test_migration_that_gets_a_wrong_old_value_is_detected(monkeypatch):
    take = _OldData.take

    def take_wrongly(old, name, *arguments):
        value = take(old, name, *arguments)
        return value + 1 if name == "limit" else value

    monkeypatch.setattr(_OldData, "take", take_wrongly)
    assert result_of_run().violation.rule == SAME_AS_PYTHON
