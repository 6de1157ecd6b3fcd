"""Checks that a server can open a new connection to each other voter.

Followers send each other nothing until their leader fails, and an open connection outlasts a new rule in a firewall.
Without these checks, such a fault would show only when it prevents an election."""

import asyncio
import logging
from typing import Final

from tfraft.adapters.network.grpc.server import identify
from tfraft.core.configuration import ServerId
from tfraft.errors import NotLetIn, Unavailable
from tfraft.node.node import RaftNode
from tfraft.server.health.survey import FIRST_CONTACT_TIMEOUT_S
from tfraft.server.node_host import HostSettings

logger = logging.getLogger(__name__)

INTERVAL_S: Final = 5.0
RETRY_S: Final = 0.5
"""The pause after a failed attempt, and the interval at which new voters are looked for."""


async def check_links(node: RaftNode, host: HostSettings) -> None:
    """Keep the unreached voters in the status of `node` up to date, until cancelled."""
    tasks: dict[ServerId, asyncio.Task[None]] = {}
    async with asyncio.TaskGroup() as group:
        while True:
            await asyncio.sleep(RETRY_S)
            voters = {server for server, _ in node.raft.state.configuration.voters} - {node.server_id}
            for server in voters - tasks.keys():
                tasks[server] = group.create_task(_keep_checking(node, host, server))
            for server in tasks.keys() - voters:
                tasks.pop(server).cancel()
                node.reports.unreached_at.pop(server, None)


async def _keep_checking(node: RaftNode, host: HostSettings, server: ServerId) -> None:
    logged_refusal = ""
    while True:
        began_at = asyncio.get_running_loop().time()
        address = host.moved_members.current_address(server, node.raft.state.configuration.address_of(server))
        try:
            answer = await identify(address, FIRST_CONTACT_TIMEOUT_S, host.guards.credentials, server_id=server)
        except Unavailable as error:
            answer = None
            # The gRPC transport never learns why a handshake has failed, so this may be the only message.
            if isinstance(error, NotLetIn) and str(error) != logged_refusal:
                logged_refusal = str(error)
                logger.warning("cannot connect to %s at %s", server, error)
        if answer is not None and answer.server_id == server:
            logged_refusal = ""
            node.reports.unreached_at.pop(server, None)
            await asyncio.sleep(INTERVAL_S)
        else:
            node.reports.unreached_at[server] = began_at
            await asyncio.sleep(RETRY_S)
