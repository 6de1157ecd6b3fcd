"""FollowedServer: a client's connection to one server. Its requests are sent elsewhere when the server fails."""

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any, Final

from tfraft.adapters.network.access.credentials import Credentials
from tfraft.adapters.network.tcp.requester import TcpRequester
from tfraft.adapters.network.wire.identity import Claim, Identification, are_related, refusing_cluster
from tfraft.client.retry import NO_ANSWER, may_retry
from tfraft.core.requests import Answer, NodeRequest
from tfraft.errors import Unavailable

SLOW_REQUEST_S: Final = 0.2
"""If a request takes longer than this, we check whether the server still works."""
PING_TIMEOUT_S: Final = 0.5
PING_INTERVAL_S: Final = 1.0
"""Interval of the checks while the same requests are waiting."""


class FollowedServer(TcpRequester):
    """The server at `address`.

    While a request is slow, the server is checked at intervals, and `on_slow` is called. `on_slow` returns whether
    requests may be moved to another server. If they may, and this server does not answer or has no leader, its requests
    end with a timeout, so that the client sends them elsewhere.

    `on_relative` is called when a server of a related cluster has refused the client. A related cluster is one that was
    restored or recovered from the client's cluster (see `succession.py`)."""

    loses_nothing = True
    """A request is answered, or ends with its link. So `Router` need not send copies."""

    def __init__(
        self,
        address: str,
        claim: Callable[[], Claim | None],
        credentials: Credentials,
        on_slow: Callable[[FollowedServer], bool],
        on_relative: Callable[[], None],
    ) -> None:
        super().__init__("", address, claim, credentials)
        self.identification: Identification | None = None
        """The server's latest description of itself. None while it is unreachable."""
        self.is_silent = False
        """Whether the latest check got no answer."""
        self.is_transferring = False
        """Whether a part of a large request or answer crossed the link during the latest check.

        On a narrow link, the ping waits behind that transfer, so a healthy server is silent, too. A server that is
        frozen, or busy with a long command, neither sends nor reads."""
        self._on_slow = on_slow
        self._on_relative = on_relative
        self._watchdog: asyncio.Task[None] | None = None

    @property
    def is_connected(self) -> bool:
        """Whether the server has accepted the current link."""
        return self._link is not None

    @property
    def is_hanging(self) -> bool:
        """For a server that has not answered: whether it has accepted the connection, and has not closed it."""
        return self.was_reached and not self.refusal and isinstance(self.failure, TimeoutError | None)

    @property
    def relative(self) -> str:
        """The id of the related cluster whose server has refused the latest attempt to connect; otherwise empty."""
        claim = self._claim()
        other = refusing_cluster(self.refusal)
        if claim is not None and self.failure is None and are_related(other, claim.cluster_id):
            return other
        return ""

    def request(self, request: NodeRequest, timeout_s: float) -> Coroutine[Any, Any, Answer]:
        if self._watchdog is None and not self._closed:
            self._watchdog = self._loop.create_task(self._watch(), name=f"watchdog of {self.address}")
        return super().request(request, timeout_s)

    def leave(self) -> None:
        """End the open requests that can be sent to another server."""
        for number, (_, _, _, request) in self._open.items():
            if request is not None and may_retry(request):
                self._give_up(number)

    def disconnect(self) -> None:
        """Close the current link. The next request opens another."""
        if self._link is not None:
            self._link.close()

    async def close(self) -> None:
        watchdog = self._watchdog
        if watchdog is not None:
            watchdog.cancel()
        await super().close()
        if watchdog is not None:
            await asyncio.wait([watchdog])

    def _on_refused(self, reason: str, *, is_untrusted: bool = False) -> None:
        super()._on_refused(reason, is_untrusted=is_untrusted)
        self.failure = None
        if self.relative:
            self._on_relative()

    def _undelivered(self) -> Answer:
        """The answer to a request that could not be sent.

        A refusal is hidden in two cases, so that the request is retried. If a related cluster has refused us, the
        client may yet move to that cluster. If the connection has failed since, the refusal is outdated."""
        if self.relative or self.failure is not None:
            return NO_ANSWER
        return super()._undelivered()

    def _on_writable(self) -> None:
        """Called when a link is ready for sending. If a request has opened the link, have the server identified again.

        Behind a load balancer, the new link may lead to another server."""
        if self.identification is None and any(request is not None for _, _, _, request in self._open.values()):
            self._on_slow(self)

    async def _watch(self) -> None:
        """Check the server while requests are slow, and move them if it has failed. Ends when no request is open."""
        checked_at = self._loop.time() - SLOW_REQUEST_S
        while True:
            await asyncio.sleep(SLOW_REQUEST_S)
            now = self._loop.time()
            sent_times = [sent_at for _, sent_at, _, request in self._open.values() if request is not None]
            if not sent_times:
                break
            slow_times = [sent_at for sent_at in sent_times if sent_at <= now - SLOW_REQUEST_S]
            if not slow_times:
                continue
            has_new_slow_request = slow_times[-1] > checked_at
            if has_new_slow_request or now - checked_at >= PING_INTERVAL_S:
                checked_at = now
                may_leave = self._on_slow(self)
                progress_count = self.partial_reads
                works = await self._ping()
                self.is_transferring = self.partial_reads > progress_count
                is_only_delayed = self.is_silent and self.is_transferring
                if may_leave and not works and not is_only_delayed:
                    self.leave()
        self._watchdog = None

    async def _ping(self) -> bool:
        """Ping the server, and update `is_silent`. Returns False if it does not answer, or reports no leader."""
        try:
            identification = await self.identify(PING_TIMEOUT_S)
        except Unavailable:
            self.is_silent = True
            return False
        self.is_silent = False
        return bool(identification.leader_hint)
