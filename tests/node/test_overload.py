"""Python clients and a leader that gets more slow calls than it can take."""

import asyncio
from collections import Counter

import pytest

from tests.support.overload_lab import SET, duration_of, in_lab, look, now, number_in, outcome_of, work
from tests.support.recorder import run_virtually
from tests.support.systems import TAKES_SECONDS
from tfraft import MemoryCluster, RaftConfig
from tfraft.client.encoded_command import encode
from tfraft.client.locking.contender import Contender
from tfraft.client.sending.leader_search import SlidingDeadline
from tfraft.client.sending.write import Write
from tfraft.client.settings import CallSettings
from tfraft.core.messages import TimeoutNow
from tfraft.core.requests import ClientRequest
from tfraft.server.health.cluster_status import ClusterStatus
from tfraft.support.batch_format import join_commands
from tfraft.tools.doctor.facts import Facts
from tfraft.tools.doctor.rules import examine

pytestmark = TAKES_SECONDS


def start_calls(client, words, count):
    return asyncio.gather(*(outcome_of(client.execute(words)) for _ in range(count)))


def kinds_of(outcomes):
    return Counter("answered" if isinstance(outcome, bytes) else outcome for outcome in outcomes)


@pytest.mark.parametrize(("servers", "gap_s"), [(1, 0.0), (1, 0.002), (3, 0.0)])
def test_a_burst_that_slow_disks_can_save_within_its_timeout_is_not_refused(servers, gap_s):
    async def write(client, number):
        await asyncio.sleep(number * gap_s)
        return await outcome_of(client.set(f"key {number}", bytes(200_000)))

    async def main():
        async with MemoryCluster(servers, config=RaftConfig(election_timeout_s=2)) as cluster:
            cluster.client.clock = now
            await cluster.set("key", "value")
            for number in range(1, servers + 1):
                await cluster.inject("slow-disk", f"n{number}", amount=0.5)
            client = cluster.as_client().with_timeout(3)
            return await asyncio.gather(*(write(client, number) for number in range(60)))

    assert run_virtually(main()) == [True] * 60


def test_a_write_that_waits_for_more_than_half_of_its_timeout_is_answered():
    async def scenario(lab):
        client = await lab.client()
        calls = start_calls(client, work(0.5), 15)
        await asyncio.sleep(1.7)
        waited_s = await duration_of(client.execute(SET))
        await calls
        return waited_s

    assert 5 < in_lab(scenario) < 7


@pytest.mark.parametrize("call", [work, look])
@pytest.mark.parametrize(("seconds", "count"), [(0.3, 30), (2.0, 4)])
def test_calls_that_fit_into_their_timeout_are_all_answered(call, seconds, count):
    async def scenario(lab):
        return await start_calls(await lab.client(), call(seconds), count)

    assert kinds_of(in_lab(scenario)) == {"answered": count}


@pytest.mark.parametrize("call", [work, look])
def test_calls_beyond_the_capacity_are_refused(call):
    async def scenario(lab):
        return await start_calls(await lab.client(), call(0.4), 80)

    kinds = kinds_of(in_lab(scenario))
    assert (set(kinds), kinds["answered"] >= 20) == ({"answered", "Overloaded"}, True)


def test_many_clients_with_a_few_calls_each_learn_all_outcomes():
    async def scenario(lab):
        clients = [await lab.client() for _ in range(30)]
        calls = [outcome_of(client.execute(work(0.2), timeout_s=4.0)) for client in clients for _ in range(3)]
        return await asyncio.gather(*calls)

    assert set(kinds_of(in_lab(scenario))) == {"answered", "Overloaded"}


def test_combined_methods_get_about_the_turn_of_single_calls():
    async def scenario(lab):
        client = await lab.client()
        await client.apply_all([join_commands([encode(work(0.06))] * 10)])
        return await lab.executed_calls()

    assert in_lab(scenario) == 2


def test_a_refused_call_is_never_executed():
    async def scenario(lab):
        outcomes = await start_calls(await lab.client(), work(0.4), 80)
        await asyncio.sleep(30)
        return kinds_of(outcomes)["answered"] - await lab.executed_calls()

    assert in_lab(scenario) == 0


def test_the_leader_is_free_when_the_last_caller_has_given_up():
    async def scenario(lab):
        client = await lab.client()
        await start_calls(client, work(0.4), 80)
        return await duration_of(client.execute(SET))

    assert in_lab(scenario) < 0.5


@pytest.mark.parametrize("call", [work, look])
def test_another_client_does_not_wait_behind_the_backlog(call):
    async def scenario(lab):
        bystander = await lab.client()
        calls = start_calls(await lab.client(), call(0.4), 40)
        await asyncio.sleep(2)
        waited_s = await duration_of(bystander.execute(SET))
        await calls
        return waited_s

    assert in_lab(scenario) < 2


def test_a_lease_is_renewed_ahead_of_the_calls_of_its_own_client():
    async def scenario(lab):
        client = await lab.client()
        holder = Contender(client, CallSettings(), b"lock", ttl_s=3.0)
        await holder.join(b"", 10.0)
        await start_calls(client, work(0.4), 40)
        remaining_s = holder.remaining_s
        await holder.leave()
        return remaining_s

    assert in_lab(scenario) > 0


def test_a_lease_of_three_times_the_slowest_call_survives_slow_commands_and_slow_queries():
    async def scenario(lab):
        holder = Contender(await lab.client(), CallSettings(), b"lock", ttl_s=3.0)
        await holder.join(b"", 10.0)
        client = await lab.client()
        outcomes = await asyncio.gather(start_calls(client, work(1.0), 8), start_calls(client, look(1.0), 8))
        is_kept = holder.remaining_s > 0
        await holder.leave()
        return is_kept, [set(kinds_of(some)) for some in outcomes]

    assert in_lab(scenario) == (True, [{"answered", "Overloaded"}] * 2)


def test_a_write_of_another_client_waits_only_for_the_running_call():
    async def scenario(lab):
        bystander = await lab.client()
        calls = start_calls(await lab.client(), work(1.0), 6)
        await asyncio.sleep(3.5)
        waited_s = await duration_of(bystander.execute(SET))
        await calls
        return waited_s

    assert in_lab(scenario) < 0.5  # In one event loop, it is sent when the running call ends.


def test_a_pipeline_that_outlasts_its_timeout_continues_in_order():
    async def scenario(lab):
        client = await lab.client()
        writes = [Write(encode(work(0.5))) for _ in range(50)]
        await client.send_writes(writes, SlidingDeadline(10.0))
        return [number_in(write.result) for write in writes]

    assert in_lab(scenario) == list(range(1, 51))


def test_a_frozen_leader_is_left_after_half_of_the_timeout():
    async def scenario(lab):
        client = await lab.client()
        lab.nodes["a"].request = lambda request, on_answer: None
        call = asyncio.create_task(duration_of(client.execute(SET)))
        await asyncio.sleep(1)
        lab.nodes["b"].receive(TimeoutNow(lab.nodes["b"].raft.state.current_term, "a"))
        return await call

    assert 5 <= in_lab(scenario) < 5.2


def test_a_write_that_is_sent_again_without_a_timeout_keeps_its_place():
    """Clients of earlier releases give up their first attempt."""

    async def scenario(lab):
        session = (await lab.client())._lanes.ready((False, 0), 1).client_id
        answered_at = asyncio.get_running_loop().create_future()
        began = now()
        for number in range(2, 22):
            lab.nodes["a"].request(ClientRequest(encode(work(0.5)), session, number, 2), lambda answer: None)
        copy = ClientRequest(encode(work(0.5)), session, 3, 2)
        lab.nodes["a"].request(copy, lambda answer: answered_at.set_result(now()))
        return await answered_at - began

    assert in_lab(scenario) < 2


def test_the_doctor_reports_an_overload_for_a_minute():
    def codes(lab):
        facts = Facts(ClusterStatus({}, {"a": lab.nodes["a"].status()}))
        return [diagnosis.servers for diagnosis in examine(facts) if "is overloaded" in diagnosis.what]

    async def scenario(lab):
        found = [codes(lab)]
        await start_calls(await lab.client(), work(1.0), 20)
        found.append(codes(lab))
        await asyncio.sleep(61)
        return [*found, codes(lab)]

    assert in_lab(scenario) == [[], [("a",)], []]
