"""Reports to the cluster how the blocking commands of a server have ended.

Each command is identified by its ticket (see `blocked_clients.py`). A report confirms that the client has its reply,
or removes the waiter and puts its items back (see `store/commands/serving.py`).

Celery pops a job, then stores a copy, and loses the job if storing fails. So with `disconnect_on_outage`, the
confirmation of a popped item is held back until its client waits again, or for `HOLD_S`. In the following cases the
item is put back, although the client may have processed it:

* The server fails, stops or disconnects its clients meanwhile.
* The server finds no leader when the time is over.
* The server refuses a request, as at the memory limit, and the client then disconnects.

Reports are sent in order with the other writes of the server. A write that is lost on its way holds up all later ones
for longer than a shutdown may take. So a shutdown also sends copies of the unanswered reports, which wait for no
other write. A report may be executed any number of times, since a ticket is never used again. A confirmation may
overtake other writes, because the command that it confirms has been executed. If another report overtakes its
command, the original report still follows that command.
"""

import asyncio
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from typing import Final, NamedTuple

from tfraft.core.requests import Answer, AnswerStatus
from tfraft.resp.gateway.gateway import NodeGateway
from tfraft.store import codec
from tfraft.store.commands.waiting import DELIVERED, RETURN
from tfraft.support.system.futures import wait_at_most

CONFIRM_S: Final = 0.01
"""Confirmations are collected for this long."""
HOLD_S: Final = 1.0
RETRY_S: Final = 0.1
"""The pause after an attempt that has failed, and between two copies."""


class _HeldTicket(NamedTuple):
    ticket: bytes
    timer: asyncio.TimerHandle
    refusals_before: int


@dataclass(slots=True, eq=False)
class _SentReport:
    command_name: bytes
    tickets: list[bytes]
    has_failed: bool = False
    """Whether it has failed during the shutdown, so that only a copy can end it."""


class TicketReports:
    """Sends the internal commands that end tickets, for many tickets at once, and again until they are executed."""

    def __init__(self, gateway: NodeGateway, loop: asyncio.AbstractEventLoop) -> None:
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
        self._sent: dict[_SentReport, None] = {}
        """The reports that are on their way, oldest first."""
        self._all_answered: asyncio.Future[None] | None = None
        self._is_stopped = False
        self._is_closed = False

    @property
    def unanswered(self) -> int:
        """The number of reports that are on their way."""
        return len(self._sent)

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

    def stop(self) -> None:
        """Send all reports at once from now on, as the server is shutting down. Only `sending_copies` repeats them."""
        self.give_back_held()
        self._is_stopped = True
        for name in list(self._unsent):
            self._send(name)

    def close(self) -> None:
        """Send no more copies, and do not wait for them, as the gateway is about to be closed."""
        self._is_closed = True
        for report in list(self._sent):
            if report.has_failed:
                self._end(report)

    @contextmanager
    def sending_copies(self) -> Iterator[None]:
        """Within the block, send copies of the unanswered reports every `RETRY_S`."""
        timer: asyncio.TimerHandle

        def send_copies() -> None:
            nonlocal timer
            timer = self._loop.call_later(RETRY_S, send_copies)
            self._send_copies()

        timer = self._loop.call_later(RETRY_S, send_copies)
        try:
            yield
        finally:
            timer.cancel()

    async def wait_answered(self, timeout_s: float) -> None:
        """Wait at most `timeout_s` seconds until all reports that were sent are answered."""
        if self.unanswered:
            self._all_answered = asyncio.get_running_loop().create_future()
            await wait_at_most(timeout_s, self._all_answered)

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
            report = _SentReport(command_name, tickets)
            self._sent[report] = None
            self._gateway.write([codec.encode([command_name, *tickets])], partial(self._on_answer, report))

    def _on_answer(self, report: _SentReport, answer: Answer) -> None:
        if answer.status is AnswerStatus.OK:
            self._end(report)
        elif not self._is_stopped:
            timed_out_holds = self._timed_out_holds.intersection(report.tickets)
            self._end(report)
            for ticket in report.tickets:
                self._add(RETURN if ticket in timed_out_holds else report.command_name, [ticket], RETRY_S)
        elif self._tickets_to_copy(report):
            report.has_failed = True
        else:
            self._end(report)

    def _end(self, report: _SentReport) -> None:
        del self._sent[report]
        self.open.difference_update(report.tickets)
        self._timed_out_holds.difference_update(report.tickets)
        if not self._sent and self._all_answered is not None and not self._all_answered.done():
            self._all_answered.set_result(None)

    # --- Copies ---

    def _tickets_to_copy(self, report: _SentReport) -> list[bytes]:
        if self._is_closed:
            return []
        # After a hold has timed out, the write that is stuck may be the one with which the client stores its job.
        return [ticket for ticket in report.tickets if ticket not in self._timed_out_holds]

    def _send_copies(self) -> None:
        """Send one command for each kind of report: a server with many waiting clients has many reports."""
        reports_by_name: dict[bytes, list[_SentReport]] = {}
        for report in self._sent:
            reports_by_name.setdefault(report.command_name, []).append(report)
        for command_name, reports in reports_by_name.items():
            tickets = [ticket for report in reports for ticket in self._tickets_to_copy(report)]
            if tickets:
                command = codec.encode([command_name, *tickets])
                self._gateway.write_directly(command, partial(self._on_copy_answered, reports))

    def _on_copy_answered(self, reports: list[_SentReport], answer: Answer) -> None:
        if answer.status is not AnswerStatus.OK:
            return
        for report in reports:
            if report.has_failed and report in self._sent:
                self._end(report)
