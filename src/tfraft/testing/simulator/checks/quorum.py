"""The simulator's own rules for quorums, so that the checks do not depend on the code that they test."""

from collections.abc import Container

from tfraft.core.configuration import Configuration, ServerId, Voters


def is_election_quorum(servers: Container[ServerId], voters: Voters) -> bool:
    """The rule for elections."""
    return is_majority(servers, voters)


def is_commit_quorum(servers: Container[ServerId], voters: Voters) -> bool:
    """The rule for commits and reads."""
    return is_majority(servers, voters)


def is_majority(servers: Container[ServerId], voters: Voters) -> bool:
    """Whether more voters are among `servers` than are not."""
    present = [voter for voter, _ in voters if voter in servers]
    return len(present) > len(voters) - len(present)


def can_elect(configuration: Configuration, servers: Container[ServerId]) -> bool:
    """Whether the votes of `servers` elect a leader."""
    return all(is_election_quorum(servers, voters) for voters in _sets_of_voters(configuration))


def can_commit(configuration: Configuration, servers: Container[ServerId]) -> bool:
    """Whether `servers` are enough to commit an entry, or to confirm a leader."""
    return all(is_commit_quorum(servers, voters) for voters in _sets_of_voters(configuration))


def can_serve(configuration: Configuration, servers: Container[ServerId]) -> bool:
    """Whether `servers` can both elect a leader and commit."""
    return can_elect(configuration, servers) and can_commit(configuration, servers)


def tolerates_a_failure(size: int) -> bool:
    """Whether a new cluster of this size goes on without any one of its servers."""
    servers = {f"s{number}" for number in range(1, size + 1)}
    return all(can_serve(Configuration.of(servers), servers - {failed}) for failed in servers)


def _sets_of_voters(configuration: Configuration) -> list[Voters]:
    """A joint configuration needs a quorum of the old voters, too (§4.3)."""
    if configuration.old_voters:
        return [configuration.voters, configuration.old_voters]
    return [configuration.voters]
