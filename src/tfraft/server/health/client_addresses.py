"""Finds servers whose address for Redis clients would not lead these clients to them.

SENTINEL and CLUSTER give that address to clients, so a wrong one shows only once its server leads. A cluster may have
no Redis clients at all, or only local ones. So an address is judged by comparing it with those of the other servers.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final

from tfraft.adapters.network.wire.names import host_of
from tfraft.core.configuration import ServerId
from tfraft.node.reporting.status import NodeStatus, SetupProblem
from tfraft.server.config.addresses import OFF, is_loopback
from tfraft.server.health.certificate_hosts import CERTIFICATE_HOSTS, covers, hosts_of
from tfraft.server.health.cluster_status import members_of

_REMEDY: Final = (
    "Set resp_listen to an address that clients can reach, and resp_advertise if they reach it at another one. By "
    "default, they get the host of advertise. Then restart the server."
)


def redis_addresses(statuses: Sequence[NodeStatus]) -> dict[ServerId, str]:
    """The address for Redis clients of each server that reports one."""
    return {status.server_id: status.redis_address for status in statuses if status.redis_address not in ("", OFF)}


def wrong_redis_addresses(statuses: Sequence[NodeStatus]) -> Iterator[tuple[ServerId, SetupProblem]]:
    """A problem for each such server."""
    addresses = redis_addresses(statuses)
    has_sentinel_clients = any(command.startswith("sentinel") for command in redis_commands_seen(statuses))
    for status in statuses:
        if any(problem.kind == "redis-address" for problem in status.setup_problems):
            continue  # The server reports it itself.
        if status.server_id in addresses:
            if problem := _problem_of(status, addresses):
                yield status.server_id, problem
        elif status.redis_address == OFF and status.server_id in status.voters and has_sentinel_clients:
            why = "The cluster has Sentinel clients, which find no master while this server leads."
            yield status.server_id, SetupProblem("redis-address", "has no port for Redis clients", why, _REMEDY)


def wrong_address(address: str, cause: str, remedy: str = _REMEDY) -> SetupProblem:
    """The problem of a server that gives Redis clients this `address`."""
    why = f"{cause} Sentinel and Cluster clients are sent there whenever this server leads."
    return SetupProblem("redis-address", f"sends Redis clients to {address}", why, remedy)


def _problem_of(status: NodeStatus, addresses: Mapping[ServerId, str]) -> SetupProblem | None:
    address = status.redis_address
    host = host_of(address)
    remote_addresses = [other for other in addresses.values() if not is_loopback(host_of(other))]
    if is_loopback(host) and remote_addresses:
        return wrong_address(address, f"That works only on its own machine, unlike {remote_addresses[0]}.")
    if address in members_of(status).values():
        return wrong_address(address, "That is a port for servers and Python clients.")
    sharing = [server for server, other in addresses.items() if other == address]
    if 1 < len(sharing) < len(addresses):  # If all have the same address, it is that of a load balancer.
        return wrong_address(address, f"That is the address of each of {', '.join(sharing)}.")
    uses_tls = CERTIFICATE_HOSTS in status.shared_settings and status.shared_settings.get("resp_tls") == "true"
    if uses_tls and not is_loopback(host) and not covers(hosts_of(status), host):
        remedy = f"Create its certificate again with {host} among the hosts, or set resp_advertise to one of them."
        return wrong_address(address, f"Its certificate is not valid for {host}.", remedy)
    return None


def redis_commands_seen(statuses: Iterable[NodeStatus]) -> set[str]:
    """The commands that Redis clients have sent to these servers since their start, in lower case."""
    samples = (sample for status in statuses for sample in status.metrics)
    return {labels.get("command", "").lower() for name, labels, _ in samples if name == "resp_commands_total"}
