"""The cluster configuration (chapter 4): its members, the changes to them, and its quorums."""

import json
from collections.abc import Callable, Collection, Container, Iterable, Mapping
from dataclasses import replace
from itertools import combinations, islice
from typing import Final

from tfraft.support.record import record

ServerId = str
Voters = tuple[tuple[ServerId, str], ...]

MAX_NAME_BYTES: Final = 1024
"""Maximum size of an id or address. They are sent in every message, and in gRPC metadata, which is limited to 8 KiB."""
NEVER_LOST: Final[Mapping[ServerId, int]] = {}
"""The incarnations of a cluster in which no disk has lost its data."""


# An election quorum must share a voter with every other one, so that a term has only one leader (§3.4). It must also
# share a voter with every commit quorum, so that a new leader has all committed entries (§3.6.1).


def is_election_quorum(servers: Container[ServerId], voters: Voters) -> bool:
    """The rule for elections."""
    return is_majority(servers, voters)


def is_commit_quorum(servers: Container[ServerId], voters: Voters) -> bool:
    """The rule for commits and reads."""
    return is_majority(servers, voters)


def is_majority(servers: Container[ServerId], voters: Voters) -> bool:
    """Whether more than half of `voters` are among `servers`."""
    count = 0
    for voter, _ in voters:
        if voter in servers:
            count += 1
    return 2 * count > len(voters)


@record
class Configuration:
    """The members of the cluster: voters and learners as (id, address) pairs, sorted by id.

    While there are `old_voters`, the configuration is joint: decisions need a majority of the voters and one of the old
    voters (§4.3). `removed` contains the ids of former members, which are never used again. `incarnations` counts how
    often a voter's disk has lost its data, if ever. Only messages from that incarnation count (see `repair.py`).
    Learners that wait for their vote to be restored are included.

    A server with an empty configuration does not know its cluster yet, and never starts an election."""

    voters: tuple[tuple[ServerId, str], ...] = ()
    learners: tuple[tuple[ServerId, str], ...] = ()
    old_voters: tuple[tuple[ServerId, str], ...] = ()
    removed: tuple[ServerId, ...] = ()
    incarnations: tuple[tuple[ServerId, int], ...] = ()

    @classmethod
    def of(
        cls,
        voters: Mapping[ServerId, str] | Iterable[ServerId],
        learners: Mapping[ServerId, str] | Iterable[ServerId] = (),
        old_voters: Mapping[ServerId, str] | Iterable[ServerId] = (),
        removed: Iterable[ServerId] = (),
        incarnations: Mapping[ServerId, int] = NEVER_LOST,
    ) -> Configuration:
        """A configuration with these members, given as mappings from id to address, or as ids alone."""
        return cls(
            voters=sorted_members(voters),
            learners=sorted_members(learners),
            old_voters=sorted_members(old_voters),
            removed=tuple(sorted(removed)),
            incarnations=tuple(sorted(incarnations.items())),
        )

    # --- Members ---

    @property
    def ids(self) -> tuple[ServerId, ...]:
        """The ids of all voters, sorted; in a joint configuration, of the old and the new ones."""
        if not self.old_voters:
            return tuple(server for server, _ in self.voters)
        return tuple(sorted({server for server, _ in self.voters + self.old_voters}))

    @property
    def members(self) -> tuple[ServerId, ...]:
        """The ids of all members, voters and learners, sorted."""
        return tuple(sorted({server for server, _ in self.voters + self.old_voters + self.learners}))

    @property
    def is_joint(self) -> bool:
        """Whether this configuration is a transition between two sets of voters (§4.3)."""
        return bool(self.old_voters)

    def __str__(self) -> str:
        """The members, as text for logs and messages."""
        text = " ".join(self.ids)
        if self.old_voters:
            text += f", which is joint: {len(self.old_voters)} old voters, {len(self.voters)} new"
        if self.learners:
            text += "; learners " + " ".join(server for server, _ in self.learners)
        return text

    def __contains__(self, server: object) -> bool:
        """Whether `server` votes."""
        # A plain loop, because a leader calls this for every proposal, and `any` takes four times as long.
        for voter, _ in self.voters:
            if voter == server:
                return True
        return any(server == voter for voter, _ in self.old_voters)

    def is_learner(self, server: ServerId) -> bool:
        """Whether `server` is a member without a vote."""
        return server not in self and any(server == learner for learner, _ in self.learners)

    def address_of(self, server: ServerId) -> str:
        """The address of `server`, or an empty string for one that is not a member."""
        for member, address in self.voters + self.old_voters + self.learners:
            if member == server:
                return address
        return ""

    def incarnation_of(self, server: ServerId) -> int:
        """How often the disk of `server` had lost its data when the server got its vote."""
        for member, incarnation in self.incarnations:
            if member == server:
                return incarnation
        return 0

    def is_voter(self, server: ServerId, incarnation: int) -> bool:
        """Whether `server` is a voter, and its disk has not lost its data since it became one."""
        return server in self and self.incarnation_of(server) == incarnation

    def awaits_vote(self, server: ServerId) -> bool:
        """Whether `server` has lost its vote together with its data, and will get it back."""
        return self.is_learner(server) and self.incarnation_of(server) > 0

    # --- Changes ---

    def with_server(self, server: ServerId, address: str) -> Configuration:
        """This configuration with `server` as a voter, and no longer as a learner."""
        learners = without(self.learners, server)
        return replace(self, voters=sorted_members({**dict(self.voters), server: address}), learners=learners)

    def with_learner(self, server: ServerId, address: str) -> Configuration:
        """This configuration with `server` as a learner."""
        return replace(self, learners=sorted_members({**dict(self.learners), server: address}))

    def without_server(self, server: ServerId) -> Configuration:
        """This configuration without `server`, a voter or learner, and with its id among the removed ones."""
        rest = replace(self, voters=without(self.voters, server), learners=without(self.learners, server))
        return rest.with_removed([server])

    def with_address(self, server: ServerId, address: str) -> Configuration:
        """This configuration with a new address for the member `server`."""
        if server in self:
            return self.with_server(server, address)
        return self.with_learner(server, address)

    def without_vote(self, server: ServerId, incarnation: int) -> Configuration:
        """This configuration with `server`, whose disk has lost its data, as a learner that waits for its vote.

        It now counts as a different server with the same name, and its old votes and entries no longer count (§3.8)."""
        rest = replace(self, voters=without(self.voters, server))
        return rest.with_learner(server, self.address_of(server)).with_incarnations({server: incarnation})

    def with_incarnations(self, incarnations: Mapping[ServerId, int]) -> Configuration:
        """This configuration with new incarnations for these servers."""
        merged = dict(self.incarnations)
        merged.update(incarnations)
        above_zero = [(server, incarnation) for server, incarnation in merged.items() if incarnation]
        return replace(self, incarnations=tuple(sorted(above_zero)))

    def joint_with(self, voters: Mapping[ServerId, str]) -> Configuration:
        """The joint configuration for the transition to `voters`, none of which is still a learner."""
        learners = without(self.learners, *voters)
        return replace(self, voters=sorted_members(voters), learners=learners, old_voters=self.voters)

    def without_old_voters(self) -> Configuration:
        """The configuration that follows a joint one: only the new voters (§4.3)."""
        old_ids = {voter for voter, _ in self.old_voters}
        new_ids = {voter for voter, _ in self.voters}
        return replace(self, old_voters=()).with_removed(old_ids - new_ids)

    def with_removed(self, servers: Iterable[ServerId]) -> Configuration:
        """This configuration with `servers`, which are not members, added to the removed ids."""
        removed = {*self.removed, *servers}
        incarnations = without(self.incarnations, *removed)
        return replace(self, removed=tuple(sorted(removed)), incarnations=incarnations)

    # --- Quorums; their rules are `is_election_quorum` and `is_commit_quorum`, above this class ---

    def can_elect(self, servers: Container[ServerId]) -> bool:
        """Whether the votes of `servers` elect a leader. Servers that are not voters are ignored."""
        if self.old_voters and not is_election_quorum(servers, self.old_voters):
            return False
        return is_election_quorum(servers, self.voters)

    def can_commit(self, servers: Container[ServerId]) -> bool:
        """Whether `servers` are enough for a leader to commit an entry, confirm a read, and remain the leader."""
        if self.old_voters and not is_commit_quorum(servers, self.old_voters):
            return False
        return is_commit_quorum(servers, self.voters)

    def can_serve(self, servers: Container[ServerId]) -> bool:
        """Whether `servers` can both elect a leader and commit."""
        return self.can_elect(servers) and self.can_commit(servers)

    def quorum_value[Number: (int, float)](self, reached: Mapping[ServerId, Number]) -> Number:
        """The highest number that enough voters for a commit have reached. Voters missing from `reached` count as 0.

        With majorities, this is the median; for an even number of voters, the lower of the two middle numbers.

        Used to compute the index stored by a quorum (§3.6.2), the last heartbeat round that a quorum has answered
        (§6.4), and the time of the last contact with a quorum (§6.2). 0 for an empty configuration."""
        if self.old_voters:
            among_new = Configuration(self.voters).quorum_value(reached)
            among_old = Configuration(self.old_voters).quorum_value(reached)
            return min(among_new, among_old)
        ranking = []
        for voter, _ in self.voters:
            ranking.append((reached.get(voter, 0), voter))
        ranking.sort()
        servers_ahead = set()
        while ranking:
            value, voter = ranking.pop()
            servers_ahead.add(voter)
            if is_commit_quorum(servers_ahead, self.voters):
                return value
        return 0

    # --- For the extensions ---

    def min_commit_size(self) -> int:
        """The size of the smallest commit quorum of the (new) voters. 1 for an empty configuration."""
        ids = [voter for voter, _ in self.voters]
        for size in range(1, len(ids) + 1):
            if any(is_commit_quorum(servers, self.voters) for servers in _subsets(ids, size)):
                return size
        return 1

    @property
    def majority(self) -> int:
        """For reports: how many of the (new) voters elect a leader. 1 for an empty configuration."""
        new = Configuration(self.voters)
        return quorum_size(new.can_elect, new.ids)

    def describe_unequal_quorums(self) -> str:
        """For reports: the sizes of the quorums, if the rules were changed so that they differ; otherwise empty."""
        new = Configuration(self.voters)
        to_commit = quorum_size(new.can_commit, new.ids)
        if to_commit == self.majority == self.min_commit_size():
            return ""
        return f"any {to_commit} can commit, and any {self.majority} can elect"

    # --- Encoding ---

    def encode(self) -> bytes:
        """The data of a CONFIGURATION entry, as JSON. Equal configurations give equal bytes."""
        parts = {
            "voters": dict(self.voters),
            "learners": dict(self.learners),
            "old_voters": dict(self.old_voters),
            "removed": list(self.removed),
            "incarnations": dict(self.incarnations),
        }
        given = {name: part for name, part in parts.items() if part or name == "voters"}
        return json.dumps(given, separators=(",", ":")).encode()

    @classmethod
    def decode(cls, data: bytes) -> Configuration:
        """The inverse of `encode`. Raises ValueError, LookupError, TypeError or AttributeError for any other bytes."""
        parts = json.loads(data)
        given = {name: parts.get(name, {}) for name in ("learners", "old_voters", "removed", "incarnations")}
        return cls.of(parts["voters"], **given)


EMPTY = Configuration()
_MAX_SUBSETS: Final = 126
"""To find the size of a quorum, this many sets of each size are tried. With up to nine voters, these are all sets.

A rule that only counts the voters would need just one."""


def quorum_size(is_enough: Callable[[Container[ServerId]], bool], servers: Collection[ServerId]) -> int:
    """For reports: how many of `servers` are enough, whichever they are. One more than all if even all are too few."""
    for size in range(len(servers), 0, -1):
        if not all(map(is_enough, _subsets(servers, size))):
            return size + 1
    return 1


def _subsets(servers: Iterable[ServerId], size: int) -> Iterable[set[ServerId]]:
    return map(set, islice(combinations(servers, size), _MAX_SUBSETS))


def sorted_members(members: Mapping[ServerId, str] | Iterable[ServerId]) -> tuple[tuple[ServerId, str], ...]:
    """Members in the form that a configuration stores."""
    addresses = dict(members) if isinstance(members, Mapping) else dict.fromkeys(members, "")
    return tuple(sorted(addresses.items()))


def without[T](members: tuple[tuple[ServerId, T], ...], *servers: ServerId) -> tuple[tuple[ServerId, T], ...]:
    """All items except those of `servers`."""
    return tuple((server, value) for server, value in members if server not in servers)


def invalid_name_reason(what: str, name: str) -> str:
    """Why `name` is not a valid id or address, as a sentence about `what`; an empty string if it is valid."""
    try:
        size = len(name.encode())
    except UnicodeEncodeError as error:
        return f"{what} is not valid Unicode: {error.reason}"
    if size > MAX_NAME_BYTES:
        return f"{what} can have at most {MAX_NAME_BYTES} bytes, not {size}"
    return ""
