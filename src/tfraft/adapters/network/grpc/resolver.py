"""Resolves host names for gRPC with the resolver of the system.

gRPC's own resolver uses only DNS and /etc/hosts, and so misses names such as pi1.local (mDNS). It also repeats the
lookup for each channel, within our timeouts. So we look the name up ourselves, and give gRPC the IP addresses, unless
the user has selected a resolver with an environment variable.
"""

from ipaddress import ip_address
from typing import Any, Final

from tfraft.adapters.network.lookups import look_up
from tfraft.adapters.network.wire.names import host_of
from tfraft.support.system.own_process import environment_for_others

LOOKUP_INTERVAL_S: Final = 1.0
"""While a server cannot be reached, its name is looked up this often: it may have a new address after a restart."""


def needs_lookup(address: str) -> bool:
    """Whether `address` has a host name, and the user has chosen no resolver for gRPC."""
    try:
        ip_address(host_of(address))
    except ValueError:
        return "GRPC_DNS_RESOLVER" not in environment_for_others()
    return False


async def system_target(address: str, knows_cluster: bool = False) -> str:
    """A gRPC target with all IP addresses of `host:port`; empty if the name cannot be resolved."""
    port = address.rpartition(":")[2]
    try:
        found = await look_up(host_of(address), knows_cluster)
    except OSError, ValueError:
        return ""
    # Sorted, because name servers rotate their answers, and each new target replaces a channel.
    hosts = sorted({_as_ipv6(socket_address) for *_, socket_address in found})
    return "ipv6:" + ",".join(f"[{host}]:{port}" for host in hosts)


def _as_ipv6(socket_address: tuple[Any, ...]) -> str:
    """The host as an IPv6 address, because all addresses of a gRPC target must have the same family.

    gRPC connects to a mapped IPv4 address even on a system without IPv6."""
    host = str(socket_address[0])
    if ":" not in host:
        return f"::ffff:{host}"
    scope = socket_address[3]
    return f"{host}%25{scope}" if scope else host
