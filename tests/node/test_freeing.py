"""Large values are freed in steps, and counted."""

import asyncio
from collections import deque
from functools import partial

from tfraft.node.service.freeing import MAX_PENDING, LazyFreeing
from tfraft.store import Store, codec
from tfraft.store.state.buckets import FREED_AT_ONCE


def test_only_what_takes_several_steps_is_counted():
    store, soon = Store(), deque()
    freeing = LazyFreeing(lambda *call: soon.append(partial(*call)))
    store.free_in_steps(freeing.free)
    members = [b"%d" % number for number in range(2 * FREED_AT_ONCE)]
    for words in ([b"SADD", b"large", *members], [b"DEL", b"large"], [b"SET", b"small", b"1"], [b"FLUSHALL"]):
        store.apply(codec.encode(words))
    assert (freeing.pending, freeing.done) == (1, 0)
    while soon:
        soon.popleft()()
    assert (freeing.pending, freeing.done) == (0, 1)


def test_few_values_wait_however_many_are_replaced_in_one_turn():
    store, freeing = Store(), LazyFreeing(lambda *call: None)
    store.free_in_steps(freeing.free)
    store.apply(codec.encode([b"SADD", b"large", *(b"%d" % number for number in range(2 * FREED_AT_ONCE))]))
    for _ in range(11):
        store.apply(codec.encode([b"COPY", b"large", b"copy", b"REPLACE"]))
    assert (freeing.pending, freeing.done) == (MAX_PENDING, 10 - MAX_PENDING)


def test_all_steps_run_at_once_if_the_loop_is_closed():
    loop = asyncio.new_event_loop()
    loop.close()
    freeing = LazyFreeing(loop.call_soon)
    steps = iter([None] * 3)
    freeing.free(steps)
    assert (list(steps), freeing.pending) == ([], 0)
