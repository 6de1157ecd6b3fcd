"""Changes that students make to the core, for the nodes of this process."""

import inspect

from tfraft.core import configuration, election


def let_half_commit(monkeypatch):
    """The flexible quorums of docs/teaching.md: two of four servers commit, and three elect."""

    def is_commit_quorum(servers, voters):
        return 2 * sum(voter in servers for voter, _ in voters) >= len(voters)

    monkeypatch.setattr(configuration, "is_commit_quorum", is_commit_quorum)


def let_half_elect(monkeypatch):
    """The next step of that project, after which a term can have two leaders."""
    let_half_commit(monkeypatch)
    monkeypatch.setattr(configuration, "is_election_quorum", configuration.is_commit_quorum)


def drop_election_restriction(monkeypatch):
    """Voters no longer look at the log of a candidate."""
    monkeypatch.setattr("tfraft.core.log.Log.is_up_to_date", lambda *_: True)


def edit_election(monkeypatch, function, old, new):
    """Replace a text in a function of `election.py`."""
    source = inspect.getsource(getattr(election, function))
    assert old in source
    edited = {}
    exec(source.replace(old, new), vars(election), edited)  # noqa: S102
    monkeypatch.setattr(election, function, edited[function])
