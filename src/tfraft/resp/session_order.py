"""Keeps SESSION RUN in the order of its connection.

Any write may be refused and then sent again, and only its own session can keep a later write from overtaking it. Plain
writes are in the session of the node. So a connection waits for its open requests before it changes sessions.

RUNs with rising numbers need not wait for each other, which makes a pipeline of them 40 times faster. Their first
attempts are not `in_order`, because connections may share a session, and clients repeat old numbers. See
`PendingRequest.prepare_repetition` for later attempts.
"""

from dataclasses import dataclass, replace
from typing import Final

from tfraft.core.requests import Answer
from tfraft.resp.reply_queue import ReplySlot
from tfraft.store.transactions import replies_in

_TWO_REPLIES: Final = b"\x92"
"""The first byte of the reply to a TF.EACH of two commands, and of no reply in RESP."""


@dataclass(slots=True)
class SessionRun:
    """A request in the session of a client. It `is_followed` if its connection has sent the next one meanwhile."""

    number: int
    slot: ReplySlot
    is_followed: bool = False

    def on_answer(self, answer: Answer) -> None:
        """Pass on the answer. The first attempt may have had a mark for tracking, even if this one has none."""
        if answer.response.startswith(_TWO_REPLIES):  # The first is the reply to the mark.
            answer = replace(answer, response=replies_in(answer.response)[1])
        self.slot.on_write(answer)
