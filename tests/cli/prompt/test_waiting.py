"""BLPOP and its relatives at the prompt, with a real cluster."""

import asyncio

import pytest

from tests.cli.transcript import Shell
from tests.support.cluster_lab import make, run
from tests.support.recorder import eventually
from tfraft.store.store import Store


@pytest.fixture
def stores(monkeypatch):
    """The stores of all nodes that start from now on."""
    made, init = [], Store.__init__
    monkeypatch.setattr(Store, "__init__", lambda self: made.append(self) or init(self))
    return made


async def start_waiting(shell, stores):
    answering = asyncio.create_task(shell.answer("BLPOP jobs 0"))
    await eventually(lambda: any(store.waiting_tickets for store in stores))
    return answering


def test_blpop_waits_for_an_item_and_says_so(stores, monkeypatch):
    monkeypatch.setattr("tfraft.cli.prompt.session._NOTICE_AFTER_S", 0.0)

    async def main():
        async with make("memory", 1) as cluster:
            shell = Shell(cluster)
            answering = await start_waiting(shell, stores)
            await shell.wrote.wait()
            assert shell.shown() == "waiting for an item … Ctrl-C stops waiting"
            await cluster.rpush("jobs", "a")
            return await answering

    assert run(main()) == '1) "jobs"\n2) "a"'


def test_interrupted_blpop_loses_no_item(stores):
    async def main():
        async with make("memory", 1) as cluster:
            shell = Shell(cluster)
            answering = await start_waiting(shell, stores)
            answering.cancel()
            await cluster.rpush("jobs", "a")
            await asyncio.wait([answering])
            shell.session.interrupted()
            assert shell.shown().endswith("(error) you stopped waiting; no item is lost")
            return await cluster.blpop("jobs")

    assert run(main()) == (b"jobs", b"a")


@pytest.mark.parametrize(("timeout", "shown"), [("0.01", "(nil)"), ("-99", "negative"), ("nan", "not a float")])
def test_blpop_ends_after_its_timeout_or_refuses_it(timeout, shown):
    async def main():
        async with make("memory", 1) as cluster:
            return await Shell(cluster).answer(f"BLPOP jobs {timeout}")

    assert shown in run(main())


def test_item_that_was_shown_last_is_not_put_back_after_the_cluster_has_stopped(stores):
    async def main():
        async with make("memory", 1) as cluster:
            answering = await start_waiting(Shell(cluster), stores)
            await cluster.rpush("jobs", "a")
            await answering

    run(main())
    assert not any(store.served_tickets for store in stores)
