"""A separate implementation of quorums, so that the checks do not depend on the code that they test (ch. 4)."""

from collections.abc import Iterable

from tfraft.core.configuration import Configuration, ServerId


def is_quorum(configuration: Configuration, servers: Iterable[ServerId]) -> bool:
    """Whether `servers` are a majority of the voters, and of the old voters if the configuration is joint (§4.3)."""
    named = set(servers)

    def is_majority_of(voters: tuple[tuple[ServerId, str], ...]) -> bool:
        present = [voter for voter, _ in voters if voter in named]
        return 2 * len(present) > len(voters)

    if configuration.old_voters and not is_majority_of(configuration.old_voters):
        return False
    return is_majority_of(configuration.voters)
