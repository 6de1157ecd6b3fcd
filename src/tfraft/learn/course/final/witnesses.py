"""Finds the servers that took part in an answer. This works for any design of the messages.

A request has reached a server if a chain of messages leads from the request to that server. An answer can depend only
on servers from which such a chain leads back to the server that answers. If the other servers are a majority, they
could have continued on their own: a write could be lost, and a read could be stale. The same holds for the servers that
have saved something since a write reached them, because all servers can crash at once. So this is a necessary condition
for any correct design, and it shows a mistake at the first answer, without the faults that would turn it into harm.

The knowledge of a server is a set of bits in an integer, and each message carries that of its sender, like a vector
clock. Each request has one bit that says that it exists, one for each server that it has reached, and one for each
server that has saved since then.
"""

from collections.abc import Sequence

from tfraft.learn.course.final.symptoms import (
    EARLY_READ,
    EARLY_WRITE,
    FOLLOWER_DOES_NOT_SAVE,
    LEADER_DOES_NOT_SAVE,
    UNSAVED_WRITE,
    SeenSymptom,
)
from tfraft.support.sentences import join_names


class Witnesses:
    """The layout of the bits for a cluster of these servers."""

    def __init__(self, names: Sequence[str]) -> None:
        self._names = names
        self._width = 1 + 2 * len(names)
        self._reached = {name: 1 + position for position, name in enumerate(names)}
        self._saved = {name: 1 + len(names) + position for position, name in enumerate(names)}
        self._requests = 0

    def of_request(self, position: int) -> int:
        """Register the request at this position in the history, and return the bit that says that it exists."""
        bit = 1 << (self._width * position)
        self._requests |= bit
        return bit

    def after_receiving(self, name: str, knowledge: int) -> int:
        """The knowledge with one addition: all requests in it have reached this server."""
        return knowledge | ((knowledge & self._requests) << self._reached[name])

    def after_saving(self, name: str, knowledge: int) -> int:
        """The knowledge with one addition: this server has saved since the requests in it arrived."""
        return knowledge | ((knowledge & self._requests) << self._saved[name])

    def violation(self, server: str, position: int, knowledge: int, is_read: bool) -> SeenSymptom | None:
        """The symptom if a server with this knowledge answers the request too early, or else None."""
        bits = knowledge >> (self._width * position)
        reached = [name for name, bit in self._reached.items() if (bits >> bit) & 1]
        saved = [name for name, bit in self._saved.items() if (bits >> bit) & 1]
        # Exactly half is enough here, because the other half cannot elect a leader.
        if 2 * len(reached) < len(self._names):
            facts = f"as far as it can know, {_only(reached)} has heard of it"
            return SeenSymptom(EARLY_READ if is_read else EARLY_WRITE, facts)
        if not is_read and 2 * len(saved) < len(self._names):
            if server in saved:
                advice = FOLLOWER_DOES_NOT_SAVE
            elif saved:
                advice = LEADER_DOES_NOT_SAVE
            else:
                advice = ""
            return SeenSymptom(UNSAVED_WRITE, f"as far as it can know, {_only(saved)} has saved it", advice)
        return None


def _only(names: list[str]) -> str:
    return f"no server but {join_names(names)}" if names else "no server"
