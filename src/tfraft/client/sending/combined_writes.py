"""Sends a batch of writes (see `combining.py`) as one TF.EACH, with one sequence number.

The session executes it once, and stores all replies. A call that has ended is never executed by a later attempt: its
place is then taken by `NO_EFFECT`. So `OutcomeUnknown.retry` sends only that, under the number of the batch. If the
batch was executed, the call finds its reply in the stored response. Otherwise the batch never will be, and the call is
sent again as a new write.
"""

from functools import partial
from typing import Final

import msgspec

from tfraft.client.encoded_command import encode
from tfraft.client.retry import Result, WriteOutcome, result_or_raise, verdict_of
from tfraft.client.sending.combining import Batch, Outcomes
from tfraft.client.sending.leader_search import Deadline
from tfraft.client.sending.retry_unknown import Retries
from tfraft.client.sending.session_writes import SessionWrites
from tfraft.client.sending.write import Write
from tfraft.core.requests import Answer, AnswerStatus
from tfraft.errors import OutcomeUnknown, Refused

NO_EFFECT: Final = encode([b"DBSIZE"])
_NO_BATCH: Final = (b":", b"-")
"""How the reply to `NO_EFFECT` begins, and the error of a custom state machine that lacks TF.EACH."""
_replies_in: Final = msgspec.msgpack.Decoder(list[bytes]).decode


async def send_batch(sender: SessionWrites, batch: Batch) -> Outcomes:
    """Execute the writes of `batch` once."""
    whole = Write(NO_EFFECT, revise=partial(_together, batch))
    await sender.send([whole], Deadline(batch.timeout_s))
    if isinstance(result := whole.result, bytes):
        return _outcomes(result, len(batch.commands))
    if isinstance(result, Refused):
        return [None] * len(batch.commands)
    whole.revise, retries = None, sender.new_retries(batch.timeout_s)
    return [Retry(sender, retries, whole, *call).result_of(whole) for call in enumerate(batch.commands)]


def _together(batch: Batch) -> bytes:
    calls = zip(batch.commands, batch.futures, strict=True)
    return encode([b"TF.EACH", *(NO_EFFECT if future.cancelled() else command for command, future in calls)])


def _outcomes(response: bytes, count: int) -> list[bytes | None]:
    """The reply to each of at least `count` writes; None for those that had no room or no time left in their batch."""
    if response.startswith(_NO_BATCH):
        return [None] * count
    return [
        None if reply[:1] == b"-" and verdict_of(Answer(AnswerStatus.OK, reply)) is WriteOutcome.NOT_EXECUTED else reply
        for reply in _replies_in(response)
    ]


class Retry:
    """Implements `retry` for the `command` at `position` in the batch `whole`."""

    def __init__(self, sender: SessionWrites, retries: Retries, whole: Write, position: int, command: bytes) -> None:
        self._send = sender.send
        self._retries = retries
        self._whole = whole
        self._position = position
        self._alone = Write(command)

    def result_of(self, write: Write) -> Result:
        """The result of the batch or of the new write, with this retry if it is not final."""
        result = write.result
        if isinstance(result, OutcomeUnknown) and not write.is_settled:
            self._retries.offer(result, self._resume)
        return result

    async def _resume(self, timeout_s: float) -> bytes:
        deadline = Deadline(timeout_s)
        await self._send([self._whole], deadline, is_retry=True)
        result = self.result_of(self._whole)
        if isinstance(result, OutcomeUnknown):
            raise result
        if isinstance(result, bytes) and (reply := self.own_reply(result, self._position)) is not None:
            return reply
        await self._send([self._alone], deadline, is_retry=True)
        return result_or_raise(self.result_of(self._alone))

    def own_reply(self, response: bytes, position: int) -> bytes | None:
        """The reply to this write in the stored response of its batch; None if it was not executed."""
        return _outcomes(response, position + 1)[position]
