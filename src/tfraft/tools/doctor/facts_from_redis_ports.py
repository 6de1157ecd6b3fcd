"""Tries the addresses that servers give to Redis clients."""

import asyncio
from collections.abc import Collection
from typing import Final

from tfraft.adapters.network.access.credentials import Credentials
from tfraft.adapters.network.lookups import wait_for_name
from tfraft.adapters.network.wire.names import host_of
from tfraft.adapters.network.wrong_port import first_answer
from tfraft.core.configuration import ServerId
from tfraft.node.reporting.status import NodeStatus
from tfraft.server.config.addresses import is_loopback
from tfraft.server.health.client_addresses import redis_addresses
from tfraft.server.health.cluster_status import ClusterStatus

CONNECT_S: Final = 1.0
HANDSHAKE_S: Final = 2.0


async def try_redis_ports(
    cluster: ClusterStatus, credentials: Credentials, own: Collection[ServerId] = ()
) -> dict[ServerId, bool]:
    """Whether the address of each server accepts a connection. Leaves out local addresses of other machines.

    The `own` servers of this process count as accepting: behind a NAT, only others can reach their addresses."""
    statuses = []
    for server, address in redis_addresses(list(cluster.statuses.values())).items():
        is_nearby = is_loopback(host_of(cluster.addresses.get(server, "")))
        if server not in own and (is_nearby or not is_loopback(host_of(address))):
            statuses.append(cluster.statuses[server])
    results = await asyncio.gather(*(_accepts(status, credentials) for status in statuses))
    tried = {status.server_id: result for status, result in zip(statuses, results, strict=True)}
    return tried | dict.fromkeys(own, True)


async def _accepts(status: NodeStatus, credentials: Credentials) -> bool:
    """No command is sent, since it would show in the statistics of the server."""
    address = status.redis_address
    tls = credentials.tls_arguments(address) if status.shared_settings.get("resp_tls") == "true" else {}
    await wait_for_name(address)
    attempt = asyncio.timeout(HANDSHAKE_S)
    try:
        async with attempt:
            await first_answer(address, b"", tls, CONNECT_S)
    except OSError, ValueError:
        return attempt.expired()  # Then it has connected, and the server may only be busy.
    return True
