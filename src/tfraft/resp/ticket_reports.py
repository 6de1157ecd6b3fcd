"""Reports to the cluster how the blocking commands of a server have ended.

Each command is identified by its *ticket* (see `blocked_clients.py`). A report confirms that the client has its reply,
puts the items back, or just removes the waiter (see `store/commands/serving.py`).

Celery pops a job, then stores a copy, and loses the job if storing fails. So with `disconnect_on_outage`, the
confirmation of a popped item is *held* until its client waits again, or for `HOLD_S`. In the following cases the item
is put back, although the client may have processed it:

* The server fails, stops or disconnects its clients meanwhile.
* The server finds no leader when the time is over.
* The server refuses a request, as at the memory limit, and the client then disconnects.
"""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Final, NamedTuple

from tfraft.core.requests import Answer, AnswerStatus
from tfraft.resp.gateway.gateway import Gateway
from tfraft.store import codec
from tfraft.store.commands.waiting import DELIVERED, LEAVE, RETURN

CONFIRM_S: Final = 0.01
"""Confirmations are collected for this long."""
HOLD_S: Final = 1.0
RETRY_S: Final = 0.1
"""The pause after an attempt that has failed."""


class _HeldTicket(NamedTuple):
    ticket: bytes
    timer: asyncio.TimerHandle
    refusals_before: int


class TicketReports:
    """Sends the internal commands that end tickets, for many tickets at once, and again until they are executed."""

    def __init__(self, gateway: Gateway, loop: asyncio.AbstractEventLoop) -> None:
        self._gateway = gateway
        self._loop = loop
        self._unsent: dict[bytes, list[bytes]] = {}
        """The tickets to report, by the name of the internal command that reports them."""
        self.open: set[bytes] = set()
        """The tickets whose reports are held, unsent, or on their way."""
        self.count_refusals: Callable[[], int] = lambda: 0
        """Returns the number of requests that this server has refused for lack of a leader or of capacity."""
        self._held: dict[object, _HeldTicket] = {}
        """The held ticket of each client."""
        self._timed_out_holds: set[bytes] = set()
        """Tickets that are being confirmed only because `HOLD_S` has passed. If that fails, their items are put
        back."""
        self.unanswered = 0
        """The number of commands that are on their way."""
        self._all_answered: asyncio.Future[None] | None = None
        self._is_stopped = False

    def confirm(self, ticket: bytes) -> None:
        """Confirm that the client has its reply."""
        self._add(DELIVERED, [ticket], CONFIRM_S)

    def hold(self, client: object, ticket: bytes) -> None:
        """Delay the confirmation of `ticket` until `release` is called, or for `HOLD_S`."""
        self.open.add(ticket)
        timer = self._loop.call_later(HOLD_S, self._end_hold, client)
        self._held[client] = _HeldTicket(ticket, timer, self.count_refusals())

    def release(self, client: object) -> None:
        """Send the held confirmation of this client, if there is one."""
        if held := self._held.pop(client, None):
            held.timer.cancel()
            self.confirm(held.ticket)

    def on_disconnected(self, client: object) -> None:
        """Put the item of a held ticket back, if a refusal may be the reason why its client has left."""
        held = self._held.get(client)
        if held is not None and held.refusals_before != self.count_refusals():
            del self._held[client]
            held.timer.cancel()
            self.give_back(held.ticket)

    def give_back_held(self) -> None:
        """Put the items of all held tickets back, as their clients are about to lose their connections."""
        held = self._held
        self._held = {}
        for ticket, timer, _ in held.values():
            timer.cancel()
            self.give_back(ticket)

    def _end_hold(self, client: object) -> None:
        self._timed_out_holds.add(self._held[client].ticket)
        self.release(client)

    def give_back(self, ticket: bytes) -> None:
        """End a wait, and put back what was taken for it, as the client will not get it."""
        self._add(RETURN, [ticket], 0)

    def leave(self, ticket: bytes) -> None:
        """Remove a ticket from the queues of all servers."""
        self._add(LEAVE, [ticket], 0)

    def stop(self) -> None:
        """Send all reports at once from now on, and only once, as the server is shutting down."""
        self.give_back_held()
        self._is_stopped = True
        for name in list(self._unsent):
            self._send(name)

    async def wait_answered(self, timeout_s: float) -> None:
        """Wait at most `timeout_s` seconds until all reports that were sent are answered."""
        if self.unanswered:
            self._all_answered = asyncio.get_running_loop().create_future()
            with suppress(TimeoutError):
                async with asyncio.timeout(timeout_s):
                    await self._all_answered

    def _add(self, command_name: bytes, tickets: list[bytes], delay_s: float) -> None:
        self.open.update(tickets)
        is_first = command_name not in self._unsent
        self._unsent.setdefault(command_name, []).extend(tickets)
        if self._is_stopped:
            self._send(command_name)
        elif is_first:
            self._loop.call_later(delay_s, self._send, command_name)

    def _send(self, command_name: bytes) -> None:
        if tickets := self._unsent.pop(command_name, None):
            self.unanswered += 1
            self._gateway.write(
                [codec.encode([command_name, *tickets])], partial(self._on_answer, command_name, tickets)
            )

    def _on_answer(self, command_name: bytes, tickets: list[bytes], answer: Answer) -> None:
        self.unanswered -= 1
        self.open.difference_update(tickets)
        if answer.status is not AnswerStatus.OK and not self._is_stopped:
            for ticket in tickets:
                self._add(RETURN if ticket in self._timed_out_holds else command_name, [ticket], RETRY_S)
        self._timed_out_holds.difference_update(tickets)
        if not self.unanswered and self._all_answered is not None and not self._all_answered.done():
            self._all_answered.set_result(None)
