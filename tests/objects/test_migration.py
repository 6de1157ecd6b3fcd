"""Migrations run apart from the calls, and what a test in memory says about a server."""

import contextvars
import decimal
import time
from decimal import Decimal
from itertools import count
from threading import Thread

import pytest

from tests.objects.hosts import Hosts
from tests.support.bank import Bank
from tfraft import CommandError, Refused, Replicated, query
from tfraft.node import settings
from tfraft.objects.deploys import migration
from tfraft.objects.fields.stored_shapes import PREFIX, SHAPES


def bank_with(migrate):
    return type("Bank", (Bank,), {"migrate": migrate}, schema=2)


def double(self, old):
    self.accounts = {name: 2 * balance for name, balance in old.take("accounts", dict[str, int]).items()}


def deployed(cls, **options):
    """Two old hosts, and one with this class, which does not lead."""
    hosts = Hosts(Bank, Bank, cls, **options)
    hosts.caller(Bank).deposit.blocking("ada", 100)
    return hosts


def delayed(hosts):
    """Gets the migrations that the new host starts, instead of a thread."""
    started = []
    hosts.runners[2].start_migration = started.append
    return started


def error_of(method, *args):
    with pytest.raises(Exception) as caught:  # noqa: PT011
        method.blocking(*args)
    return caught.value


def test_calls_wait_for_one_migration_which_changes_nothing_until_it_has_ended():
    new = bank_with(double)
    hosts = deployed(new)
    started = delayed(hosts)
    errors = [error_of(hosts.caller(cls).deposit, "ada", 1) for cls in (new, Bank, new)]
    assert {(type(error), str(error)) for error in errors} == {
        (Refused, "the migration of Bank to schema 2 is still running, so the call was not executed")
    }
    started.pop().run()
    assert (started, hosts.database.get(b"tf-raft:object:Bank:accounts")) == ([], {b"ada": b"100"})


def test_the_next_command_stores_a_long_migration_before_it_is_sent_again():
    new = bank_with(double)
    hosts = deployed(new)
    started = delayed(hosts)
    error_of(hosts.caller(new).deposit, "ada", 1)
    started.pop().run()
    error_of(hosts.caller(new).deposit, "ada", 1)
    assert hosts.caller(new).deposit.blocking("ada", 1) == 201


def test_a_migration_runs_again_if_another_leader_has_changed_the_data_meanwhile():
    new = bank_with(double)
    hosts = deployed(new)
    started = delayed(hosts)
    error_of(hosts.caller(new).deposit, "ada", 1)
    started.pop().run()
    hosts.leader, hosts.runners[2].start_migration = 0, migration.Migration.run
    hosts.caller(Bank).deposit.blocking("ada", 5)
    assert hosts.caller(new).balances.blocking() == {"ada": 210}


def failing(runs):
    def migrate(self, old):
        runs.append(double(self, old))
        raise KeyError("bob")

    return bank_with(migrate)


def test_a_migration_that_raises_runs_once_and_each_call_gets_its_exception_with_the_remedy():
    new = failing(runs := [])
    hosts = deployed(new)
    for leader in 0, 2, 1:
        hosts.leader = leader
        with pytest.raises(KeyError, match=r"bob.*the migration of Bank to schema 2 has failed.*restart this server"):
            hosts.caller(new).balances.blocking()
    assert len(runs) == 1


def test_old_hosts_serve_old_callers_after_a_migration_has_failed_and_keep_the_leadership():
    new = failing([])
    hosts = deployed(new)
    for balance in range(101, 105):
        error_of(hosts.caller(new).balances)
        assert hosts.caller(Bank).deposit.blocking("ada", 1) == balance
    assert hosts.moves == 2


def test_leadership_does_not_return_to_a_failed_migration_for_another_object():
    hosts, till = deployed(broken := failing([])), type("Till", (Bank,), {})
    new_till = type("Till", (till,), {"audit": query(lambda self: None)})
    for place, classes in enumerate([(Bank, till), (Bank, till), (broken, new_till)]):
        hosts.start(place, *classes)
    error_of(hosts.caller(broken).balances)
    for _ in range(3):
        hosts.caller(Bank).deposit.blocking("ada", 1)
        assert "cannot serve the data of Bank" in str(error_of(hosts.caller(new_till).audit))
    assert hosts.moves == 2


def test_a_corrected_migration_on_another_host_takes_over():
    hosts = deployed(broken := failing([]))
    error_of(hosts.caller(broken).balances)
    hosts.start(1, corrected := bank_with(double))
    assert hosts.caller(corrected).balances.blocking() == {"ada": 200}


def test_an_exception_that_composes_its_own_text_gets_the_remedy_as_a_note():
    new = bank_with(lambda self, old: b"\xff".decode())
    with pytest.raises(UnicodeDecodeError, match=r"invalid start byte\nthe migration of Bank to schema 2 has failed"):
        deployed(new).caller(new).balances.blocking()


def inflate(self, old):
    self.accounts.update({f"owner {number}": number for number in range(100)})


def test_a_migration_that_writes_too_much_fails_with_the_limit():
    new = bank_with(inflate)
    with pytest.raises(
        CommandError, match=r"more than 500 bytes \(script_effect_bytes\): the migration of Bank.*a batch at a"
    ):
        deployed(new, effect_bytes=500).caller(new).balances.blocking()


def test_stored_shapes_do_not_count_towards_the_limit_of_a_migration():
    writes = [[b"HSET", PREFIX + b"Bank", SHAPES, bytes(1000)]]
    assert migration.excess_of(writes, effect_bytes=500) == ""


def test_a_migration_that_fits_into_no_entry_fails_with_the_limit(monkeypatch):
    monkeypatch.setattr(migration, "MAX_COMPRESSED_BYTES", 100)
    new = bank_with(inflate)
    with pytest.raises(CommandError, match=r"more than 100 bytes after compression.*the migration of Bank"):
        deployed(new, effect_bytes=5000).caller(new).balances.blocking()


# --- In memory ---


def upgraded_in_memory(migrate):
    old = Bank.in_memory()
    old.deposit.blocking("ada", 100)
    return bank_with(migrate).in_memory(upgrade_from=old)


def test_a_migration_in_memory_that_writes_more_than_a_server_allows_gets_a_warning(monkeypatch):
    new = upgraded_in_memory(inflate)
    monkeypatch.setattr(migration, "MAX_COMPRESSED_BYTES", 100)
    with pytest.warns(RuntimeWarning, match=r"a server would stop the migration of Bank to schema 2: its writes"):
        assert len(new.balances.blocking()) == 101


def test_a_slow_migration_and_a_slow_method_in_memory_get_warnings(monkeypatch):
    new = upgraded_in_memory(double)
    monkeypatch.setattr(time, "monotonic", count(0, settings.NodeSettings().migration_time_limit_s).__next__)
    with pytest.warns(RuntimeWarning) as caught:
        new.deposit.blocking("ada", 1)
    assert [str(one.message).split(":")[0] for one in caught] == [
        "a server would stop the migration of Bank to schema 2",
        "a server would stop Bank.deposit",
    ]


tenant = contextvars.ContextVar("tenant", default="none")


def till():
    class Till(Replicated):
        @query
        def rounded(self) -> Decimal:
            return Decimal("2.665").quantize(Decimal("0.01"))

        @query
        def tenant(self) -> str:
            return tenant.get()

    return Till


@pytest.mark.parametrize("is_set_first", [True, False])
def test_a_method_in_another_thread_rounds_as_the_module_of_its_class_has_set(is_set_first):
    with decimal.localcontext() as context:
        context.rounding = decimal.ROUND_HALF_UP if is_set_first else context.rounding
        cls = till()
        context.rounding = decimal.ROUND_HALF_UP
    results = []
    thread = Thread(target=lambda: results.append(Hosts(cls).caller(cls).rounded.blocking()))
    thread.start()
    thread.join()
    assert results == [Decimal("2.67")]


def test_a_method_in_memory_does_not_see_the_context_of_its_caller():
    def call():
        tenant.set("ada")
        with decimal.localcontext(rounding=decimal.ROUND_UP):
            return one.tenant.blocking(), one.rounded.blocking()

    one = till().in_memory()
    assert contextvars.copy_context().run(call) == ("none", Decimal("2.66"))
