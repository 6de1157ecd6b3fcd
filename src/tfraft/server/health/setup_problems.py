"""The problems in the setup of a cluster: those that its servers report, and settings in which they differ."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import chain, permutations
from typing import Final

from tfraft.adapters.security.server_domain import name_of
from tfraft.core.configuration import ServerId
from tfraft.node.reporting.status import NodeStatus, SetupProblem
from tfraft.server.health.certificate_hosts import CERTIFICATE_HOSTS, hosts_of, missing_hosts
from tfraft.server.health.client_addresses import redis_commands_seen, wrong_redis_addresses
from tfraft.support.record import record

_PART_OF_A_CHANGE: Final = frozenset({"servers-differ", "restart-needed", "host-dropped"})
"""The kinds of problems that are normal while the servers are changed in turn."""
_START_MARGIN_S: Final = 1.0
"""Allows for the time between two statuses, and between the start of a node and the opening of its port."""
_FILES: Final = {"users": "users, roles or passwords", "tls_ca": "certificate authorities"}
"""For each setting whose file must be equal on all servers: what the file contains. A status has only its digest."""
_ADOPTING_A_DOMAIN: Final = (
    "To change tls_domain, first give every server a certificate with both its old and its new name, and only then "
    "restart them with the setting, one at a time (docs/reference/access.md#adopt-a-domain)."
)
"""A restart without such certificates cuts one more server off, and can cost the majority."""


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
    for server, problem in chain(missing_hosts(ordered), wrong_redis_addresses(ordered)):
        problems.append(ServerProblem(server, problem))
    keys = {key for status in ordered for key in status.shared_settings} - {CERTIFICATE_HOSTS}
    for key in sorted(keys):
        values = {status.server_id: status.shared_settings[key] for status in ordered if key in status.shared_settings}
        problems += _differences(key, values)
    return problems


def undependable_servers(statuses: Sequence[NodeStatus]) -> set[ServerId]:
    """The servers that work now, but might fail the cluster or its clients after another server has stopped."""
    harmless = {*_PART_OF_A_CHANGE, "snapshot-deleted", "founders-missing"}
    if not redis_commands_seen(statuses):  # The servers may be getting their Redis ports right now.
        harmless.add("redis-address")
    return {found.server_id for found in setup_problems(statuses) if found.problem.kind not in harmless}


def servers_by_problem(problems: Iterable[ServerProblem]) -> dict[SetupProblem, list[ServerId]]:
    """Each problem once, with the servers that have it."""
    servers: dict[SetupProblem, list[ServerId]] = {}
    for found in problems:
        servers.setdefault(found.problem, []).append(found.server_id)
    return servers


def certificate_remedy(statuses: Collection[NodeStatus]) -> str:
    """The advice for servers that cannot reach each other, if their certificates can explain that; otherwise empty."""
    for status in statuses:
        if any(problem.kind == "certificate-refused" for problem in status.setup_problems):
            return f"Replace the certificate of {status.server_id}, which other servers refuse, or correct its tls_ca."
    for status, peer in permutations(statuses, 2):
        domain = status.shared_settings.get("tls_domain", "")
        name = name_of(peer.server_id, domain)
        if domain != peer.shared_settings.get("tls_domain", "") and name not in hosts_of(peer):
            return (
                f"The certificate of {peer.server_id} lacks the name {name}, which {status.server_id} expects. "
                + _ADOPTING_A_DOMAIN
            )
    digests = {status.shared_settings.get("tls_ca") for status in statuses} - {None, ""}
    if len(digests) < 2:
        return ""
    return (
        "They trust different certificate authorities. Give each server the current tls_ca and a certificate signed by "
        "it (docs/reference/access.md#change-the-authority). No restart is needed."
    )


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
            certificate_remedy([source, target])
            or "Check the routes and firewalls: each server must reach every other, at its advertised address.",
        )
        yield ServerProblem(source.server_id, problem)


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
    if key == "max_memory_bytes":
        groups = {"0 or not set" if value == "0" else value: servers for value, servers in groups.items()}
    parts = [f"{value or 'not set'} on {' '.join(servers)}" for value, servers in groups.items()]
    effect = "Clients get different behaviour from each server, or after a failover."
    remedy = f"Give all servers the same {key}, and restart those that you change, one at a time."
    if key == "tls_domain":
        effect = "They do not count the same certificates as those of servers."
        remedy = _ADOPTING_A_DOMAIN
    return SetupProblem("servers-differ", f"differs in {key}", f"{key} is {', but '.join(parts)}. {effect}", remedy)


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
