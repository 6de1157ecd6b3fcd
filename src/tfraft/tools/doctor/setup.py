"""The rules for the files, settings, certificates and addresses of the servers."""

from collections.abc import Iterator
from typing import Final

from tfraft.node.reporting.status import NodeStatus, SetupProblem
from tfraft.server.health.client_addresses import wrong_address
from tfraft.server.health.container_memory import ContainerMemory
from tfraft.server.health.setup_problems import servers_by_problem, setup_problems
from tfraft.support.sentences import join_names
from tfraft.tools.doctor.diagnosis import Diagnosis, Severity
from tfraft.tools.doctor.facts import Facts
from tfraft.tools.doctor.formatting import duration

_CRITICAL = ("two-clusters", "certificate-refused")
"""The kinds of setup problems that are critical. All others are warnings."""
WARN_BEFORE_S: Final = 30 * 86400
"""For servers before 0.11.0, which do not report when the warning of an expiry should begin."""
_TEXTS: Final = {
    "server": (
        "The certificate of {}",
        "Create new certificates, for example with tf-raft cert, and replace their files. No restart is needed.",
    ),
    "authority": (
        "The certificate authority of {}",
        "If the authority has been renewed, delete its old copy from tls_ca and tls_cert, also at the clients. "
        "Otherwise change to a new authority (docs/reference/access.md#change-the-authority). "
        "If only an intermediate authority expires, new certificates are enough. No restart is needed.",
    ),
}
"""The subject and the remedy of the diagnosis, by the label `certificate` of the metric."""


def wrong_setup(facts: Facts) -> Iterator[Diagnosis]:
    """A server reports a problem of its own files, or differs from the others in what it has loaded."""
    problems = setup_problems(facts.cluster.statuses.values())
    for problem, servers in servers_by_problem(problems).items():
        yield _diagnosis(problem, tuple(servers))


def _diagnosis(problem: SetupProblem, servers: tuple[str, ...]) -> Diagnosis:
    subject = servers[0] if len(servers) == 1 else f"Each of {', '.join(servers)}"
    severity = Severity.CRITICAL if problem.kind in _CRITICAL else Severity.WARNING
    return Diagnosis(problem.kind, severity, f"{subject} {problem.summary}.", problem.why, problem.remedy, servers)


def small_container(facts: Facts) -> Iterator[Diagnosis]:
    """The memory limit of a container does not suit `max_memory_bytes`.

    That setting must be equal on all servers, so the advice is that for the smallest container."""
    found = {}
    for server, status in facts.cluster.statuses.items():
        metrics = {name: int(value) for name, _, value in status.metrics if name.endswith("memory_limit_bytes")}
        limit = metrics.get("container_memory_limit_bytes")
        setting = int(status.shared_settings.get("max_memory_bytes", 0)) or metrics.get("memory_limit_bytes", 0)
        if limit is not None and (problem := ContainerMemory(limit).problem(setting)):
            found[server] = limit, problem
    if found:
        _, problem = min(found.values(), key=lambda pair: pair[0])
        servers = tuple(server for server, (_, other) in found.items() if other == problem)
        yield _diagnosis(problem, servers)


def closed_redis_port(facts: Facts) -> Iterator[Diagnosis]:
    """The address of a server accepts no connection, unlike most others. If most fail, a firewall may keep us out."""
    closed = [server for server, accepts in facts.redis_ports.items() if not accepts]
    if 2 * len(closed) >= len(facts.redis_ports):
        return
    problems = setup_problems(facts.cluster.statuses.values())
    explained = {found.server_id for found in problems if found.problem.kind == "redis-address"}
    for server in closed:
        if server not in explained:
            address = facts.cluster.statuses[server].redis_address
            problem = wrong_address(address, "Nothing accepts a connection there, unlike at the other servers.")
            yield _diagnosis(problem, (server,))


def expiring_certificates(facts: Facts) -> Iterator[Diagnosis]:
    """The certificate of a server, or that of its authority, expires soon by the clock of that server."""
    for kind, (subject, remedy) in _TEXTS.items():
        left_s = {
            server: expiry_s - status.clock_s
            for server, status in facts.cluster.statuses.items()
            if (expiry_s := _expiry_to_warn_of(status, kind)) is not None
        }
        if left_s:
            servers = tuple(left_s)
            first_s = min(left_s.values())
            when = f"expires in {duration(first_s)}" if first_s > 0 else "has expired"
            yield Diagnosis(
                "certificate-expires",
                Severity.WARNING if first_s > 0 else Severity.CRITICAL,
                f"{subject.format(join_names(servers))} {when}.",
                "Open connections outlast a certificate, but neither servers nor clients can open new ones.",
                remedy,
                servers,
            )


def _expiry_to_warn_of(status: NodeStatus, kind: str) -> float | None:
    """When this kind of certificate of a server expires; None if it is too early for a warning."""
    times_s = {metric: value for metric, labels, value in status.metrics if labels.get("certificate") == kind}
    expiry_s = times_s.get("certificate_expiry_timestamp_seconds")
    if expiry_s is None:
        return None
    warn_at_s = times_s.get("certificate_warning_timestamp_seconds", expiry_s - WARN_BEFORE_S)
    return expiry_s if status.clock_s > warn_at_s else None
