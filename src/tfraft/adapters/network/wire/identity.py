"""Identification of nodes: what a node sends with every call, and the checks of the receiver. No I/O here.

A caller states its identity in a `Claim`: its cluster, its id and its versions. Over gRPC, the claim is sent as
metadata. A client sends no claim, or a claim with an empty `caller`. A server that is asked describes itself in an
`Identification`.

Two nodes refuse each other if one has a cluster version in its log that the other does not support (see
`node/service/cluster_version.py`). Releases without cluster versions compare only the version of the protocol, so a
caller with a cluster version in its log sends `WITH_CLUSTER_VERSION` as its protocol version, which they refuse.
So does a node that states no cluster versions, as with a user's own state machine: 0.1.0 would skip the entries of
writes that are `in_order`, and so have other data than the leader.

A cluster that is restored or recovered gets a new id, whose second half is copied from the id of the original cluster.
So the cluster id shows where the data came from.
"""

import re
from collections.abc import Callable, Iterable, Sequence
from typing import Final

from tfraft.adapters.network.wire.messages import VERSION
from tfraft.adapters.network.wire.names import ADDRESS_PATTERN
from tfraft.core.configuration import EMPTY, Configuration, ServerId
from tfraft.errors import OTHER_CLUSTER
from tfraft.support.record import prepare_decoding, record
from tfraft.version import LAST_UNLOGGED_VERSION

WITH_CLUSTER_VERSION: Final = f"{VERSION}.1"
FIRST_RELEASE: Final = "it runs tf-raft 0.1.0: upgrade its cluster through 0.14.0, or with all servers stopped"

_VERSION_KEY: Final = "tfraft-version"
_CLUSTER_KEY: Final = "tfraft-cluster-bin"
_CALLER_KEY: Final = "tfraft-caller-bin"
_CALLED_KEY: Final = "tfraft-called-bin"
_LOGGED_KEY: Final = "tfraft-cluster-version"
_NEWEST_KEY: Final = "tfraft-newest-version"
RIVAL_KEY: Final = "tfraft-rival-bin"
"""Sent with `identify` by a rival (see `server/joining/other_clusters.py`): a node of another cluster whose
configuration lists the called server, with its id and address. The value is the rival's own address."""
_INHERITED: Final = slice(-16, None)
"""The part that related cluster ids share. Messages may show only the start of an id."""


def related_id(cluster_id: str, fresh: str) -> str:
    """An id for a new cluster that gets the data of this one, made from the random id `fresh`."""
    if len(cluster_id) != len(fresh):
        return fresh
    return fresh[: _INHERITED.start] + cluster_id[_INHERITED]


def are_related(one: str, other: str) -> bool:
    """Whether these are the ids of two different clusters whose data have the same origin."""
    return one != other and one[_INHERITED] == other[_INHERITED]


def majority_cluster(cluster_ids: Sequence[str], address_count: int) -> str:
    """The cluster that has answered at more than half of a client's addresses; empty if there is none."""
    return next((found for found in cluster_ids if 2 * cluster_ids.count(found) > address_count), "")


def explain_refusal(refusal: str) -> str:
    """The reason for which a server refuses a call, with the way on if it is the reason that only 0.1.0 gives."""
    is_first_release = refusal == f"this server uses protocol version {VERSION}, not {WITH_CLUSTER_VERSION}"
    return FIRST_RELEASE if is_first_release else refusal


def refusing_cluster(refusal: str) -> str:
    """The id of the other cluster that a server belongs to, if that is why it refuses a call; otherwise empty.

    A refusal of a connection is only a text, in all releases. `Claim` writes it, and only this function takes it
    apart."""
    if not refusal.startswith(OTHER_CLUSTER):
        return ""
    cluster_id, _, _ = refusal.removeprefix(OTHER_CLUSTER).partition(",")
    return cluster_id.strip()


@prepare_decoding
@record
class Versions:
    """The cluster version in the log of a node, and the newest that it supports. Each is 0 if unknown."""

    logged: int = 0
    newest: int = 0

    def excludes(self, other: Versions) -> bool:
        """Whether a node with the versions `other` cannot read this node's log."""
        return 0 < other.newest < self.logged


_NOT_SENT: Final = Versions(0, LAST_UNLOGGED_VERSION)
"""The versions that are assumed for a caller of an older release, which sends none."""


@prepare_decoding
@record
class Claim:
    """What a node sends with a call: protocol version, cluster (empty if unknown), its own id, the called server's id,
    and its cluster versions."""

    cluster_id: str
    caller: ServerId
    called: ServerId
    version: str = str(VERSION)
    versions: Versions = _NOT_SENT

    def as_metadata(self) -> tuple[tuple[str, str | bytes], ...]:
        """The claim as gRPC metadata. Invalid Unicode in a name is escaped, and then matches no server."""
        return (
            (_VERSION_KEY, self.version),
            (_CLUSTER_KEY, self.cluster_id.encode(errors="backslashreplace")),
            (_CALLER_KEY, self.caller.encode(errors="backslashreplace")),
            (_CALLED_KEY, self.called.encode(errors="backslashreplace")),
            (_LOGGED_KEY, str(self.versions.logged)),
            (_NEWEST_KEY, str(self.versions.newest)),
        )

    @classmethod
    def in_metadata(cls, metadata: Iterable[tuple[str, str | bytes]]) -> Claim | None:
        """The claim in the metadata of a call; None for a client, which sends none."""
        values = {key: _as_text(value) for key, value in metadata if key.startswith("tfraft-")}
        if not values:
            return None
        cluster_id = values.get(_CLUSTER_KEY, "")
        caller = values.get(_CALLER_KEY, "")
        called = values.get(_CALLED_KEY, "")
        version = values.get(_VERSION_KEY, "")
        logged = values.get(_LOGGED_KEY, "")
        newest = values.get(_NEWEST_KEY, "")
        try:
            return cls(cluster_id, caller, called, version, Versions(int(logged), int(newest)))
        except ValueError:
            return cls(cluster_id, caller, called, version)

    def objection(self, cluster_id: str, server_id: ServerId) -> str:
        """Why the call is not for the server `server_id` of `cluster_id`; empty if it is, or if that is unknown.

        This rejects servers restored from a backup of another cluster, and machines that took over an address."""
        if self.version not in (str(VERSION), WITH_CLUSTER_VERSION):
            return f"this server uses protocol version {VERSION}, not {self.version or 'an unknown one'}"
        if cluster_id and self.cluster_id and self.cluster_id != cluster_id:
            return f"{OTHER_CLUSTER} {cluster_id}, not of {self.cluster_id}"
        if server_id and self.called and self.called != server_id:
            return f"{server_id} listens here, not {self.called}"
        return ""


UNNAMED: Final = Claim("", "", "", WITH_CLUSTER_VERSION)
"""The claim of a caller that may be a node, but does not know its id. Servers treat it as a client."""


@record
class LeaderInfo:
    """The leader and configuration known to a node; empty if unknown. `redis` is its address for Redis clients, if
    any."""

    leader_hint: ServerId = ""
    configuration: Configuration = EMPTY
    redis: str = ""


@record
class Identification:
    """A node's answer to `identify`. Unknown values are empty."""

    cluster_id: str
    server_id: ServerId
    leader_hint: ServerId = ""
    leader_address: str = ""
    members: tuple[tuple[ServerId, str], ...] = ()
    version: int = VERSION
    redis: str = ""
    """The address for Redis clients."""


class Identity:
    """The identity of a server. The cluster id, `versions` and `leader_info` can change later."""

    def __init__(self, cluster_id: str, server_id: ServerId) -> None:
        self.cluster_id = cluster_id
        self.server_id = server_id
        self.versions = Versions()
        self.leader_info: Callable[[], LeaderInfo] = LeaderInfo
        self.on_rival: Callable[[str], None] = lambda address: None

    def objection(self, claim: Claim | None) -> str:
        """Why a call with this claim is refused; empty if it is accepted. A call without a claim is always accepted."""
        if claim is None:
            return ""
        if objection := claim.objection(self.cluster_id, self.server_id):
            return objection
        # Clients name no caller. A node names no server if it only asks for the status, such as whether it was removed.
        if not (claim.caller and claim.called):
            return ""
        if self.versions.excludes(claim.versions):
            return f"the cluster has version {self.versions.logged}, which {claim.caller} does not support: upgrade it"
        if claim.versions.excludes(self.versions):
            return (
                f"the cluster has version {claim.versions.logged}, which {self.server_id} does not support: upgrade it"
            )
        return ""

    def identification(self) -> Identification:
        """The answer to an `identify` call."""
        leader_info = self.leader_info()
        configuration = leader_info.configuration
        leader = leader_info.leader_hint
        members = tuple((member, configuration.address_of(member)) for member in configuration.members)
        address = configuration.address_of(leader)
        return Identification(self.cluster_id, self.server_id, leader, address, members, redis=leader_info.redis)


def rival_in(metadata: Iterable[tuple[str, str | bytes]]) -> str:
    """The address under `RIVAL_KEY`; empty if there is no valid one."""
    address = next((_as_text(value) for key, value in metadata if key == RIVAL_KEY), "")
    return address if re.fullmatch(ADDRESS_PATTERN, address) else ""


def _as_text(value: str | bytes) -> str:
    return value if isinstance(value, str) else value.decode(errors="backslashreplace")
