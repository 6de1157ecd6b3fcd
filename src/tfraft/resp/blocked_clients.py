"""Clients that wait for members of a key, as BLPOP does, without polling.

The command is sent to the cluster as usual. If its reply is nil, the client waits: until its turn comes (see
`store.wait_queues`), when the command is sent again, or until its timeout, CLIENT UNBLOCK or the end of the connection.
Further requests on the connection are processed afterwards.

Like every write, the command is sent in the session of this node, so that it is executed once, even if the leader
changes. The cluster remembers what was taken until this node confirms that the client has the reply, or that it has
disconnected (see `store.commands.waiting`).
"""

import asyncio
from collections.abc import Sequence
from typing import Final, Protocol

from tfraft.core.requests import Answer, AnswerStatus
from tfraft.resp.gateway.gateway import Gateway
from tfraft.resp.protocol.answers import reply_to_write
from tfraft.resp.protocol.resp2 import NIL_ARRAY
from tfraft.resp.reply_queue import ReplySlot
from tfraft.resp.store_commands import args_for_store
from tfraft.store import codec, replies
from tfraft.store.command import AS_NULL_ARRAY, Command
from tfraft.store.commands.waiting import DELIVERED, LATER, LEAVE, RETURN, WAIT
from tfraft.store.selection import in_database
from tfraft.store.wait_queues import SERVER_BYTES

GRACE_S: Final = 0.2
"""How long a server has to send the command of a client whose turn it is. Then it is considered to be down."""
CONFIRM_S: Final = 0.01
"""Confirmations are collected for this long."""
RETRY_S: Final = 0.5
"""Interval of the attempts for a waiting client while there is no leader."""
MAX_TIMEOUT_S: Final = 10 * 365 * 86_400.0
"""Longer timeouts are reduced to ten years, since event loops have limits."""
TIMED_OUT: Final = replies.NIL
UNBLOCKED: Final = b"-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n"

_UNKNOWN: Final = (AnswerStatus.TIMEOUT, AnswerStatus.FAILED)


class WaitingClient(Protocol):
    """A client whose command may wait. `blocking` is that command while it is in progress."""

    blocking: "BlockingCommand | None"
    database: int
    in_resp2: bool
    is_closing: bool

    def slot(self) -> ReplySlot:
        """Append a slot for the reply to its last command."""


class BlockedClients:
    """The commands of all clients of a server that may wait. `server_token` identifies the server in the log."""

    def __init__(self, gateway: Gateway, loop: asyncio.AbstractEventLoop, server_token: bytes) -> None:
        assert len(server_token) == SERVER_BYTES, "the wait queues find the tickets of a server by their first bytes"
        self.gateway = gateway
        self.loop = loop
        self.server_token = server_token
        self.is_stopped = False
        self.commands: dict[bytes, BlockingCommand] = {}
        """The commands in progress by their tickets. Those with `is_blocked` wait."""
        self._last_number = 0
        self._called: dict[bytes, None] = {}
        """Called tickets of other servers, and of clients that have left."""
        self._skip_timer: asyncio.TimerHandle | None = None
        self._delivered: list[bytes] = []
        """The tickets whose clients have their replies, to be confirmed."""
        self._is_announcing = False
        gateway.waiting.on_called = self._on_called

    def start(self, client: WaitingClient, command: Command, args: list[bytes]) -> None:
        """Execute a command that may wait, after all earlier requests of the client."""
        self._last_number += 1
        ticket = b"%b%d" % (self.server_token, self._last_number)
        words = args
        if command.in_resp2 and command.in_resp2 != AS_NULL_ARRAY:  # Null arrays are created here.
            words = args_for_store(command, args, client.in_resp2, 0)
        client.blocking = self.commands[ticket] = BlockingCommand(self, client, command, args, ticket)
        client.blocking.set_words(words)
        client.blocking.send()

    def stop(self) -> None:
        """End all waits without a reply, as the server is shutting down and closes the connections."""
        if self.is_stopped:
            return
        self.is_stopped = True
        if self._skip_timer is not None:
            self._skip_timer.cancel()
        self._confirm_all()
        waiting = [ticket for ticket, command in self.commands.items() if command.is_blocked]
        self.end_all(None)
        if waiting:
            self.leave(waiting)

    def end_all(self, reply: bytes | None) -> None:
        """End all waits, with `reply` or none."""
        for command in list(self.commands.values()):
            command.end(reply)

    def leave(self, tickets: Sequence[bytes]) -> None:
        """Remove tickets from the queues of all servers."""
        self._write(LEAVE, tickets)

    def return_(self, ticket: bytes) -> None:
        """Put back what was taken for a client that has disconnected meanwhile."""
        self._write(RETURN, [ticket])

    def confirm(self, ticket: bytes) -> None:
        """Confirm that the client has the reply to a command that has taken something."""
        if not self._delivered:
            self.loop.call_later(CONFIRM_S, self._confirm_all)
        self._delivered.append(ticket)

    def _confirm_all(self) -> None:
        tickets, self._delivered = self._delivered, []
        if tickets:
            self._write(DELIVERED, tickets)

    def _write(self, name: bytes, tickets: Sequence[bytes]) -> None:
        """Send an internal command about these tickets, until it is executed."""

        def on_answer(answer: Answer) -> None:
            if answer.status is not AnswerStatus.OK and not self.is_stopped:
                self.loop.call_later(RETRY_S, self._write, name, tickets)

        self.gateway.write([codec.encode([name, *tickets])], on_answer)

    @property
    def count(self) -> int:
        """The number of clients that wait."""
        return sum(command.is_blocked for command in self.commands.values())

    def _on_called(self, tickets: Sequence[bytes] | None) -> None:
        """See `WaitQueues`."""
        for ticket in list(self.commands) if tickets is None else tickets:
            if ticket in self.commands:
                self.commands[ticket].call()
            else:
                self._called[ticket] = None
        if not self._called or self.is_stopped:
            return
        if self._skip_timer is None:
            self._skip_timer = self.loop.call_later(GRACE_S, self._skip_late)
        if not self._is_announcing:
            self._is_announcing = True
            self.loop.call_soon(self._announce)

    def _announce(self) -> None:
        """Let the servers of the other clients see the new members at once."""
        self._is_announcing = False
        self.gateway.announce_commits()

    def _skip_late(self) -> None:
        """Let the next clients take what others have not taken in time."""
        self._skip_timer = None
        called, self._called = list(self._called), {}
        if own := [ticket for ticket in called if ticket.startswith(self.server_token)]:
            self.leave(own)
        self.gateway.waiting.skip(ticket for ticket in called if ticket not in own)


class BlockingCommand:
    """A command that may wait. It is sent to the cluster with its `ticket`."""

    __slots__ = (
        "_args",
        "_client",
        "_clients",
        "_command",
        "_encoded",
        "_is_called",
        "_is_ending",
        "_is_retrying",
        "_is_sent",
        "_last_reply",
        "_slot",
        "_ticket",
        "_timer",
        "is_blocked",
    )

    def __init__(
        self,
        clients: BlockedClients,
        client: WaitingClient,
        command: Command,
        args: list[bytes],
        ticket: bytes,
    ) -> None:
        self._clients = clients
        self._client = client
        self._command = command
        self._args = args
        self._ticket = ticket
        self._encoded = b""
        self._slot = client.slot()
        self._timer: asyncio.TimerHandle | None = None
        self._is_sent = False
        self._is_called = False
        """Whether the turn of the client has come since the command was last sent."""
        self._is_ending = False
        """Whether the client gets `_last_reply` if the command that is on its way finds nothing."""
        self._last_reply: bytes | None = None
        self._is_retrying = False
        self.is_blocked = False
        """Whether the client waits, as the first attempt has found nothing."""

    def set_words(self, words: list[bytes]) -> None:
        """Set the command to send."""
        words = [WAIT, *words, self._ticket]
        number = self._client.database
        self._encoded = codec.encode(in_database(number, words) if number else words)

    def send(self) -> None:
        """Try to execute the command, unless it is on its way or has ended."""
        if not self._is_sent and self._ticket in self._clients.commands:
            self._is_sent, self._is_called = True, False
            self._clients.gateway.write([self._encoded], self._on_answer)

    def call(self) -> None:
        """Try again soon, as there may be a member for this client."""
        if not self._is_called:
            self._is_called = True
            self._clients.loop.call_soon(self._send_if_called)

    def end(self, reply: bytes | None) -> None:
        """Stop waiting, with `reply` or none. If the command is on its way, its result takes precedence."""
        if not self._is_ending:
            self._is_ending, self._last_reply = True, reply
            if not self._is_sent:
                self._leave()

    def _send_if_called(self) -> None:
        if self._is_called:
            self.send()

    def _on_answer(self, answer: Answer) -> None:
        self._is_sent = False
        status, reply = answer.status, answer.response
        if status is AnswerStatus.OK and reply.startswith(LATER):
            self.set_words(codec.decode(reply.removeprefix(LATER)))
            reply = replies.NIL
        if status is AnswerStatus.OK and reply != replies.NIL:
            self._deliver(reply)
        elif status in _UNKNOWN:
            self._last_reply = reply_to_write(answer)
            self._leave()
        elif status is not AnswerStatus.OK and not self.is_blocked:
            self._finish(reply_to_write(answer))
        elif self._is_ending:
            self._leave()
        elif status is not AnswerStatus.OK:
            if not self._is_retrying:
                self._is_retrying = True
                self._clients.loop.call_later(RETRY_S, self._retry)
        elif self._is_called:
            self.send()
        elif not self.is_blocked:
            self._block()

    def _retry(self) -> None:
        self._is_retrying = False
        self.send()

    def _deliver(self, reply: bytes) -> None:
        """Send the client its reply, if it is still there."""
        may_return = self._command.undo is not None and not reply.startswith(b"-")
        if may_return and self._client.is_closing:
            self._finish(None)
            self._clients.return_(self._ticket)
            return
        self._finish(reply)
        if may_return:
            self._clients.confirm(self._ticket)

    def _block(self) -> None:
        wait = self._command.wait(self._args) if self._command.wait is not None else None
        if wait is None:  # With these arguments, the command does not wait.
            self._finish(replies.NIL)
            return
        self.is_blocked = True
        self._slot.stop_timing()  # The time of a command does not include waiting.
        if self._client.is_closing or self._clients.is_stopped:
            self.end(None)
        elif wait.timeout_ms:
            timeout_s = min(wait.timeout_ms / 1000, MAX_TIMEOUT_S)
            self._timer = self._clients.loop.call_later(timeout_s, self.end, TIMED_OUT)

    def _leave(self) -> None:
        """Finish without a member."""
        self._finish(self._last_reply)
        if not self._clients.is_stopped:
            self._clients.leave([self._ticket])

    def _finish(self, reply: bytes | None) -> None:
        del self._clients.commands[self._ticket]
        self._client.blocking = None
        if self._timer is not None:
            self._timer.cancel()
        if reply is None:
            self._slot.skip()
        else:
            self._slot.fill(NIL_ARRAY if reply == replies.NIL and self._client.in_resp2 else reply)
