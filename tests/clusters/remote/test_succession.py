"""When a client follows a cluster that was restored or recovered from its own, and when it stays."""

import asyncio
import socket
from contextlib import asynccontextmanager

import pytest

from tests.support.cluster_lab import run
from tests.support.hosted import CLUSTER, Hosted
from tests.support.recorder import DEADLINE_S, eventually
from tests.support.systems import TAKES_SECONDS
from tfraft import Refused, Unavailable, aconnect
from tfraft.adapters.network.access.credentials import NO_CREDENTIALS
from tfraft.adapters.network.tcp import requester
from tfraft.adapters.network.wire.identity import Identification, are_related, related_id
from tfraft.client.tcp import connection, succession
from tfraft.client.tcp.succession import (
    REQUIRED_SILENCE_S,
    REQUIRED_SILENCE_WITH_COPY_S,
    UNREACHABLE,
    Succession,
    probe,
    replaced_among,
)
from tfraft.clusters.remote.connect import open_connection
from tfraft.core.configuration import Configuration

pytestmark = TAKES_SECONDS

OLD, NEW, THIRD, STRANGER = CLUSTER, related_id(CLUSTER, "1" * 32), related_id(CLUSTER, "2" * 32), "d" * 32


def test_ids_stay_related_through_several_restores():
    assert [are_related(OLD, other) for other in (related_id(NEW, "3" * 32), OLD, STRANGER, "")] == [
        True,
        False,
        False,
        False,
    ]


def followed_at(*rounds, former_ids=()):
    """When the client follows NEW, if the addresses a, b and c are as in `rounds`: one a second, the last for good."""
    deciding = Succession(OLD, former_ids)
    for now in range(1000):
        if successor := deciding.successor(
            dict(zip("abc", rounds[min(now, len(rounds) - 1)], strict=True)), "abc", now
        ):
            assert successor == NEW
            return now
    return None


@pytest.mark.parametrize(
    ("rounds", "at_s"),
    [
        pytest.param([(NEW, "", "")], REQUIRED_SILENCE_S, id="old servers are gone"),
        pytest.param([(NEW, UNREACHABLE, UNREACHABLE)], REQUIRED_SILENCE_S, id="old machines are gone"),
        pytest.param([(NEW, OLD, OLD), (NEW, UNREACHABLE, UNREACHABLE)], None, id="cut off together with a copy"),
        pytest.param([(NEW, STRANGER, "")], REQUIRED_SILENCE_S, id="a stranger has an address"),
        pytest.param([(NEW, "", OLD)], None, id="one old server lives"),
        pytest.param([(STRANGER,) * 3], None, id="unrelated cluster"),
        pytest.param([(NEW, THIRD, "")], None, id="two restores"),
        pytest.param([(NEW, OLD, OLD), (NEW, "", "")], 1 + REQUIRED_SILENCE_WITH_COPY_S, id="copy, then silence"),
        pytest.param([(NEW, OLD, OLD), *[(NEW, "", "")] * 20, (NEW, OLD, "")], None, id="restart beside a copy"),
        pytest.param([(NEW, OLD, OLD), (NEW,) * 3], 1 + REQUIRED_SILENCE_S, id="servers are replaced in turn"),
        pytest.param([(NEW, "", ""), ("", "", ""), (NEW, "", "")], 2 + REQUIRED_SILENCE_S, id="new server restarts"),
    ],
)
def test_client_follows_only_after_the_old_cluster_has_been_silent(rounds, at_s):
    assert followed_at(*rounds) == at_s


def test_client_returns_to_a_cluster_that_it_has_left_only_if_that_has_all_addresses():
    assert [followed_at(found, former_ids={NEW}) for found in [("", NEW, NEW), (NEW,) * 3]] == [
        None,
        REQUIRED_SILENCE_S,
    ]


def test_cluster_that_has_taken_no_address_of_an_old_server_counts_as_a_copy():
    deciding, found = Succession(OLD, ()), {"a": "", "seed": NEW}
    assert [deciding.successor(found, "a", now) for now in (0, REQUIRED_SILENCE_S, REQUIRED_SILENCE_WITH_COPY_S)] == [
        None,
        None,
        NEW,
    ]


@pytest.mark.parametrize(
    ("old_leader", "other", "address", "replaced"),
    [("", NEW, "a", {OLD}), ("n2", NEW, "a", set()), ("", NEW, "elsewhere", set()), ("", STRANGER, "a", set())],
)
def test_new_client_prefers_only_a_successor_of_a_cluster_without_a_leader(old_leader, other, address, replaced):
    old = Identification(OLD, "n2", old_leader, members=(("n1", "a"), ("n2", "b")))
    new = Identification(other, "n1", "n1", members=(("n1", address),))
    assert replaced_among([old, new]) == replaced_among([new, old]) == replaced


def test_frozen_server_counts_as_alive(monkeypatch):
    monkeypatch.setattr(succession, "PROBE_TIMEOUT_S", 0.5)
    with socket.create_server(("127.0.0.1", 0)) as frozen:
        assert run(probe(f"127.0.0.1:{frozen.getsockname()[1]}", OLD, NO_CREDENTIALS)) == OLD


@pytest.mark.parametrize(("error", "found"), [(ConnectionRefusedError, ""), (TimeoutError, UNREACHABLE)])
def test_stopped_server_is_told_from_an_unreachable_machine(monkeypatch, error, found):
    async def connect_socket(*args):
        raise error

    monkeypatch.setattr(requester, "connect_socket", connect_socket)
    assert run(probe("127.0.0.1:1", OLD, NO_CREDENTIALS)) == found


@pytest.fixture
def rounds(monkeypatch):
    """Makes clients decide at once. Returns a list that gets the result of each round of probes."""
    results, decide = [], Succession.successor
    monkeypatch.setattr(Succession, "successor", lambda *args: results.append(decide(*args)) or results[-1])
    for name in ("REQUIRED_SILENCE_S", "REQUIRED_SILENCE_WITH_COPY_S"):
        monkeypatch.setattr(succession, name, 0)
    for name in ("PROBE_INTERVAL_S", "POLL_INTERVAL_S"):
        monkeypatch.setattr(connection, name, 0.01)
    return results


@asynccontextmanager
async def in_place_of(old, name, cluster_id):
    """An empty cluster of one server, at the address of the server `name` of `old`."""
    await old.stop(name)
    async with Hosted(cluster_id=cluster_id) as new:
        new._ports[name] = old._ports[name]
        await new.start(name, Configuration.of({name: new.address(name)}))
        yield new


async def test_client_stays_beside_a_copy_until_the_last_old_server_stops(rounds):
    async with Hosted("n1", "n2", "n3") as old, await aconnect(old.address("n3"), timeout_s=DEADLINE_S) as client:
        await client.set("k", "old")
        async with in_place_of(old, "n3", NEW):
            await eventually(lambda: len(rounds) > 3)
            assert await client.get("k") == b"old"
            await old.stop("n2")
            rounds.clear()
            await eventually(lambda: len(rounds) > 3)
            with pytest.raises(Unavailable, match=f"restored or recovered cluster is at {old.address('n3')}"):
                await client.with_timeout(0.1).get("k")
            await old.stop("n1")
            assert (await client.get("k"), await client.incr("n")) == (None, 1)


def test_program_that_starts_passes_over_a_leftover_server(rounds, monkeypatch, caplog):
    monkeypatch.setattr(connection, "REQUIRED_SILENCE_S", 0)
    monkeypatch.setattr(connection, "OTHERS_TIMEOUT_S", DEADLINE_S)
    monkeypatch.setattr(connection, "ANSWER_TIMEOUT_S", DEADLINE_S)

    async def main():
        async with Hosted("n1", "n2") as old, in_place_of(old, "n1", NEW) as new:
            await new.leader()
            await eventually(lambda: old.nodes["n2"].status().leader_id is None)
            async with await aconnect([old.address("n2"), old.address("n1")], timeout_s=DEADLINE_S) as client:
                assert (await client.incr("n"), client.cluster.former_ids) == (1, {OLD})

    run(main())
    assert "belong to several clusters" in caplog.text


async def test_client_does_not_follow_an_unrelated_cluster(rounds):
    async with (
        Hosted("n1") as old,
        await aconnect(old.address("n1"), timeout_s=DEADLINE_S) as client,
        in_place_of(old, "n1", STRANGER),
    ):
        with pytest.raises(Refused, match=f"this is a server of cluster {STRANGER}"):
            await client.get("k")


async def test_forked_client_keeps_the_cluster_of_its_parent_although_its_address_has_a_copy(rounds):
    async with (
        Hosted("n1", "n2", "n3") as old,
        await aconnect(old.address("n3")) as parent,
        in_place_of(old, "n3", NEW),
    ):
        child, close = await open_connection([old.address("n3")], NO_CREDENTIALS, DEADLINE_S, parent.cluster)
        await close()
        assert child.cluster_id == OLD


async def test_write_does_not_use_the_session_of_another_client_that_has_its_number(rounds):
    async with Hosted("n1") as old, await aconnect(old.address("n1"), timeout_s=DEADLINE_S) as client:
        await client.incr("n")
        async with in_place_of(old, "n1", NEW), await aconnect(old.address("n1"), timeout_s=DEADLINE_S) as other:
            await asyncio.gather(*(other.incr("other") for _ in range(5)))
            assert await client.incr("n") == 1
