"""A separate implementation of quorums, so that the checks do not depend on the code that they test (ch. 4)."""

from collections.abc import Iterable

from tfraft.core.configuration import Configuration, ServerId


def is_quorum(configuration: Configuration, servers: Iterable[ServerId]) -> bool:
    """Whether `servers` are a majority of the voters, and of the old voters if the configuration is joint (§4.3)."""
    named = set(servers)
    sets = [configuration.voters] + ([configuration.old_voters] if configuration.old_voters else [])
    return all(sum(voter in named for voter, _ in voters) * 2 > len(voters) for voters in sets)
