"""The cron runner of `examples/cron` under crashes, pauses and partitions, of runners and of servers."""

import asyncio
import signal
import sys
from contextlib import AsyncExitStack, suppress
from random import Random

import pytest

from tests.support.chaos_clusters import wait_for_leader
from tests.support.cluster_lab import until
from tests.support.project import ROOT
from tests.support.recorder import DEADLINE_S, run
from tests.support.relay import Relay
from tfraft import aconnect
from tfraft.testing.chaos.chaos_cluster import ChaosCluster

pytestmark = pytest.mark.process


class Runners:
    """Processes of the example, each with its own relays to the servers."""

    def __init__(self, stack, cluster, client):
        self.stack, self.cluster, self.client = stack, cluster, client
        self.processes, self.relays = {}, {}

    async def start(self):
        addresses = self.cluster.operator_addresses().values()
        relays = [await self.stack.enter_async_context(Relay(address)) for address in addresses]
        arguments = ",".join(relay.address for relay in relays), "0.1", "1.5"
        process = await asyncio.create_subprocess_exec(sys.executable, ROOT / "examples/cron/cron.py", *arguments)
        self.processes[process.pid], self.relays[process.pid] = process, relays
        self.stack.push_async_callback(self.kill, process.pid)

    async def kill(self, pid):
        with suppress(ProcessLookupError):
            self.processes[pid].kill()
        await self.processes[pid].wait()

    async def reports(self):
        """Period, token and process id of each."""
        rows = map(str.split, await self.client.lrange("cron:reports", 0, -1))
        return [(int(row[0]), int(row[1]), int(row[-1])) for row in rows]

    async def next_reporter(self, other_than=None):
        """Wait for a new report, and return the process id of its runner."""
        before = len(await self.reports())

        async def has_reported():
            return any(pid != other_than for _, _, pid in (await self.reports())[before:])

        await until(has_reported)
        return (await self.reports())[-1][2]


async def fail_runners(runners):
    frozen = await runners.next_reporter()
    runners.processes[frozen].send_signal(signal.SIGSTOP)
    cut_off = await runners.next_reporter(other_than=frozen)
    runners.processes[frozen].send_signal(signal.SIGCONT)
    for relay in runners.relays[cut_off]:
        relay.flowing.clear()
    killed = await runners.next_reporter(other_than=cut_off)
    for relay in runners.relays[cut_off]:  # Its write, which was on its way, arrives now.
        relay.flowing.set()
    await runners.kill(killed)
    await runners.next_reporter(other_than=killed)


async def fail_servers(cluster, runners):
    async def leader():
        await cluster.wait_until_healthy()
        return (await wait_for_leader(cluster)).server_id

    await cluster.servers[killed := await leader()].kill()
    await runners.next_reporter()
    await cluster.restart([killed])
    (frozen := cluster.servers[await leader()]).send(signal.SIGSTOP)
    await runners.next_reporter()
    frozen.send(signal.SIGCONT)
    isolated = [await leader()]
    cluster.links.block(isolated, cluster.servers)
    cluster.links.block(cluster.servers, isolated)
    await runners.next_reporter()
    cluster.links.repair()


def test_each_period_has_at_most_one_report_and_runners_never_interleave(tmp_path):
    async def main():
        async with ChaosCluster(tmp_path, Random(0)) as cluster, AsyncExitStack() as stack:
            await cluster.bootstrap(3)
            addresses = ",".join(cluster.operator_addresses().values())
            client = await aconnect(addresses, timeout_s=DEADLINE_S, decode_responses=True)
            runners = Runners(stack, cluster, await stack.enter_async_context(client))
            for _ in range(2):
                await runners.start()
            await fail_runners(runners)
            await fail_servers(cluster, runners)
            return await runners.reports()

    periods, tokens, _ = zip(*run(main(), limit_s=180), strict=True)
    assert list(periods) == sorted(set(periods))
    assert list(tokens) == sorted(tokens)
    assert len(set(tokens)) >= 4
