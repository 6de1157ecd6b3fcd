"""Property: quorum calculations, compared with an implementation that tries all subsets."""

from collections.abc import Mapping, Sequence
from itertools import chain, combinations
from unittest.mock import patch

from hypothesis import given
from hypothesis import strategies as st

from tfraft.core.configuration import Configuration, quorum_size

SERVERS = "abcdefg"
clusters = st.sets(st.sampled_from(SERVERS), min_size=1, max_size=7).map(sorted).map("".join)
answering = st.lists(st.sampled_from(SERVERS + "xyz"), max_size=12)
indexes = st.dictionaries(st.sampled_from(SERVERS + "xyz"), st.integers(0, 6))


def subsets(servers: Sequence[str]) -> list[set[str]]:
    """All subsets of these servers."""
    return [
        set(members) for members in chain.from_iterable(combinations(servers, size) for size in range(len(servers) + 1))
    ]


def quorums(servers: Sequence[str]) -> list[set[str]]:
    """All subsets with more than half of the servers."""
    return [members for members in subsets(servers) if len(members) > len(servers) - len(members)]


def agreed_by_trying(servers: str, reached: Mapping[str, float]) -> float:
    """The highest number such that all members of some quorum have reached it."""
    return max(min(reached.get(server, 0) for server in quorum) for quorum in quorums(servers))


@given(servers=clusters, granted=answering)
def test_a_quorum_is_more_than_half_of_the_voters(servers: str, granted: list[str]) -> None:
    """Repeated replies count once, and those of unknown servers do not count."""
    expected = any(quorum <= set(granted) for quorum in quorums(servers))
    assert Configuration.of(servers).can_serve(granted) == expected


@given(old=clusters, new=clusters, granted=answering)
def test_a_joint_quorum_contains_a_quorum_of_the_old_and_of_the_new_voters(
    old: str, new: str, granted: list[str]
) -> None:
    """§4.3: agreement requires separate majorities from both the old and new configurations."""
    joint = Configuration.of(old).joint_with(dict.fromkeys(new, ""))
    expected = Configuration.of(old).can_serve(granted) and Configuration.of(new).can_serve(granted)
    assert joint.can_serve(granted) == expected


@given(old=clusters, new=clusters)
def test_a_joint_quorum_overlaps_every_quorum_of_the_old_and_of_the_new_voters(old: str, new: str) -> None:
    """§4.3: so the old and the new configuration can never decide independently."""
    joint = Configuration.of(old).joint_with(dict.fromkeys(new, ""))
    passing = [members for members in subsets(joint.ids) if joint.can_serve(members)]
    assert all(one & other for one in passing for other in quorums(old) + quorums(new))


@given(old=clusters, new=clusters, reached=indexes)
def test_the_agreed_index_of_a_joint_configuration_is_the_lower_one_of_both_sets_of_voters(
    old: str, new: str, reached: dict[str, int]
) -> None:
    """§4.3: log entries are replicated to all servers in both configurations, and a majority of each stores them."""
    joint = Configuration.of(old).joint_with(dict.fromkeys(new, ""))
    assert joint.quorum_value(reached) == min(agreed_by_trying(old, reached), agreed_by_trying(new, reached))


@given(servers=clusters)
def test_a_majority_is_the_size_of_the_smallest_quorum(servers: str) -> None:
    """This holds for even and odd numbers of voters."""
    assert Configuration.of(servers).majority == min(map(len, quorums(servers)))


@given(servers=clusters)
def test_any_two_quorums_share_a_voter(servers: str) -> None:
    """§3.6.3: the safety of Raft depends on this."""
    configuration = Configuration.of(servers)
    passing = [members for members in subsets(servers) if configuration.can_serve(members)]
    assert all(one & other for one in passing for other in passing)


@given(servers=clusters, newcomer=st.sampled_from("xyz"))
def test_quorums_of_neighbouring_configurations_share_a_voter(servers: str, newcomer: str) -> None:
    """§4.1: this makes changes of one server at a time safe."""
    old, new = Configuration.of(servers), Configuration.of(servers).with_server(newcomer, "")
    all_servers = servers + newcomer
    of_old = [members for members in subsets(all_servers) if old.can_serve(members)]
    of_new = [members for members in subsets(all_servers) if new.can_serve(members)]
    assert all(one & other for one in of_old for other in of_new)


@given(servers=clusters, reached=indexes)
def test_the_agreed_index_is_the_highest_that_a_quorum_has_reached(servers: str, reached: dict[str, int]) -> None:
    """§3.6.2: a majority of matchIndex[i] ≥ N. It is 0 for voters that have not replied, and other servers do not
    count."""
    assert Configuration.of(servers).quorum_value(reached) == agreed_by_trying(servers, reached)


@given(
    servers=clusters,
    heard=st.dictionaries(st.sampled_from(SERVERS), st.floats(0, 100, allow_nan=False), min_size=7),
)
def test_the_agreed_time_is_the_latest_since_which_a_quorum_has_replied(servers: str, heard: dict[str, float]) -> None:
    """§6.2: the same calculation, with times."""
    assert Configuration.of(servers).quorum_value(heard) == agreed_by_trying(servers, heard)


@given(clusters, indexes, st.lists(st.integers(1, 4), min_size=7, max_size=7))
def test_agreed_index_and_quorum_size_follow_a_rule_with_weights(servers, reached, weights):
    weight_of = dict(zip(SERVERS, weights, strict=True))

    def is_heavy(members, voters=()):
        return 2 * sum(map(weight_of.get, members)) > sum(map(weight_of.get, servers))

    agreed = max(min(reached.get(member, 0) for member in members) for members in filter(is_heavy, subsets(servers)))
    size = 1 + max(len(members) for members in subsets(servers) if not is_heavy(members))
    configuration = Configuration.of(servers)
    with patch("tfraft.core.configuration.is_commit_quorum", is_heavy):
        assert (configuration.quorum_value(reached), quorum_size(configuration.can_commit, servers)) == (agreed, size)
