"""A drill in which a follower returns behind a narrow link, and fills it with what it has missed.

Each message then takes longer than the leader's timeouts. A leader that takes it for lost, and sends it again, delays
the follower more and more (see `core/progress.py`). Random runs cannot show this: those with full links have no faults,
and the others have only a few kilobytes of data.
"""

from typing import Final

from tfraft.core.requests import ClientRequest
from tfraft.store import codec
from tfraft.testing.simulator.plan import FaultKind, PlannedFault
from tfraft.testing.simulator.simulated_host import SimulatedHost
from tfraft.testing.simulator.violation import Violation
from tfraft.testing.simulator.world import World

WRITES: Final = 75
VALUE: Final = bytes(20_000)
MISSED_BYTES: Final = WRITES * len(VALUE)
"""More than one AppendEntries can carry."""
BYTES_PER_S: Final = 250_000
"""A piece of a snapshot takes two election timeouts."""
DOWN_S: Final = 3.0
"""The writes take all but the last second of this time. In that second, the leader may compact its log."""
ALLOWED_BYTES: Final = 1.5 * MISSED_BYTES
"""This leaves room for heartbeats, the writes of other clients, and a copy of one piece."""
DRILL_S: Final = DOWN_S + ALLOWED_BYTES / BYTES_PER_S
CATCHES_UP: Final = "a follower catches up at the speed of its link"


def return_behind_narrow_link(world: World, leader: SimulatedHost, follower: SimulatedHost) -> None:
    """Crash `follower` now, and check it after `DRILL_S`. It needs a snapshot if the plan keeps no entries."""
    loop = world.loop
    link = world.network.link(leader.server_id, follower.server_id)
    assert leader.node is not None, "a drill starts with a leader"

    def narrow() -> None:
        link.bytes_per_s = BYTES_PER_S
        loop.call_later(DRILL_S - DOWN_S, check, link.sent_bytes, leader.raft.commit_index)

    def check(sent_before_bytes: int, missed_index: int) -> None:
        link.bytes_per_s = None
        sent_bytes = link.sent_bytes - sent_before_bytes
        if world.service.is_on and (sent_bytes > ALLOWED_BYTES or follower.raft.last_applied < missed_index):
            progress = f"has applied {follower.raft.last_applied} of {missed_index} entries"
            facts = f"{follower.server_id} lacked {MISSED_BYTES:,} bytes, was sent {sent_bytes:,}, and {progress}"
            raise Violation(CATCHES_UP, facts)

    world.fault_injector.inject(PlannedFault(FaultKind.CRASH, (follower.server_id,), DOWN_S))
    for number in range(WRITES):
        write = ClientRequest(codec.encode([b"SET", b"missed %d" % number, VALUE]))
        loop.call_later((DOWN_S - 1) * number / WRITES, world.request_checker.send, leader, write, lambda answer: None)
    loop.call_later(DOWN_S - 0.9, leader.call, "snapshot", leader.node.take_snapshot, lambda snapshot: None)
    loop.call_later(DOWN_S, narrow)
