"""Which servers had a part in an answer. This needs no knowledge of the design of the messages.

A server has heard of a request if a chain of messages leads from the request to it. An answer can depend only on
servers from which such a chain leads back to the one that answers. If the others are a majority, they could have gone
on without noticing anything: a write could be lost, and a read could be stale. The same holds for the servers that have
saved something since they heard of a write, because all servers can crash at once. So this is a necessary condition for
any correct design, and it shows a mistake at the first answer, without the faults that would turn it into harm.

What a server or a message knows is a set of bits in an integer. Each request has one bit that says that it exists, one
for each server that has heard of it, and one for each that has saved since.
"""

from collections.abc import Sequence

from tfraft.course.final.symptoms import (
    EARLY_READ,
    EARLY_WRITE,
    FOLLOWER_DOES_NOT_SAVE,
    LEADER_DOES_NOT_SAVE,
    UNSAVED_WRITE,
    SeenSymptom,
)
from tfraft.course.progress import listed


class Witnesses:
    """The layout of the bits for a cluster of these servers."""

    def __init__(self, names: Sequence[str]) -> None:
        self._names = names
        self._width = 1 + 2 * len(names)
        self._heard = {name: 1 + place for place, name in enumerate(names)}
        self._saved = {name: 1 + len(names) + place for place, name in enumerate(names)}
        self._requests = 0

    def of_request(self, place: int) -> int:
        """What the request with this place in the history knows."""
        bit = 1 << (self._width * place)
        self._requests |= bit
        return bit

    def after_hearing(self, name: str, knows: int) -> int:
        """What a server knows that has just learned this."""
        return knows | (knows & self._requests) << self._heard[name]

    def after_saving(self, name: str, knows: int) -> int:
        """What a server knows after a save."""
        return knows | (knows & self._requests) << self._saved[name]

    def violation(self, server: str, place: int, knows: int, is_read: bool) -> SeenSymptom | None:
        """What is wrong if a server with this knowledge answers a request."""
        bits = knows >> (self._width * place)
        heard, saved = ([name for name, bit in ones.items() if bits >> bit & 1] for ones in (self._heard, self._saved))
        # Exactly half is enough here, because the other half cannot elect a leader.
        if 2 * len(heard) < len(self._names):
            facts = f"as far as it can know, {_only(heard)} has heard of it"
            return SeenSymptom(EARLY_READ if is_read else EARLY_WRITE, facts)
        if not is_read and 2 * len(saved) < len(self._names):
            advice = FOLLOWER_DOES_NOT_SAVE if server in saved else LEADER_DOES_NOT_SAVE if saved else ""
            return SeenSymptom(UNSAVED_WRITE, f"as far as it can know, {_only(saved)} has saved it", advice)
        return None


def _only(names: list[str]) -> str:
    return f"no server but {listed(names)}" if names else "no server"
