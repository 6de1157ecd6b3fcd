"""Property: a draft gives the replies of the real store without changing it, and effects reproduce their script."""

import random

import pytest

from tests.properties.test_replicas import OTHERS, RARE_WRITES, READS, WAITING, WRITES, command, words_of
from tests.support.script_lab import Leader
from tfraft.store import Store, codec, draft
from tfraft.store.types import chunks, member_index, sorted_set_value
from tfraft.support.batch_format import join_commands

CALL_ALL = "local all = {} for i, words in ipairs(cmsgpack.unpack(ARGV[1])) do all[i] = redis.pcall(unpack(words)) end "


@pytest.fixture(autouse=True)
def small_is_large(monkeypatch):
    monkeypatch.setattr(draft, "OVERLAID_FROM", 3)
    monkeypatch.setattr(chunks, "MAX_ITEMS", 4)
    monkeypatch.setattr(member_index, "INDEXED_FROM", 4)
    monkeypatch.setattr(sorted_set_value, "MAX_PACKED", 3)


def any_command(chance):
    """A random command of the log, encoded. One in five lets a client wait, or ends that."""
    ticket = OTHERS["ticket"](chance).encode()
    block = [b"TF.BLOCK", *words_of(chance, chance.choice(WAITING)), ticket, b"1", chance.choice([b"<=1", b">=1"])]
    return codec.encode(chance.choices([command(chance), block, [b"TF.RETURN", ticket]], [16, 3, 1])[0])


def whole(store):
    """Unlike a digest, a snapshot includes the order of keys and members."""
    return b"".join(store.snapshot())


@pytest.mark.ci
@pytest.mark.parametrize("seed", range(4))
def test_a_draft_behaves_like_the_store_and_leaves_it_unchanged(seed):
    chance, store, time_ms = random.Random(seed), Store(), 1000
    for _ in range(40):
        time_ms += chance.choice([0, 1, 100, 2000])
        commands = [any_command(chance) for _ in range(chance.randrange(1, 60))]
        before, drafted = whole(store), store.draft(time_ms)
        replies = [drafted.apply(each) for each in commands]
        assert whole(store) == before
        store.advance(time_ms)
        assert [store.apply(each) for each in commands] == replies


@pytest.mark.ci
@pytest.mark.parametrize("seed", range(3))
def test_only_the_effects_of_finished_scripts_reach_another_server(seed):
    chance, leader, follower = random.Random(seed), Leader(tick_s=0.001, script_time_limit_s=0.1), Store()

    def script(ending):
        templates = chance.choices([*WRITES * 3, *READS, *RARE_WRITES], k=10)
        calls = [words_of(chance, template) for template in templates]
        packed = bytes([0x90 + len(calls)]) + b"".join(
            bytes([0x90 + len(words)]) + b"".join(bytes([0xA0 + len(word)]) + word for word in words) for words in calls
        )
        return codec.encode([b"EVAL", (CALL_ALL + ending).encode(), b"0", packed])

    for step in range(20):
        for store in (leader.store, follower):
            store.advance(1000 + 100 * step)
        before = whole(leader.store)
        assert b"was stopped" in leader.apply(script("while true do end"))
        assert whole(leader.store) == before
        parts = [script("return all"), any_command(chance), script("while true do end"), script("return all")]
        reply = leader.apply(join_commands(parts))
        assert codec.decode(reply)[-1].startswith(b"*")
        assert follower.apply(leader.log[-1]) == reply
    assert whole(follower) == whole(leader.store)
