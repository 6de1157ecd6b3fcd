"""The problems in the setup of a cluster: those that its servers report, and settings in which they differ."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain, permutations
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.node.reporting.status import NodeStatus, SetupProblem
from tfraft.record import record
from tfraft.server.config.addresses import host_of, is_loopback
from tfraft.server.health.cluster_status import members_of

CERTIFICATE_HOSTS: Final = "tls_cert"
"""The key in `shared_settings` for the names in a server's certificate. These names may differ between servers."""
_START_MARGIN_S: Final = 1.0
"""Allows for the time between two statuses, and between the start of a node and the opening of its port."""
_FILES: Final = {"users": "users, roles or passwords", "tls_ca": "certificate authorities"}
"""For each setting whose file must be equal on all servers: what the file contains. A status has only its digest."""


@record
class ServerProblem:
    """A problem, and the server that has it."""

    server_id: ServerId
    problem: SetupProblem

    @property
    def summary(self) -> str:
        """The server and its problem in a few words."""
        return f"{self.server_id} {self.problem.summary}"


def setup_problems(statuses: Iterable[NodeStatus]) -> list[ServerProblem]:
    """The problems that servers report come first, because they are often the cause of a difference."""
    ordered = sorted(statuses, key=lambda status: status.server_id)
    problems = [ServerProblem(status.server_id, problem) for status in ordered for problem in status.setup_problems]
    problems += _broken_links(ordered)
    for key in sorted({key for status in ordered for key in status.shared_settings}):
        values = {status.server_id: status.shared_settings[key] for status in ordered if key in status.shared_settings}
        if key == CERTIFICATE_HOSTS:
            hosts = {server: value.split(",") for server, value in values.items()}
            if not _may_name_removed_servers(hosts, ordered):
                problems += _missing_hosts(hosts, _own_names(ordered))
        else:
            problems += _differences(key, values)
    return problems


def servers_by_problem(problems: Iterable[ServerProblem]) -> dict[SetupProblem, list[ServerId]]:
    """Each problem once, with the servers that have it."""
    servers: dict[SetupProblem, list[ServerId]] = {}
    for found in problems:
        servers.setdefault(found.problem, []).append(found.server_id)
    return servers


def _broken_links(statuses: Sequence[NodeStatus]) -> Iterator[ServerProblem]:
    """A problem for each server whose last connection to a voter failed, although that voter was running."""
    for source, target in permutations(statuses, 2):
        failed_s = source.unreached_s.get(target.server_id)
        if failed_s is None or failed_s + _START_MARGIN_S > target.uptime_s:
            continue
        if any(value for name, _, value in target.metrics if name == "overloaded"):
            continue  # It is too busy to answer in time.
        address = source.voters.get(target.server_id, "its address")
        problem = SetupProblem(
            "unreachable",
            f"cannot connect to {target.server_id}",
            f"Its last attempt at {address} has failed. After the loss of a server, these two may need each other.",
            "Check the routes and firewalls: each server must reach every other, at its advertised address.",
        )
        yield ServerProblem(source.server_id, problem)


def _own_names(statuses: Iterable[NodeStatus]) -> set[str]:
    """The ids and hosts of all members. These names need not be in every certificate."""
    members = [member for status in statuses for member in members_of(status).items()]
    return {server for server, _ in members} | {host_of(address) for _, address in members}


def _may_name_removed_servers(hosts: Mapping[ServerId, list[str]], statuses: Sequence[NodeStatus]) -> bool:
    """Whether a certificate may still list the host of a removed server.

    That is possible if a server was removed, and a certificate lists the hosts of several members. The removed host
    would be indistinguishable from the host of a load balancer."""
    for status in statuses:
        machines = {host_of(address) for address in members_of(status).values()}
        listed = [host for host in machines.intersection(hosts.get(status.server_id, ())) if not is_loopback(host)]
        if status.removed and len(listed) > 1:
            return True
    return False


def _missing_hosts(hosts: Mapping[ServerId, list[str]], own_names: set[str]) -> Iterator[ServerProblem]:
    """A problem for each server whose certificate lacks a host that most certificates have, such as a load balancer."""
    for host in sorted(set(chain.from_iterable(hosts.values())) - own_names):
        lacking = [server for server in hosts if not _covers(hosts[server], host)]
        if is_loopback(host) or 2 * len(lacking) >= len(hosts):
            continue
        problem = SetupProblem(
            "host-missing",
            f"has no certificate for {host}",
            f"The other servers have one. Clients that connect to {host} refuse this server.",
            f"Create its certificate again, with {host} among the hosts (tf-raft cert --host). No restart is needed.",
        )
        for server in lacking:
            yield ServerProblem(server, problem)


def _covers(names: Sequence[str], host: str) -> bool:
    _, _, domain = host.partition(".")
    return host in names or f"*.{domain}" in names


def _differences(key: str, values: Mapping[ServerId, str]) -> Iterator[ServerProblem]:
    """A problem for each server outside the largest group with equal values; for all, if no group is the largest."""
    groups: defaultdict[str, list[ServerId]] = defaultdict(list)
    for server, value in values.items():
        groups[value].append(server)
    if len(groups) < 2:
        return
    largest, *others = sorted(groups.values(), key=len, reverse=True)
    differing = list(values) if len(largest) == len(others[0]) else list(chain.from_iterable(others))
    problem = _file_difference(key, groups) if key in _FILES else _value_difference(key, groups)
    for server in differing:
        yield ServerProblem(server, problem)


def _value_difference(key: str, groups: Mapping[str, list[ServerId]]) -> SetupProblem:
    parts = [f"{value or 'not set'} on {' '.join(servers)}" for value, servers in groups.items()]
    return SetupProblem(
        "servers-differ",
        f"differs in {key}",
        f"{key} is {', but '.join(parts)}. Clients get different behaviour from each server, or after a failover.",
        f"Give all servers the same {key}, and restart those that you change, one at a time.",
    )


def _file_difference(key: str, groups: Mapping[str, list[ServerId]]) -> SetupProblem:
    parts = []
    for digest, servers in groups.items():
        contents = f"version {digest}" if digest else "none"
        parts.append(f"{contents} on {' '.join(servers)}")
    return SetupProblem(
        "servers-differ",
        f"differs in {key}",
        f"The servers have loaded different {_FILES[key]}: {', but '.join(parts)}. They do not admit the same clients.",
        f"Copy the current file to every server, at the path in its setting {key}: the majority may have the outdated "
        "one. No restart is needed for that.",
    )
