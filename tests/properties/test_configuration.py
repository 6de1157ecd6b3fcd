"""Property: configurations survive encoding and decoding, and their changes are correct."""

from hypothesis import given
from hypothesis import strategies as st

from tfraft.core.configuration import Configuration

ids = st.text(max_size=6)
voters = st.dictionaries(ids, st.text(max_size=12), max_size=6)
lives = st.dictionaries(ids, st.integers(1, 2**40), max_size=3)


@given(voters=voters, learners=voters, old_voters=voters, removed=st.sets(ids, max_size=4), incarnations=lives)
def test_a_configuration_survives_encoding_and_decoding(
    voters: dict[str, str],
    learners: dict[str, str],
    old_voters: dict[str, str],
    removed: set[str],
    incarnations: dict[str, int],
) -> None:
    """With any ids and addresses, learners, old voters, removed servers and lost disks."""
    configuration = Configuration.of(voters, learners, old_voters, removed, incarnations)
    assert Configuration.decode(configuration.encode()) == configuration


@given(voters=voters, data=st.data())
def test_equal_configurations_have_equal_encodings(voters: dict[str, str], data: st.DataObject) -> None:
    """The order of the arguments does not matter: two servers that append the same change append the same entry."""
    shuffled = data.draw(st.permutations(list(voters.items())))
    assert Configuration.of(dict(shuffled)).encode() == Configuration.of(voters).encode()


@given(voters=voters, server=ids, address=st.text(max_size=12))
def test_with_server_and_without_server_match_a_dict(voters: dict[str, str], server: str, address: str) -> None:
    """The expected result is computed with a dict."""
    configuration = Configuration.of(voters)
    assert configuration.with_server(server, address) == Configuration.of({**voters, server: address})
    rest = {voter: where for voter, where in voters.items() if voter != server}
    assert configuration.without_server(server) == Configuration.of(rest, removed={server})
    assert (server in configuration) == (server in voters)
    assert configuration.address_of(server) == voters.get(server, "")


@given(old=voters, new=voters, learners=voters, removed=st.sets(ids, max_size=4))
def test_a_joint_configuration_contains_both_sets_of_voters_and_ends_with_the_new_one(
    old: dict[str, str], new: dict[str, str], learners: dict[str, str], removed: set[str]
) -> None:
    """§4.3: afterwards, old voters that are not in the new set are removed for good."""
    start = Configuration.of(old, {learner: at for learner, at in learners.items() if learner not in old}, (), removed)
    joint = start.joint_with(new)
    assert set(joint.ids) == old.keys() | new.keys()
    assert set(joint.members) == set(start.members) | new.keys()
    end = joint.without_old_voters()
    assert dict(end.voters) == new
    assert set(end.learners) == {place for place in start.learners if place[0] not in new}
    assert set(end.removed) == removed | (old.keys() - new.keys())
    assert not end.is_joint


@given(voters=voters, learners=voters, server=ids, address=st.text(max_size=12))
def test_a_learner_is_a_member_without_a_vote(
    voters: dict[str, str], learners: dict[str, str], server: str, address: str
) -> None:
    """§4.2.1: it can become a voter, move, and be removed."""
    start = Configuration.of(voters, {learner: at for learner, at in learners.items() if learner not in voters})
    assert start.with_learner(server, address).is_learner(server) == (server not in voters)
    assert not start.with_learner(server, address).with_server(server, address).is_learner(server)
    assert server not in start.without_server(server).members
    for member in start.members:
        moved = start.with_address(member, address)
        assert moved.address_of(member) == address
        assert (moved.ids, moved.members) == (start.ids, start.members)


@given(servers=st.lists(ids, max_size=6))
def test_a_configuration_can_be_created_from_ids_only(servers: list[str]) -> None:
    """Duplicates are removed, and the ids are sorted."""
    configuration = Configuration.of(servers)
    assert configuration.ids == tuple(sorted(set(servers)))
    assert {address for _, address in configuration.voters} <= {""}


@given(voters=st.dictionaries(ids, st.text(max_size=12), min_size=1, max_size=6), data=st.data())
def test_a_server_that_has_lost_its_disk_regains_its_vote_in_another_incarnation(
    voters: dict[str, str], data: st.DataObject
) -> None:
    """§3.8: at most one incarnation of a server counts. Removing the server also removes its incarnation."""
    server, life = data.draw(st.sampled_from(sorted(voters))), data.draw(st.integers(1, 9))
    start = Configuration.of(voters)
    assert start.is_voter(server, 0)
    lost = start.without_vote(server, life)
    assert (lost.awaits_vote(server), lost.address_of(server)) == (True, voters[server])
    assert not any(lost.is_voter(server, number) for number in range(10))
    rejoined = lost.with_server(server, voters[server])
    assert [number for number in range(10) if rejoined.is_voter(server, number)] == [life]
    assert not rejoined.awaits_vote(server)
    assert rejoined.voters == start.voters
    assert rejoined.without_server(server).incarnations == ()
    assert rejoined.joint_with({"new": ""}).without_old_voters().incarnation_of(server) == (
        life if server == "new" else 0
    )
    assert Configuration.of([], [server]).awaits_vote(server) is False
