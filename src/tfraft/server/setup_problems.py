"""The problems in the setup of a cluster: those that its servers report, and settings in which they differ."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from itertools import chain

from tfraft.core.configuration import ServerId
from tfraft.node.status import NodeStatus, SetupProblem
from tfraft.record import record

_FILES = {"users": "users, roles or passwords", "tls_ca": "certificate authorities"}
"""The contents of the files that must be equal, by their settings. A status has only a digest of them."""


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
    for key in sorted({key for status in ordered for key in status.shared_settings}):
        values = {status.server_id: status.shared_settings[key] for status in ordered if key in status.shared_settings}
        problems += _differences(key, values)
    return problems


def servers_by_problem(problems: Iterable[ServerProblem]) -> dict[SetupProblem, list[ServerId]]:
    """Each problem once, with the servers that have it."""
    servers: dict[SetupProblem, list[ServerId]] = {}
    for found in problems:
        servers.setdefault(found.problem, []).append(found.server_id)
    return servers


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
        f"Copy the current file to every server, at the path in its setting {key}. No restart is needed for that.",
    )
