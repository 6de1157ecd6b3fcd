"""A kind of message that a learner adds to the core needs no change in `trace/`."""

import subprocess
import sys

import pytest

# Tables are derived from `Message` on import, so this needs a process of its own.
PROGRAM = """
from tfraft.core import messages
from tfraft.support.record import record

@record
class Ping:
    term: int
    server_id: str

messages.Request |= Ping
messages.Message |= Ping
messages.sender_of = lambda ping: ping.server_id

from tests.support.servers import server
from tfraft.core.raft import Raft
from tfraft.trace.rate_limit import StepRateLimit
from tfraft.trace.traced_raft import TracedRaft

Raft.receive = lambda raft, ping, now: raft.state.messages.append(("c", Ping(ping.term, "a")))
traced = TracedRaft(server(), lambda: 0.0, lambda step: print(step.action, step.message.kind), StepRateLimit(1000))
traced.receive(Ping(0, "b"), 0.0)
traced.take_effects()
"""


@pytest.mark.slow
def test_added_message_is_traced_by_its_name_when_received_and_sent(pytestconfig):
    output = subprocess.check_output([sys.executable, "-c", PROGRAM], cwd=pytestconfig.rootpath, text=True)
    assert output.splitlines() == ["HandlePing Ping", "Ping Ping"]
