"""Receipt: what is known about the log entry of one command, for callers that show its way through the cluster."""

from collections.abc import Callable

from tfraft.client.retry import RequestOutcome
from tfraft.client.sending.session import ClientSession
from tfraft.client.sending.write import Write
from tfraft.core.requests import ClientRequest


class Receipt:
    """Filled in while a command is executed. Call `on_entry` with the index and term of each entry that is found."""

    def __init__(self, on_entry: Callable[[int, int], None]) -> None:
        self.on_entry = on_entry
        self.numbers: tuple[int, int] | None = None
        """The client id and the sequence number of the latest attempt, which its entry contains (§6.3)."""
        self.attempts = 0
        self.answered_index = 0
        """The entry that has answered the command. After several attempts, an earlier one may have executed it."""


class WriteWithReceipt(Write):
    """A write that records its attempts in `receipt`."""

    def __init__(self, command: bytes, receipt: Receipt) -> None:
        super().__init__(command, revise=self._count_attempt)
        self._receipt = receipt

    def _count_attempt(self) -> bytes:
        self._receipt.attempts += 1
        return self.command

    def first_request(self, session: ClientSession, *, in_order: bool) -> ClientRequest:
        request = super().first_request(session, in_order=in_order)
        self._receipt.numbers = request.client_id, request.sequence_num
        return request

    def next_request(self) -> ClientRequest:
        self._count_attempt()  # A retry does not call `revise`.
        return super().next_request()

    def take(self, outcome: RequestOutcome) -> None:
        self._receipt.answered_index = outcome.answer.index
        super().take(outcome)
