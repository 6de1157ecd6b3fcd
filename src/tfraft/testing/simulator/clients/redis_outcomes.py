"""Checks the replies to a `RedisProgram` against the writes that were executed.

A program has one key in each database, which no other client uses. Each write sets that key to a new unique value, and
may return the previous value. So the replies show the order and the database of the writes. `write_ledger.py` checks
that each was executed at most once.
"""

from collections import defaultdict
from dataclasses import dataclass
from typing import Final, NoReturn

from tfraft.errors import AFTER_WRITES
from tfraft.store import replies
from tfraft.testing.judge.history import Words
from tfraft.testing.simulator.clients.redis_clients import SETBACKS
from tfraft.testing.simulator.violation import Violation
from tfraft.testing.simulator.write_ledger import WriteLedger

OWN_TEXT: Final = b"BUSY the disk of this script"
OWN_ERROR: Final = b"-" + OWN_TEXT + AFTER_WRITES
"""Some scripts return this error after their write. It looks like a refusal, but the write has taken effect."""
MAX_ATTEMPTS: Final = 3
_REFUSALS: Final = (*SETBACKS, b"-EXECABORT ", b"-ERR the script was stopped")


@dataclass(slots=True)
class RedisAction:
    """A command or a transaction. The reply to the last of its `requests` is its outcome."""

    requests: list[Words]
    database: int = 0
    value: bytes = b""
    """The value that it writes, if any."""
    number: int = 0
    """The sequence number of the action, if it is a SESSION RUN."""
    session: int = 0
    """The session of its first attempt, once that is known."""
    attempts: int = 0
    """How many attempts have ended."""


class Outcomes:
    """Follows the connection, the sessions and the keys of one program through its replies."""

    def __init__(self, writes: WriteLedger, *, has_small_sessions: bool) -> None:
        self._writes = writes
        self._has_small_sessions = has_small_sessions
        self._latest: dict[int, bytes] = {}
        """The last value in each database that was acknowledged at its first attempt."""
        self._uncertain: defaultdict[int, set[bytes]] = defaultdict(set)
        """For each database, the values of writes with unknown outcomes. These may be executed at any time."""
        self._closed: set[int] = set()
        self.sessions: list[int] = []
        """The sessions that are believed to be open."""
        self.to_repeat: list[RedisAction] = []
        """The writes in sessions whose outcomes are unknown."""
        self.reset_connection()

    def reset_connection(self) -> None:
        """Continue with a new connection, after its HELLO 3."""
        self.session = 0
        self._in_resp2 = False
        self._is_watching = False
        self._must_abort = False

    def check(self, actions: list[RedisAction], received: list[bytes]) -> int:
        """Check the replies to a pipeline; those at its end may be missing. Returns how many writes succeeded."""
        acknowledged = []
        end = 0
        for action in actions:
            end += len(action.requests)
            reply = received[end - 1] if end <= len(received) else None
            if not action.value:
                self._check_other(action, reply)
            elif self._check_write(action, reply):
                acknowledged.append(action.value)
        self._writes.check_acknowledged(acknowledged)
        return len(acknowledged)

    def _check_other(self, action: RedisAction, reply: bytes | None) -> None:
        has_succeeded = reply is not None and not self._is_refusal(action, reply)
        match action.requests[0]:
            case (b"GET", _) if reply and has_succeeded:
                self._check_value(action, reply)
            case (b"HELLO", version):
                self._in_resp2 = version == b"2"
            case (b"WATCH", _):
                self._is_watching = True
            case (b"SESSION", b"OPEN") if reply and has_succeeded:
                self.session = int(reply[1:])
                self.sessions.append(self.session)
            case (b"SESSION", b"OPEN") if reply is None:
                self.session = 0
            case (b"SESSION", b"USE", session):
                self.session = int(session)
            case (b"SESSION", b"CLOSE"):
                self._closed.add(self.session)
                self._forget_session()
                if has_succeeded:
                    self.session = 0
            case _:
                pass

    def _forget_session(self) -> None:
        if self.session in self.sessions:
            self.sessions.remove(self.session)

    def _check_write(self, action: RedisAction, reply: bytes | None) -> bool:
        """Check the reply to a write, and record its outcome. Returns whether it succeeded at its first attempt."""
        action.attempts += 1
        action.session = action.session or self.session
        if action.requests[0] == (b"MULTI",):
            reply = self._reply_within_transaction(action, reply)
        if reply is None or reply.startswith(b"-UNKNOWN "):
            self._uncertain[action.database].add(action.value)
            self._repeat_later(action)
        elif self._is_refusal(action, reply):
            if reply.startswith(b"-SESSIONEXPIRED "):
                self._forget_session()
            if action.attempts == 1:  # A refusal says nothing about earlier attempts.
                self._writes.record_refused(action.value)
            elif reply.startswith((b"-CLUSTERDOWN ", b"-BUSY ", b"-OOM ")):
                self._repeat_later(action)
        elif action.attempts > 1:
            self._writes.check_acknowledged([action.value])
        else:
            if reply not in (replies.OK, OWN_ERROR):
                self._check_value(action, reply)
            self._latest[action.database] = action.value
            self._must_abort = self._is_watching
            return True
        return False

    def _repeat_later(self, action: RedisAction) -> None:
        if action.number and action.session and action.attempts < MAX_ATTEMPTS:
            self.to_repeat.append(action)

    def _reply_within_transaction(self, action: RedisAction, reply: bytes | None) -> bytes | None:
        """The reply to the only command of a transaction, or the error of its EXEC."""
        may_abort = self._is_watching or action.attempts > 1
        must_abort = self._must_abort
        self._is_watching = False
        self._must_abort = False
        if reply is None or reply.startswith(b"-"):
            return reply
        aborted_reply = b"*-1\r\n" if self._in_resp2 else replies.NIL
        if may_abort and reply == aborted_reply:
            return b"-EXECABORT a watched key has changed\r\n"
        if must_abort or not reply.startswith(b"*1\r\n"):
            _fail("EXEC fails if and only if a watched key may have changed", action, reply)
        return reply.removeprefix(b"*1\r\n")

    def _is_refusal(self, action: RedisAction, reply: bytes) -> bool:
        """Whether this reply is an error of the server. Raises Violation if nothing explains that error."""
        if not reply.startswith(b"-") or reply == OWN_ERROR:
            return False
        is_in_session = action.requests[-1][0] == b"SESSION"
        is_explained = reply.startswith(_REFUSALS) or (is_in_session and self._session_explains(reply))
        if not is_explained:
            _fail("a command is answered", action, reply)
        return True

    def _session_explains(self, error: bytes) -> bool:
        if not self.session:
            return error.startswith(b"-ERR no session")
        if b" was acknowledged" in error:
            return self.session in self._closed
        return self._has_small_sessions and b" are stored for the session" in error

    def _check_value(self, action: RedisAction, reply: bytes) -> None:
        latest = self._latest.get(action.database)
        nil = b"$-1\r\n" if self._in_resp2 else replies.NIL
        expected = nil if latest is None else replies.bulk(latest)
        if reply != expected and reply not in map(replies.bulk, self._uncertain[action.database]):
            facts = f"{action.requests} in database {action.database} was told {reply!r} instead of {expected!r}"
            raise Violation("a pipeline is executed in order", facts)


def _fail(rule: str, action: RedisAction, reply: bytes) -> NoReturn:
    raise Violation(rule, f"{action.requests} was told {reply!r}")
