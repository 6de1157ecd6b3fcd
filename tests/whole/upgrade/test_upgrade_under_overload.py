"""A rolling upgrade while Python clients and Redis pipelines send more slow scripts than the servers can run.

Whether scripts overload a server, and whether it still reports its status in time, depends on the machine.
So `make check` uses short scripts, and only the campaign waits for refusals."""

import asyncio
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest
import redis

from tests.support.server_processes import Site, eventually
from tests.whole.upgrade.releases import WITH_WRITES
from tests.whole.upgrade.test_rolling_upgrade import NEWEST, SERVERS, Cluster
from tfraft import OutcomeUnknown, Overloaded, Refused, ResultUnknown, Unavailable, aconnect

pytestmark = [pytest.mark.process, pytest.mark.slow, pytest.mark.lua]

SLOW_PUSH = "local sum = 0 for i = 1, %d do sum = sum + i end return redis.call('RPUSH', KEYS[1], ARGV[1])"
FEW_STEPS = 50_000
TOO_MANY_STEPS = 5_000_000
PIPELINE = 10
MAX_WRITES = 50_000


class Load:
    """Each write appends its name to a list. `outcomes` says by name what its client was told."""

    def __init__(self, cluster, steps):
        self.cluster = cluster
        self.push = ("EVAL", SLOW_PUSH % steps, 1, "done")
        self.is_too_much = steps == TOO_MANY_STEPS
        self.outcomes = {}
        self.stop = threading.Event()

    async def call_at_a_fixed_rate(self):
        addresses = ",".join(map(self.cluster.site.address, SERVERS))
        async with await aconnect(addresses) as client, asyncio.TaskGroup() as calls:
            for number in range(MAX_WRITES):
                if self.stop.is_set():
                    break
                calls.create_task(self._call(client, f"python {number}"))
                await asyncio.sleep(0.02)

    async def _call(self, client, name):
        try:
            await client.execute(*self.push, name)
        except Overloaded:
            self.outcomes[name] = "overloaded"
        except Refused, Unavailable:
            self.outcomes[name] = "refused"
        except OutcomeUnknown, ResultUnknown:
            self.outcomes[name] = "unknown"
        else:
            self.outcomes[name] = "acknowledged"

    def send_pipelines(self, server):
        with self.cluster.client(server) as client:
            for first in range(0, MAX_WRITES, PIPELINE):
                if self.stop.wait(0.3):
                    break
                names = [f"{server} {number}" for number in range(first, first + PIPELINE)]
                pipeline = client.pipeline(transaction=False)
                for name in names:
                    pipeline.execute_command(*self.push, name)
                try:
                    outcomes = list(map(outcome_of_reply, pipeline.execute(raise_on_error=False)))
                except redis.RedisError:
                    outcomes = ["unknown"] * PIPELINE
                self.outcomes.update(zip(names, outcomes, strict=True))

    def names_with(self, *outcomes):
        return {name for name, outcome in self.outcomes.copy().items() if outcome in outcomes}

    def wait_for_outcomes(self):
        """Wait until each client has had a further write acknowledged, and an overload has caused a refusal."""
        earlier = set(self.outcomes.copy())

        def served_clients():
            return {name.split()[0] for name in self.names_with("acknowledged") - earlier}

        eventually(lambda: served_clients() == {"python", *SERVERS}, "a write of each client")
        if self.is_too_much:
            eventually(lambda: self.names_with("overloaded") - earlier, "a refusal")


def outcome_of_reply(reply):
    if isinstance(reply, int):
        return "acknowledged"
    return "unknown" if str(reply).startswith("UNKNOWN") else "refused"


@pytest.mark.parametrize("steps", [FEW_STEPS, pytest.param(TOO_MANY_STEPS, marks=pytest.mark.campaign)])
def test_clients_are_told_the_true_outcomes_of_their_writes(tmp_path, tmp_path_factory, steps):
    with Site(tmp_path) as site, ThreadPoolExecutor(1 + len(SERVERS)) as threads:
        cluster = Cluster(site, WITH_WRITES[0].source(tmp_path_factory))
        load = Load(cluster, steps)
        clients = [threads.submit(load.send_pipelines, server) for server in SERVERS]
        clients.append(threads.submit(asyncio.run, load.call_at_a_fixed_rate()))
        try:
            for server in SERVERS:
                load.wait_for_outcomes()
                if server == SERVERS[-1]:  # The last old server also works with a new leader.
                    cluster.transfer_to(SERVERS[0])
                    load.wait_for_outcomes()
                cluster.replace(server, None)
            cluster.wait_for_version(NEWEST)
            load.wait_for_outcomes()
        finally:
            load.stop.set()
            for client in clients:
                client.result()
        print(Counter(load.outcomes.values()))
        for server in SERVERS:
            cluster.transfer_to(server)
            executed = Counter(name.decode() for name in cluster.ask(server, "LRANGE", "done", 0, -1))
            assert load.names_with("acknowledged") - set(executed) == set()
            assert load.names_with("refused", "overloaded") & set(executed) == set()
            assert set(executed.values()) == {1}
