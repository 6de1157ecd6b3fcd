"""Finds servers whose certificates lack a host name that the servers share, such as that of a load balancer.

No setting names these hosts. So a host counts as shared if most servers have it in their certificates, or have had it
since their start, and if it is not the name or the host of a member.
"""

from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from typing import Final

from tfraft.adapters.network.wire.names import host_of
from tfraft.adapters.security.server_domain import name_of
from tfraft.core.configuration import ServerId
from tfraft.node.reporting.status import NodeStatus, SetupProblem
from tfraft.server.config.addresses import is_ip_address, is_loopback
from tfraft.server.health.cluster_status import members_of

CERTIFICATE_HOSTS: Final = "tls_cert"
"""The key in `shared_settings` for the names in a server's certificate. These names may differ between servers."""


def missing_hosts(statuses: Sequence[NodeStatus]) -> Iterator[tuple[ServerId, SetupProblem]]:
    """A problem for each server and each shared host that its certificate lacks."""
    with_tls = [status for status in statuses if CERTIFICATE_HOSTS in status.shared_settings]
    member_hosts = {host_of(address) for status in statuses for address in members_of(status).values()}
    member_ids = {server for status in statuses for server in (*members_of(status), *status.removed)}
    domains = {status.shared_settings.get("tls_domain", "") for status in statuses}
    member_ids |= {name_of(server, domain) for server in member_ids for domain in domains}
    counts: Counter[str] = Counter()
    for status in with_tls:
        certificates = [*status.earlier_certificate_hosts, hosts_of(status)]
        counts.update({host for hosts in certificates for host in _further_hosts(hosts, member_hosts)})
    for host in sorted(counts.keys() - member_ids):
        if 2 * counts[host] <= len(with_tls):
            continue
        lacking = [status.server_id for status in with_tls if not covers(hosts_of(status), host)]
        problem = _problem(host, is_in_use=len(lacking) < len(with_tls))
        for server in lacking:
            yield server, problem


def hosts_of(status: NodeStatus) -> list[str]:
    """The names and addresses in the certificate that a server uses now."""
    return status.shared_settings.get(CERTIFICATE_HOSTS, "").split(",")


def covers(names: Collection[str], host: str) -> bool:
    """Whether a certificate with these names is valid for `host`."""
    _, _, domain = host.lower().partition(".")
    lower_names = {name.lower() for name in names}
    return host.lower() in lower_names or f"*.{domain}" in lower_names


def _further_hosts(hosts: Sequence[str], member_hosts: set[str]) -> set[str]:
    """The hosts in a certificate that are neither local, nor those of present or former members."""
    remote_hosts = {host for host in hosts if not is_loopback(host)}
    further_hosts = remote_hosts - member_hosts
    listed_members = remote_hosts & member_hosts
    unlisted_members = {host for host in member_hosts - remote_hosts if not is_loopback(host)}
    if len(listed_members) < 2 and len(member_hosts) > 2:
        return further_hosts
    # The certificate was made for all members. If it lacks one, it is older than a move or a replacement, and any
    # similar host may be the former one.
    former_kinds = {_kind_of(host) for host in unlisted_members}
    return {host for host in further_hosts if _kind_of(host) not in former_kinds}


def _kind_of(host: str) -> str:
    return "address" if is_ip_address(host) else "name"


def _problem(host: str, *, is_in_use: bool) -> SetupProblem:
    remedy = f"Create its certificate again, with {host} among the hosts (tf-raft cert --host). No restart is needed."
    if is_in_use:
        kind = "host-missing"
        evidence = "Other servers have one."
    else:
        kind = "host-dropped"
        evidence = "Its previous certificate had that host."
        remedy += " If no client uses that host any longer, restart the servers in turn instead, to clear this warning."
    why = f"{evidence} Clients that connect to {host} refuse this server."
    return SetupProblem(kind, f"has no certificate for {host}", why, remedy)
