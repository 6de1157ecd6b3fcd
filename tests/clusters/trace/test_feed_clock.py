"""A trace continues while the wall clock is set back."""

import asyncio
import json
import time

from tfraft.clusters.trace.feed import Feed
from tfraft.node.reporting.status import Event, EventKind


class NoCluster:
    """A cluster without nodes, whose events the test provides."""

    members = ()

    def observe(self, on_event):
        self.emit = on_event

    def watch(self, on_step):
        return lambda: None


def test_steps_after_the_clock_was_set_back_are_delivered_immediately_and_in_order(monkeypatch):
    async def story():
        cluster, real_time = NoCluster(), time.time
        feed = Feed(cluster)
        following = feed.follow()
        for text, back_s in (("before", 0), ("after", 600)):
            monkeypatch.setattr(time, "time", lambda back_s=back_s: real_time() - back_s)
            cluster.emit(Event(time.time(), "n1", EventKind.VOTED, 1, text))
            async with asyncio.timeout(30):
                batch = await anext(following)
            yield json.loads(batch.lines[-1])
        await following.aclose()

    async def steps():
        return [step async for step in story()]

    before, after = asyncio.run(steps())
    assert (before["text"], after["text"]) == ("before", "after")
    assert before["t"] < after["t"]
