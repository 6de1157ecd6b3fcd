"""Decides whether a write was executed (`verdict_of`), and whether a request may be sent again (`may_retry`); §6.3.

The rules are the same for the Python client and for a node that forwards the requests of its Redis clients:

* NOT_LEADER: the request was not executed and never will be. Any request may be sent again.
* TIMEOUT: the request may have been executed, or may still be. Only what `may_retry` allows is sent again: reads,
  registrations, and writes with a sequence number in a session, which the state machine executes once.
* FAILED: the state machine raised in the middle of the request. The request is not sent again, because a part of it
  could then be executed twice.
* A refusal applies only to the last attempt. If an earlier one ended with TIMEOUT, the outcome is unknown.
* SESSION_EXPIRED: a write is sent again in a new session, if no earlier attempt may have been executed.
* A session is full after 1 MiB of responses that are not acknowledged. A write that is refused for this reason is sent
  again later.
* OK: the response may still be an error reply. A script may have written before most kinds of error.
"""

from collections.abc import Sequence
from enum import Enum, auto
from typing import Final

import msgspec

from tfraft.core.causes import cause_of
from tfraft.core.requests import (
    Answer,
    AnswerStatus,
    ClientBatch,
    ClientQuery,
    ClientRequest,
    Consistency,
    NodeRequest,
    RegisterClient,
)
from tfraft.errors import (
    AFTER_WRITES,
    REFUSAL_REPLIES,
    Cause,
    CommandError,
    ExecutionFailed,
    OutcomeUnknown,
    Overloaded,
    Refused,
    SessionExpired,
    TfRaftError,
    Unavailable,
)
from tfraft.support.record import record

REFUSALS: Final = (AnswerStatus.REFUSED, AnswerStatus.SESSION_EXPIRED, AnswerStatus.OVERLOADED)
DEFINITE: Final = (AnswerStatus.OK, AnswerStatus.FAILED, *REFUSALS)
"""The statuses that end the search for a server: the request was executed or refused."""
NO_ANSWER: Final = Answer(AnswerStatus.NOT_LEADER)
"""The placeholder for a request that has not reached a server. NOT_LEADER means "not executed, try again"."""
_ANY_SERVER_CONSISTENCIES: Final = (Consistency.FOLLOWER, Consistency.STALE)

Result = bytes | TfRaftError
"""The response of the state machine, or the error."""
REPLACED: Final = Answer(AnswerStatus.SESSION_EXPIRED, reason="the cluster was replaced by a restored or recovered one")
"""The answer to a request that must not be sent to a new cluster (see `ClusterClient.follow`)."""
LOST_REPLIES: Final = (b"-ERR reply exceeds maximum allowed size", b"-BUSY too much is read at a time")
"""Error replies with these prefixes mean that the command was executed, but its real reply is lost."""
_LUA_COMMANDS: Final = (b"EVAL", b"EVALSHA", b"FCALL")


class WriteOutcome(Enum):
    """Whether a write was executed."""

    EXECUTED = auto()
    """At least in part."""
    NOT_EXECUTED = auto()
    """The write has changed nothing, and none of the attempts so far can still be executed."""
    UNKNOWN = auto()


def verdict_of(
    answer: Answer, maybe_executed: bool = False, *, in_order: bool = False, is_atomic: bool = False
) -> WriteOutcome:
    """Whether any attempt of a write was executed, given the last answer.

    `maybe_executed`: an earlier attempt had no answer. `in_order`: all attempts had the flag `ClientRequest.in_order`.
    `is_atomic`: the command changes nothing when it fails, like all commands of the store except Lua scripts."""
    match answer.status:
        case AnswerStatus.OK:
            reply = answer.response
            is_refusal = reply.startswith(REFUSAL_REPLIES) and not reply.endswith(AFTER_WRITES)
            has_failed = is_atomic and reply.startswith(b"-") and not reply.startswith(LOST_REPLIES)
            return WriteOutcome.NOT_EXECUTED if is_refusal or has_failed else WriteOutcome.EXECUTED
        case AnswerStatus.FAILED:
            return WriteOutcome.EXECUTED
        case AnswerStatus.TIMEOUT:
            return WriteOutcome.UNKNOWN
        case _:
            if not maybe_executed:
                return WriteOutcome.NOT_EXECUTED
            if in_order and is_overtaken(answer):
                return WriteOutcome.NOT_EXECUTED
            return WriteOutcome.UNKNOWN


def verdict_of_error(error: CommandError, *, is_atomic: bool) -> WriteOutcome:
    """`verdict_of` for an error reply that is already parsed."""
    return verdict_of(Answer(AnswerStatus.OK, f"-{error}\r\n".encode()), is_atomic=is_atomic)


def runs_code(command: bytes) -> bool:
    """Whether an encoded write is a script or a method. A leader may refuse these even within a transaction."""
    name = msgspec.msgpack.decode(command)[0]
    return name.upper() in (*_LUA_COMMANDS, b"EVALMETHOD")


def has_changed_nothing(command: bytes, value: object) -> bool:
    """Whether `value`, the result or the error of an encoded write, shows that the write was not executed."""
    if type(value) is not CommandError:
        return isinstance(value, Refused | Unavailable)
    name = msgspec.msgpack.decode(command)[0]
    is_atomic = name.upper() not in _LUA_COMMANDS
    return verdict_of_error(value, is_atomic=is_atomic) is WriteOutcome.NOT_EXECUTED


@record
class RequestOutcome:
    """The outcome of a request so far: the last answer, and whether an earlier attempt may have been executed."""

    answer: Answer = NO_ANSWER
    maybe_executed: bool = False

    def after(self, answer: Answer, maybe_executed: bool) -> RequestOutcome:
        """The outcome after another answer. `maybe_executed` refers to the attempts since the previous answer."""
        earlier = self.maybe_executed or self.answer.status is AnswerStatus.TIMEOUT
        return RequestOutcome(answer, maybe_executed or earlier)


def own_answers(request: NodeRequest, answer: Answer) -> Sequence[Answer]:
    """One answer for each request in the batch `request`, or `[answer]` if it is not a batch.

    A missing answer becomes a TIMEOUT, because the outcome of that request is unknown."""
    if not isinstance(request, ClientBatch):
        return [answer]
    count = len(request.requests)
    if answer.status is not AnswerStatus.OK:
        return [answer] * count
    missing = [Answer(AnswerStatus.TIMEOUT)] * (count - len(answer.answers))
    return [*answer.answers, *missing][:count]


def combined_answer(request: NodeRequest, answer: Answer) -> Answer:
    """The answer that decides whether to retry; usually `answer` itself.

    If no request of a batch has a definite answer, this is the first TIMEOUT among its answers, or else the first
    one."""
    answers = own_answers(request, answer)
    if answer.status is not AnswerStatus.OK or not answers:
        return answer
    if any(own.status in DEFINITE for own in answers):
        return answer
    for own in answers:
        if own.status is AnswerStatus.TIMEOUT:
            return own
    return answers[0]


def may_retry(request: NodeRequest) -> bool:
    """Whether `request` may be sent again although an earlier attempt may have been executed."""
    match request:
        case ClientQuery() | RegisterClient():
            return True
        case ClientRequest():
            return request.client_id > 0
        case _:
            return isinstance(request, ClientBatch) and all(map(may_retry, request.requests))


def outcome_of_write(answer: Answer, maybe_executed: bool) -> Answer:
    """The last answer to a write, or a TIMEOUT if its verdict is unknown."""
    if answer.status is AnswerStatus.TIMEOUT or verdict_of(answer, maybe_executed) is not WriteOutcome.UNKNOWN:
        return answer
    earlier = "an earlier attempt may have been executed, but " if answer.status in REFUSALS else ""
    return Answer(AnswerStatus.TIMEOUT, reason=earlier + answer.reason)


def is_session_full(answer: Answer) -> bool:
    """Whether a write was refused because its session has too many responses that are not acknowledged."""
    return cause_of(answer) is Cause.SESSION_FULL


def is_overtaken(answer: Answer) -> bool:
    """Whether an `in_order` write was refused because a later one came first. None of its attempts is ever executed."""
    return cause_of(answer) is Cause.OVERTAKEN


def is_late(answer: Answer) -> bool:
    """Whether a request was refused because it could not begin within its timeout."""
    return cause_of(answer) is Cause.TOO_LATE


def needs_new_number(answer: Answer) -> bool:
    """Whether a write was refused only because of its session or its sequence number, and may succeed with a new
    one."""
    return answer.status is AnswerStatus.SESSION_EXPIRED or is_session_full(answer) or is_overtaken(answer)


def is_read(request: NodeRequest) -> bool:
    """Whether `request` changes nothing, so that an unknown outcome does no harm."""
    if isinstance(request, ClientBatch):
        return all(map(is_read, request.requests))
    return isinstance(request, ClientQuery)


def answered_anywhere(request: NodeRequest) -> bool:
    """Whether any server can answer `request`, not only the leader."""
    if isinstance(request, ClientBatch):
        return all(map(answered_anywhere, request.requests))
    return isinstance(request, ClientQuery) and request.consistency in _ANY_SERVER_CONSISTENCIES


def result_or_raise(result: Result) -> bytes:
    """The response. Raises the error, if `result` is one."""
    if isinstance(result, TfRaftError):
        raise result
    return result


def result_of_write(answer: Answer) -> Result:
    """The response or the error: `OutcomeUnknown` after a timeout; any other error means that nothing was executed."""
    if answer.status is AnswerStatus.TIMEOUT:
        return OutcomeUnknown(answer.reason)
    return result_of_read(answer)


def result_of_read(answer: Answer) -> Result:
    """The response, or the error that explains why there is none."""
    match answer.status:
        case AnswerStatus.OK:
            return answer.response
        case AnswerStatus.REFUSED:
            return Refused(answer.reason)
        case AnswerStatus.FAILED:
            return ExecutionFailed(answer.reason)
        case AnswerStatus.SESSION_EXPIRED:
            return SessionExpired(answer.reason)
        case AnswerStatus.OVERLOADED:
            return Overloaded(answer.reason)
        case _:
            return Unavailable(answer.reason)
