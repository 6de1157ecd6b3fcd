"""A keyspace event is published only if `notifications.py` knows its class."""

from contextlib import suppress

from bench.complexity import Data, all_cases
from tfraft.resp.notifications import _EVENTS
from tfraft.store.state.changes import FLUSHED, REPLACED


def test_each_event_of_a_command_has_a_class():
    data = Data(size=10)
    events = set()
    data._store.feed.listeners.append(lambda records: events.update(record[-1] for record in records))
    for case in all_cases():
        with suppress(RuntimeError):  # Some cases need larger data, or Lua.
            data.seconds_for(case, repetitions=1)
    assert events - set(b" ".join(_EVENTS.values()).split()) == {b"", FLUSHED, REPLACED}  # These are never published.
