"""ClientConnection: the requests of a client, over TCP if the server speaks it, and otherwise over gRPC.

A request over gRPC takes several times the processor time. But a node with a `GrpcServer` speaks nothing else, and a
cluster may have both kinds. So the protocol is chosen for each server.
"""

import asyncio
from collections.abc import Callable
from math import inf
from typing import Final

from tfraft.adapters.network.access.credentials import Credentials
from tfraft.adapters.network.grpc.peer import GrpcPeerConnection
from tfraft.adapters.network.tcp.requester import TcpRequester
from tfraft.adapters.network.wire.identity import Claim
from tfraft.core.configuration import ServerId
from tfraft.core.requests import Answer, AnswerStatus, NodeRequest

GRPC_FOR_S: Final = 5.0
"""TCP is tried again after this time: a server that is still loading its data ends such connections, too."""


class ClientConnection(TcpRequester):
    """A connection to `server_id` at `address`."""

    def __init__(
        self, server_id: ServerId, address: str, claim: Callable[[], Claim | None], credentials: Credentials
    ) -> None:
        super().__init__(server_id, address, claim, credentials)
        self._grpc: GrpcPeerConnection | None = None
        self._uses_grpc_until = -inf

    async def request(self, request: NodeRequest, timeout_s: float) -> Answer:
        if self._loop.time() >= self._uses_grpc_until:
            answer = await super().request(request, timeout_s)
            if answer.status is not AnswerStatus.NOT_LEADER or not self._has_failed_handshake():
                return answer
            # NOT_LEADER says that the request was not delivered, so it may be sent again.
            self._uses_grpc_until = self._loop.time() + GRPC_FOR_S
        self._grpc = self._grpc or GrpcPeerConnection(self.server_id, self.address, self._claim, self._credentials)
        return await self._grpc.request(request, timeout_s)

    def _has_failed_handshake(self) -> bool:
        """Whether the server has accepted the connection, and then ended it or answered in another protocol."""
        return self.was_reached and not isinstance(self.failure, TimeoutError | None) and not self._closed

    async def _pause(self, seconds: float) -> None:
        """No longer after a refusal: the user may just have mended its cause."""
        await asyncio.sleep(seconds)

    async def close(self) -> None:
        await super().close()
        if self._grpc is not None:
            await self._grpc.close()
