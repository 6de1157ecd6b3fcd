"""Keeps each SESSION RUN (see `commands/sessions.py`) in order with the other requests of its connection.

Any write may be refused and then sent again. Only a session can keep later writes from overtaking it, and only writes
in the same session. Plain writes are sent in the session of the node. So a connection waits for its open requests
before it switches between plain writes and RUNs.

RUNs with rising numbers need not wait for each other, which makes a pipeline of them 40 times faster. Their first
attempts do not have the flag `in_order`, because connections may share a session, and clients repeat old numbers. See
`PendingRequest.prepare_repetition` for later attempts.
"""

from dataclasses import dataclass, replace
from typing import Final

from tfraft.core.requests import Answer
from tfraft.resp.reply_queue import ReplySlot
from tfraft.support.batch_format import replies_in

_TWO_REPLIES: Final = b"\x92"
"""The first byte of the reply to a batch (TF.EACH) of two commands. No RESP reply starts with this byte."""


@dataclass(slots=True)
class SessionRun:
    """One SESSION RUN. `is_followed` is set once its connection has sent the next RUN."""

    number: int
    slot: ReplySlot
    is_followed: bool = False

    def on_answer(self, answer: Answer) -> None:
        """Pass the answer to the slot, without the reply to a client tag (see `TrackedKeys.client_tag`).

        A stored response may include such a reply even if this attempt has no client tag, because the first attempt had
        one."""
        if answer.response.startswith(_TWO_REPLIES):  # The first of the two replies is that of the tag.
            answer = replace(answer, response=replies_in(answer.response)[1])
        self.slot.on_write(answer)
