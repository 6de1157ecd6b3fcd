"""Disconnects the clients of a server that cannot serve them, so that they look for one that can.

A server is cut off once it has had no leader, or has lagged behind the leader (see `node/lag.py`), for as long as a
request may wait for a leader. It cannot tell whether the other servers have a leader, so it assumes that they do:

* As a Sentinel, it names no master (see `commands/sentinel.py`).
* Clients that wait, as with BLPOP, get an error.
* Connections that use the leader are closed. Those of stale readers, of Sentinel clients and of operators stay.
* Subscribers are disconnected once, because they would miss the messages of the other servers without noticing.

A connection is closed only after all its requests have their replies. Client libraries would repeat a request without a
reply, although it may have been executed.
"""

from collections.abc import Iterable
from typing import Final

from tfraft.core.requests import Consistency
from tfraft.resp.connection import Connection
from tfraft.resp.state import ClientState, ServerState
from tfraft.store.registry import COMMANDS

_COMMANDS_NEEDING_LEADER: Final = frozenset(("EXEC", "WATCH", "SESSION"))
"""The connection commands that fail without a leader."""


class OutageWatch:
    """Disconnects the clients of `server` while it is cut off. Call `check` regularly."""

    def __init__(self, server: ServerState) -> None:
        self._server = server
        self._was_cut_off = False

    def check(self, connections: Iterable[Connection], now_s: float) -> None:
        """Start to close the connections that cannot be served, or cancel that when the outage has ended."""
        if self._server.is_manual:
            return  # Clients stay, so that they see the error that names TIMEOUT.
        is_cut_off = self._server.leader_contact.is_cut_off(now_s)
        if is_cut_off:
            for connection in connections:
                client = connection.client
                if client is not None and _must_disconnect(client, has_just_begun=not self._was_cut_off):
                    connection.close_for_outage()
            self._server.blocked_clients.end_all(self._server.leader_contact.cause)
            if not self._was_cut_off:
                self._server.blocked_clients.reports.give_back_held()
        elif self._was_cut_off:
            for connection in connections:
                connection.is_closing_for_outage = False
        self._was_cut_off = is_cut_off


def _must_disconnect(client: ClientState, *, has_just_begun: bool) -> bool:
    if client.read_mode.consistency is Consistency.STALE:
        return False
    if has_just_begun and client.subscriptions.are_any and client.last_command != "MONITOR":
        return True
    name = client.last_command.partition("|")[0]
    is_waiting = client.replies.open_reads or client.replies.open_writes
    return bool(is_waiting) or name in _COMMANDS_NEEDING_LEADER or name.encode() in COMMANDS
