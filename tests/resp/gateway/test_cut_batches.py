"""Scripts of several requests that do not fit into one entry continue in the next, before all later writes."""

from functools import partial

import pytest

from tests.resp import gateway_lab
from tests.support.recorder import eventually, run_virtually
from tests.support.script_lab import Leader
from tfraft.node.service import scripts
from tfraft.store import Store, codec, replies
from tfraft.store.envelope import CommandEnvelope
from tfraft.store.transactions import transaction

COUNT = codec.encode([b"INCR", b"n"])
SCRIPT = codec.encode([b"EVAL", b"return {redis.call('INCR', 'n'), ('x'):rep(1500)}", b"0"])


@pytest.mark.lua
@pytest.mark.parametrize("at_leader", [True, False])
def test_all_writes_succeed_once_and_in_order(monkeypatch, at_leader):
    monkeypatch.setattr(gateway_lab, "RecordingMachine", Store)
    monkeypatch.setattr(scripts, "MAX_ENTRY_BYTES", (1 << 20) + 8000)
    monkeypatch.setattr(scripts, "SHARED_BYTES", 4000)
    commands, answers = [SCRIPT, COUNT] * 10, {}

    async def story():
        async with gateway_lab.three_gateways() as lab:
            leader = await lab.leader()
            await eventually(lambda: all(node.service.version.is_newest for node in lab.nodes.values()))
            gateway = next(one for name, one in lab.gateways.items() if (name == leader) is at_leader)
            for place, command in enumerate(commands * 2):
                gateway.write([command], partial(answers.__setitem__, place))
                if place == len(commands):
                    gateway._batcher.flush()
            await eventually(lambda: len(answers) == 2 * len(commands))

    run_virtually(story())
    parsed = [replies.parse(answers[place].response) for place in sorted(answers)]
    assert [reply[0] if isinstance(reply, list) else reply for reply in parsed] == list(range(1, len(answers) + 1))


def test_a_long_transaction_is_searched_only_once_for_a_cut(monkeypatch):
    searches = []
    monkeypatch.setattr(scripts, "SHARED_BYTES", 4000)
    monkeypatch.setattr(scripts, "apart", lambda command: searches.append(command) or [command])
    monkeypatch.setattr("tests.support.script_lab.CommandEnvelope", partial(CommandEnvelope, in_order=True))
    assert len(replies.parse(Leader().apply(codec.encode(transaction([], [SCRIPT] * 20))))) == 20
    assert len(searches) == 1
