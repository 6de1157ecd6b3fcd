"""The order in which the batcher sends the writes that it has unbatched.

Connections alternate (see `node/admission/fairness.py`), with one exception: no write overtakes a conflicting one whose
client has ended its input. That client may have timed out, and its program may have sent the later write instead.
"""

from collections import defaultdict
from dataclasses import dataclass
from itertools import accumulate, dropwhile

from tfraft.core.requests import Caller
from tfraft.node.admission.window import LARGE_WRITE_BYTES
from tfraft.node.service.load.costs import may_take_long
from tfraft.ports import OnAnswer
from tfraft.store import codec
from tfraft.store.written_keys import EVERY_KEY, WrittenKey, written_keys

KnownKeys = dict[OnAnswer, set[WrittenKey]]
"""The keys of unanswered writes, by their callbacks. A bulk load is reordered many times, and decoded only once."""


@dataclass(slots=True, eq=False)
class UnsentWrite:
    """The arguments of a `WriteBatcher.write` that has not been executed."""

    commands: list[bytes]
    on_answer: OnAnswer
    values: int
    caller: Caller | None
    is_read: bool
    arrived_at: float
    """The `arrived_at` of its batch."""

    @property
    def size_bytes(self) -> int:
        return sum(map(len, self.commands))

    def is_slow(self) -> bool:
        if self.size_bytes >= LARGE_WRITE_BYTES:
            return True
        return any(map(may_take_long, self.commands))


def has_caller_far_back(writes: list[UnsentWrite], entry_bytes: int) -> bool:
    """Whether a caller has no write in the first two entries. That is rare after `in_rounds`."""
    ends = accumulate(write.size_bytes for write in writes)
    callers_in_front = {write.caller for write, end in zip(writes, ends, strict=True) if end <= 2 * entry_bytes}
    return any(write.caller not in callers_in_front for write in writes)


def in_rounds(writes: list[UnsentWrite], entry_bytes: int) -> list[UnsentWrite]:
    """`writes` in rounds of about one entry, of which each caller gets an equal share, and at least one write."""
    earlier_bytes = dict.fromkeys((write.caller for write in writes), 0)
    rounds: defaultdict[int, list[UnsentWrite]] = defaultdict(list)
    for write in writes:
        number = earlier_bytes[write.caller] * len(earlier_bytes) // entry_bytes
        rounds[number].append(write)
        if write.caller is not None:  # Writes without a caller are never overtaken.
            earlier_bytes[write.caller] += write.size_bytes
    return [write for number in sorted(rounds) for write in rounds[number]]


def keep_conflicts_in_order(
    reordered: list[UnsentWrite], before: list[UnsentWrite], known_keys: KnownKeys
) -> list[UnsentWrite]:
    """`reordered`, with each write moved back behind those that it must not overtake. `before` has the former order."""
    callers = {write.caller for write in reordered}
    if len(callers) == 1 or not any(map(_has_left, callers)):
        return reordered
    places = {write: place for place, write in enumerate(reordered)}
    kept = [write for write in before if write in places]
    last_of_caller: dict[Caller, int] = {}
    last_of_key: dict[WrittenKey, int] = {}  # Only for clients that have left.
    for write in dropwhile(lambda write: not _has_left(write.caller), kept):
        if write.caller is None:
            continue
        keys = known_keys.get(write.on_answer)
        if keys is None:
            keys = {key for command in write.commands for key in written_keys(codec.decode(command))}
            known_keys[write.on_answer] = keys
        place = max(places[write], last_of_caller.get(write.caller, 0), _last_conflict(keys, last_of_key))
        places[write] = place
        last_of_caller[write.caller] = place
        if write.caller.has_left:
            last_of_key.update(dict.fromkeys(keys, place))
    return sorted(kept, key=lambda write: places[write])  # Writes with the same place keep their former order.


def _has_left(caller: Caller | None) -> bool:
    return caller is not None and caller.has_left


def _last_conflict(keys: set[WrittenKey], places: dict[WrittenKey, int]) -> int:
    if not keys:
        return 0
    if EVERY_KEY in keys:
        return max(places.values(), default=0)
    shared_keys = places.keys() & keys
    return max(places.get(key, 0) for key in (EVERY_KEY, *shared_keys))
