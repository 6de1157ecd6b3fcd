"""The rules for the files, settings, certificates and addresses of the servers."""

from collections.abc import Iterator
from typing import Final

from tfraft.doctor.diagnosis import Diagnosis, Severity
from tfraft.doctor.facts import Facts
from tfraft.doctor.formatting import duration, join_names
from tfraft.server.health.client_addresses import wrong_address
from tfraft.server.health.setup_problems import servers_by_problem, setup_problems

_CRITICAL = ("two-clusters", "certificate-refused")
"""The kinds of setup problems that are critical. All others are warnings."""
WARN_BEFORE_S: Final = 30 * 86400
"""A server starts to log a warning at the same time."""
_TEXTS: Final = {
    "server": (
        "The certificate of {}",
        "Create new certificates, for example with tf-raft cert, and replace their files. No restart is needed.",
    ),
    "authority": (
        "The certificate authority of {}",
        "Change to a new authority (docs/reference/access.md#change-the-authority). "
        "If only an intermediate authority expires, new certificates are enough. No restart is needed.",
    ),
}
"""The subject and the remedy of the diagnosis, by the label `certificate` of the metric."""


def wrong_setup(facts: Facts) -> Iterator[Diagnosis]:
    """A server reports a problem of its own files, or differs from the others in what it has loaded."""
    problems = setup_problems(facts.cluster.statuses.values())
    for problem, servers in servers_by_problem(problems).items():
        subject = servers[0] if len(servers) == 1 else f"Each of {', '.join(servers)}"
        yield Diagnosis(
            problem.kind,
            Severity.CRITICAL if problem.kind in _CRITICAL else Severity.WARNING,
            f"{subject} {problem.summary}.",
            problem.why,
            problem.remedy,
            tuple(servers),
        )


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
            what = f"{server} {problem.summary}."
            yield Diagnosis(problem.kind, Severity.WARNING, what, problem.why, problem.remedy, (server,))


def expiring_certificates(facts: Facts) -> Iterator[Diagnosis]:
    """The certificate of a server, or that of its authority, expires soon by the clock of that server."""
    for kind, (subject, remedy) in _TEXTS.items():
        left_s = {
            server: expiry_s - status.clock_s
            for server, status in facts.cluster.statuses.items()
            for metric, labels, expiry_s in status.metrics
            if metric == "certificate_expiry_timestamp_seconds" and labels["certificate"] == kind
        }
        servers = tuple(server for server in left_s if left_s[server] < WARN_BEFORE_S)
        if servers:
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
