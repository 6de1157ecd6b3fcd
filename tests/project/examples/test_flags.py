"""The feature flags of `examples/flags` in a real web server, under crashes, pauses and partitions."""

import asyncio
import json
import os
import signal
import socket
import sys
from contextlib import suppress
from itertools import count
from random import Random

import pytest

from tests.support.chaos_clusters import wait_for_leader
from tests.support.project import ROOT
from tests.support.recorder import eventually, run
from tfraft.testing.chaos.chaos_cluster import ChaosCluster

pytestmark = pytest.mark.process
pytest.importorskip("fastapi")


class WebServer:
    """The example. Its port stays open between its processes."""

    def __init__(self, listener, cluster):
        self.listener, self.process = listener, None
        self.environ = {**os.environ, "CLUSTER": ",".join(cluster.operator_addresses().values())}

    async def start(self):
        descriptor = self.listener.fileno()
        words = "-m", "uvicorn", "--app-dir", ROOT / "examples" / "flags", "--log-level", "warning", "flags:app"
        self.process = await asyncio.create_subprocess_exec(
            sys.executable, *words, "--fd", str(descriptor), env=self.environ, pass_fds=[descriptor]
        )

    async def kill(self):
        self.process.kill()
        await self.process.wait()

    async def lines(self, request, *headers):
        """The lines of the response."""
        reader, writer = await asyncio.open_connection(*self.listener.getsockname())
        try:
            writer.write("\r\n".join([f"{request} HTTP/1.0", *headers, "", ""]).encode())
            with suppress(ConnectionError):
                async for line in reader:
                    yield line.decode().strip()
        finally:
            writer.close()


async def browse(web, events):
    """Collect events as an EventSource does, which connects again with the last id."""
    headers, event_id = [], None
    for _ in range(10):
        async for line in web.lines("GET /events", *headers):
            name, _, value = line.partition(": ")
            if name == "id":
                event_id = value
            elif name == "data":
                events.append(json.loads(value))
                headers = [f"Last-Event-ID: {event_id}"]


def test_browser_gets_each_change_once_and_in_order_under_crashes_pauses_and_partitions(tmp_path):
    events, numbers = [], count(1)

    async def change(web):
        for _ in range(3):
            number = next(numbers)
            response = [line async for line in web.lines(f"PUT /flags/level/{number}")]
            assert response[0].endswith("200 OK")
        await eventually(lambda: events and events[-1]["value"] == str(number))

    async def leader_of(cluster):
        await cluster.wait_until_healthy()
        return (await wait_for_leader(cluster)).server_id

    async def story(cluster, web):
        await eventually(lambda: events)
        await change(web)
        await cluster.servers[killed := await leader_of(cluster)].kill()
        await change(web)
        await cluster.restart([killed])
        (paused := cluster.servers[await leader_of(cluster)]).send(signal.SIGSTOP)
        await change(web)
        paused.send(signal.SIGCONT)
        isolated = [await leader_of(cluster)]
        cluster.links.block(isolated, cluster.servers)
        cluster.links.block(cluster.servers, isolated)
        await change(web)
        cluster.links.repair()
        await web.kill()
        await cluster.remote.set("flags:level", next(numbers))
        await web.start()
        await change(web)

    async def main(listener):
        async with ChaosCluster(tmp_path, Random(0)) as cluster:
            await cluster.bootstrap(3)
            await cluster.remote.set("flags:level", 0)
            web = WebServer(listener, cluster)
            await web.start()
            browser = asyncio.create_task(browse(web, events))
            try:
                await story(cluster, web)
            finally:
                browser.cancel()
                await web.kill()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        run(main(listener), limit_s=180)
    assert events[0]["contents"] == {"flags:level": "0"}
    assert [(event["kind"], event["value"]) for event in events[1:]] == [("changed", str(n)) for n in range(1, 17)]
