"""The session in which a node sends the writes of its Redis clients (§6.3).

It makes a write safe to retry when the leader has failed or the node has lost its leadership, and the outcome is
unknown: the state machine executes each sequence number once, and answers a repeated one with the stored response. All
clients of a node share one session. It is opened for the first write, and again after it has expired.

The state machine stores the responses from `lowest_unanswered` on, at most 1,024 of them and 1 MiB, and refuses further
requests until that number rises. No later write may then overtake a refused one. So the number rises only while no
request is in flight: everything after a refused request is refused too, and all of it is queued again in order first.
"""

from collections import OrderedDict
from collections.abc import Callable
from typing import TYPE_CHECKING, Final

from tfraft.client.session import MAX_UNANSWERED
from tfraft.core.requests import Answer, AnswerStatus, ClientCall, ClientRequest, RegisterClient
from tfraft.ports import OnAnswer

if TYPE_CHECKING:
    from tfraft.resp.gateway.leader_queue import PendingRequest

STORED_BYTES: Final = 512 * 1024
"""The session pauses after this many bytes of responses, well before the state machine refuses requests."""


MAX_EXPIRATIONS: Final = 3
"""After this many sessions in a row have expired unused, the cluster evidently keeps too few sessions for all its
clients."""


class WriteSession:
    """Assigns sequence numbers to writes. `register` opens a session; `on_resume` is called when a paused one may
    continue.

    While `must_pause` is set, no request may be sent in the session until `renew` returns True."""

    __slots__ = (
        "_client_id",
        "_expirations",
        "_is_opening",
        "_lowest",
        "_next",
        "_on_resume",
        "_register",
        "_stored_bytes",
        "_unanswered",
        "must_pause",
    )

    def __init__(self, register: Callable[[RegisterClient, OnAnswer], None], on_resume: Callable[[], None]) -> None:
        self._register = register
        self._on_resume = on_resume
        self._client_id = 0
        self._is_opening = False
        self._expirations = 0
        self._next = self._lowest = 1
        self._stored_bytes = 0
        # The first number is the lowest. See `ClientSession` for why this is not a plain dict.
        self._unanswered: OrderedDict[int, None] = OrderedDict()
        self.must_pause = True

    def renew(self) -> bool:
        """Make room for further requests; none may be in flight. Returns False if the session is not open yet."""
        if not self._client_id:
            self._open()
            return False
        self._lowest = next(iter(self._unanswered), self._next)
        self._stored_bytes = 0
        self.must_pause = False
        return True

    def request_for(self, pending: "PendingRequest") -> ClientCall:
        """The request to send for `pending`. A write that does not come from a session gets a number in this one, and
        keeps it when it is sent again."""
        request, sent = pending.request, pending.in_session
        if type(request) is not ClientRequest or request.client_id:
            return request
        if sent is not None and sent.client_id == self._client_id:
            number = sent.sequence_num
        elif sent is not None and pending.maybe_executed:
            return sent  # Its session has expired. In this one, it could be executed a second time.
        else:
            number = self._next
            self._next += 1
            self._unanswered[number] = None
            if self._next - self._lowest >= MAX_UNANSWERED:
                self.must_pause = True
            pending.session = self
        pending.in_session = ClientRequest(request.command, self._client_id, number, self._lowest)
        return pending.in_session

    def answered(self, request: ClientRequest, response: bytes = b"") -> None:
        """Note that `request` will not be sent again."""
        if request.client_id != self._client_id:
            return
        del self._unanswered[request.sequence_num]
        self._expirations = 0
        self._stored_bytes += len(response)
        if self._stored_bytes >= STORED_BYTES:
            self.must_pause = True
        if self.must_pause:
            self._on_resume()

    def expired(self, request: ClientRequest) -> bool:
        """Note that the session of `request` has expired; the next write opens another.

        Returns False if opening further sessions seems useless."""
        if request.client_id == self._client_id:
            self._client_id = 0
            self._expirations += 1
            self._unanswered.clear()
            self.must_pause = True
        return self._expirations < MAX_EXPIRATIONS

    def _open(self) -> None:
        if not self._is_opening:
            self._is_opening = True
            self._register(RegisterClient(), self._opened)

    def _opened(self, answer: Answer) -> None:
        self._is_opening = False
        if answer.status is AnswerStatus.OK:
            self._client_id = int(answer.response)
            self._next = self._lowest = 1
        self._on_resume()
