"""The rule for the files and settings that the servers have loaded."""

from collections.abc import Iterator

from tfraft.doctor.diagnosis import Diagnosis, Severity
from tfraft.doctor.facts import Facts
from tfraft.server.health.setup_problems import servers_by_problem, setup_problems

_CRITICAL = ("two-clusters", "certificate-refused")
"""The kinds of setup problems that are critical. All others are warnings."""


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
