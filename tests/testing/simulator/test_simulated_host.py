"""The process of a simulated server."""

from tfraft.testing.simulator.plan import draw_plan
from tfraft.testing.simulator.trace import Trace
from tfraft.testing.simulator.world import World


def test_pause_ends_with_a_node_that_stops_in_order():
    world = World(draw_plan(1), Trace())
    world.begin()
    try:
        host = world.hosts["s1"]
        host.pause()
        host.halt()
        assert not host.paused
    finally:
        world.end()
