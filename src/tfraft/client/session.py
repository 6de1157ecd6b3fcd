"""The client's side of a session (§6.3): assigns sequence numbers, and tracks unanswered requests."""

from collections import OrderedDict
from collections.abc import Container, Iterator, Sequence
from contextlib import contextmanager
from typing import Final

from tfraft.core.requests import ClientRequest

MAX_UNANSWERED: Final = 1000
"""Maximum distance to the lowest unanswered request. The store keeps the responses to a few more requests than this."""
IDLE_S: Final = 1800.0
"""A session that was unused for this long, half of its default lifetime, is replaced before the next write. If that
write met a change of leaders and then found its session expired, its outcome would be unknown."""


class ClientSession:
    """The open session `client_id` in the cluster `cluster_id`. Any number of requests may be active."""

    def __init__(self, client_id: int, cluster_id: str = "") -> None:
        self.client_id = client_id
        self.cluster_id = cluster_id
        self._sequence_num = 0
        # Numbers only grow, so the first key is the lowest. A plain dict takes more and more time to find its first
        # key, because it has to skip the places of deleted ones.
        self._unanswered: OrderedDict[int, None] = OrderedDict()
        self._reserved: set[int] = set()

    def has_room(self, count: int) -> bool:
        """Whether `count` further requests can be sent without waiting for the lowest unanswered one."""
        if not self._unanswered:
            return True
        return self._sequence_num + count - next(iter(self._unanswered)) <= MAX_UNANSWERED

    def begin(self, command: bytes, in_order: bool = False) -> ClientRequest:
        """The request for `command`. It may be sent repeatedly until `end`, but not after it, unless it is kept."""
        number = self._sequence_num = self._sequence_num + 1
        self._unanswered[number] = None
        return ClientRequest(command, self.client_id, number, next(iter(self._unanswered)), in_order)

    def end(self, request: ClientRequest) -> None:
        """Let the store forget the response to `request`, unless it is kept."""
        if request.sequence_num not in self._reserved:
            del self._unanswered[request.sequence_num]

    def lowest_besides(self, answered: Container[int]) -> int | None:
        """The lowest unanswered number, apart from those that are `answered`; None if it is kept, and never rises."""
        lowest = next(number for number in self._unanswered if number not in answered)
        return None if lowest in self._reserved else lowest

    @contextmanager
    def requests(self, commands: Sequence[bytes]) -> Iterator[list[ClientRequest]]:
        """Requests for `commands`, which end with the block. They are never executed out of order."""
        requests = [self.begin(command, len(commands) > 1) for command in commands]
        try:
            yield requests
        finally:
            for request in requests:
                self.end(request)

    def keep(self, request: ClientRequest) -> None:
        """Permit sending `request` again as long as the session exists.

        The session must then not be used for new requests: the store keeps all responses from this one on, and refuses
        requests when these are too many or too large."""
        self._reserved.add(request.sequence_num)
