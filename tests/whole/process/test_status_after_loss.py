"""STATUS, when servers have only just ended."""

import asyncio
import json
import signal
import time

import pytest

from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import CALM, Site
from tfraft.cli.output.json_lines import JsonOutput
from tfraft.cli.prompt.event_watcher import EventWatcher
from tfraft.cli.prompt.verb import Context
from tfraft.cli.prompt.verbs.status import status
from tfraft.cli.prompt.verbs.table import VERBS
from tfraft.clusters.remote.cluster import RemoteCluster

pytestmark = [pytest.mark.process, pytest.mark.slow]


def test_status_just_after_the_loss_of_the_majority_says_no_quorum(tmp_path):
    async def status_after_the_end_of(servers):
        lines = []
        output = JsonOutput(lines.append)
        for server in servers:
            server.end(signal.SIGKILL)
        async with RemoteCluster([site.address("n1")]) as cluster:
            await status(Context(cluster, output, EventWatcher(time.time()), VERBS, DEADLINE_S), [])
        output.end()
        return json.loads(lines[0])["text"]

    with Site(tmp_path) as site:
        site.found("n1", CALM)
        followers = [site.serve(server, "--join", site.address("n1"), CALM) for server in ("n2", "n3")]
        site.wait_for_voters("n1", "n2", "n3")
        assert asyncio.run(status_after_the_end_of(followers)).startswith("no quorum")
