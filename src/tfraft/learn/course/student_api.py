"""`me`, the server as a student's functions see it, and the messages that they get.

Both reject invalid values, and names that were never set. Otherwise, a misspelt name would only show much later, for
example as a server that never votes. Attributes that the student adds to `me` last until the server restarts.
"""

import difflib
import sys
from collections.abc import Callable, Iterable, Mapping
from copy import deepcopy
from typing import Any, ClassVar

from tfraft.learn.course.server import CANDIDATE, FOLLOWER, LEADER, Entry, RequestVote, Server, Snapshot


class WrongUse(Exception):
    """The student's code has used an unknown name or an invalid value."""


class UnknownField(WrongUse, AttributeError):
    """Also an AttributeError, so that `hasattr` and `getattr` work."""


Expected = str | None
"""The result of a validator: None for a valid value, or else a description of what the field expects."""


def expect_whole_number(value: Any, server: Server) -> Expected:
    """Terms and indexes are whole numbers."""
    return None if type(value) is int and value >= 0 else "a whole number"


def expect_role(value: Any, server: Server) -> Expected:
    """The three roles of Figure 3.3."""
    return None if value in (FOLLOWER, CANDIDATE, LEADER) else '"follower", "candidate" or "leader"'


def expect_server(value: Any, server: Server) -> Expected:
    """A vote is for a server, or for none yet."""
    return None if value is None or value in server.servers else "the id of a server, or None"


def expect_set(value: Any, server: Server) -> Expected:
    """Votes are a set, so that a vote that arrives twice counts once."""
    is_collection = isinstance(value, set | frozenset | list | tuple | dict | None)
    return None if is_collection else "a set of server ids, such as {me.server_id}"


def expect_dict(value: Any, server: Server) -> Expected:
    """A leader has an index for each other server, and the state machine keeps keys and values."""
    return None if isinstance(value, dict) else "a dict"


Writable = Mapping[str, Callable[[Any, Server], Expected]]
"""The fields of `me` that a student may assign, each with its validator."""
Readable = Mapping[str, Callable[[Server], Any]]
"""The read-only fields of `me`, each with the function that computes it."""


class Me:
    """`me` in a student's function. Raises WrongUse for unknown names and invalid values.

    `_lines` has the line in which each field was set. A subclass for a step names its fields and adds its methods."""

    __slots__ = ("__dict__", "__weakref__", "_lines", "_server")
    _server: Server
    _writable: ClassVar[Writable] = {}
    _readable: ClassVar[Readable] = {}

    def __init__(self, server: Server) -> None:
        object.__setattr__(self, "_server", server)
        object.__setattr__(self, "__dict__", server.own)
        self._begin_call()

    def _begin_call(self) -> None:
        object.__setattr__(self, "_lines", {})

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__"):
            raise AttributeError(name)  # Python itself reads such names, for example to print `me`.
        if name in self._writable:
            return getattr(self._server, name)
        if name in self._readable:
            return self._readable[name](self._server)
        raise UnknownField(_unknown("me", name, self._names()))

    def __setattr__(self, name: str, value: Any) -> None:
        if name in self._writable:
            if expected := self._writable[name](value, self._server):
                raise WrongUse(f"me.{name} must be {expected}, not {value!r:.60}")
            setattr(self._server, name, value)
        elif name in self._readable or hasattr(type(self), name):
            raise WrongUse(f"me.{name} cannot be changed")
        else:
            self._server.own[name] = value
        self._record_line(name)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Me) and other._server.own is self._server.own

    def __hash__(self) -> int:
        return id(self._server.own)

    def __repr__(self) -> str:
        return f"<{self._server.server_id}: {self._server.role} in term {self._server.current_term}>"

    def _record_line(self, name: str) -> None:
        """Record the line of the student's code that has set this field or called this method."""
        # Frame 1 is the method of `me`, and frame 2 is the student's code that has called it.
        self._lines[name] = sys._getframe(2).f_lineno

    def _names(self) -> list[str]:
        methods = [name for name in dir(type(self)) if not name.startswith("_")]
        return [*self._writable, *self._readable, *methods]


class Voter(Me):
    """`me` in the step about elections."""

    __slots__ = ("_requests",)
    _writable: ClassVar[Writable] = {
        "current_term": expect_whole_number,
        "role": expect_role,
        "voted_for": expect_server,
        "votes_granted": expect_set,
    }
    _readable: ClassVar[Readable] = {
        "server_id": lambda server: server.server_id,
        "servers": lambda server: server.servers,
        "last_log_index": lambda server: server.last_index,
        "last_log_term": lambda server: server.log_end[0],
    }

    def _begin_call(self) -> None:
        super()._begin_call()
        object.__setattr__(self, "_requests", [])

    def request_votes(self) -> None:
        """Send a RequestVote with the current term and the end of the log to all other servers."""
        server = self._server
        last_term, last_index = server.log_end
        self._requests.append(RequestVote(server.current_term, server.server_id, last_index, last_term))
        self._record_line("request_votes")


class LogReader(Me):
    """`me` in the steps whose functions look at the log."""

    __slots__ = ()

    def term_at(self, index: int) -> int | None:
        """The term of the entry at `index`; 0 for index 0.

        None if there is no entry, or if it was discarded before the last entry of the snapshot."""
        return self._server.term_at(index)


class Replica(LogReader):
    """`me` in the step about the log."""

    __slots__ = ()
    _writable: ClassVar[Writable] = {
        "commit_index": expect_whole_number,
        "next_index": expect_dict,
        "match_index": expect_dict,
    }
    _readable: ClassVar[Readable] = {
        "server_id": lambda server: server.server_id,
        "servers": lambda server: server.servers,
        "current_term": lambda server: server.current_term,
        "last_log_index": lambda server: server.last_index,
    }

    def delete_from(self, index: int) -> None:
        """Delete the entry at `index` and all that follow it."""
        if type(index) is not int or index < 1:
            raise WrongUse(f"me.delete_from() takes the index of an entry, and the first one is 1, not {index!r:.60}")
        self._record_line("log")
        del self._server.log[index - 1 :]

    def append(self, entry: Entry) -> None:
        """Add an entry at the end of the log."""
        if not isinstance(entry, Entry):
            raise WrongUse(f"me.append() takes one entry of a request, not {entry!r:.60}")
        self._record_line("log")
        self._server.log.append(entry)


def expect_log(value: Any, server: Server) -> Expected:
    """A log is a list of entries."""
    is_log = type(value) is list and all(isinstance(entry, Entry) for entry in value)
    return None if is_log else "a list of entries"


class Durable(Voter, Replica):
    """`me` in the step about persistence: all of the first two steps, and a disk."""

    __slots__ = ()
    _writable: ClassVar[Writable] = {**Voter._writable, **Replica._writable, "log": expect_log}
    _readable: ClassVar[Readable] = {**Voter._readable, **Replica._readable}

    def append_command(self, command: str) -> None:
        """Add an entry of the current term with the command of a client at the end of the log."""
        self._record_line("log")
        self._server.log.append(Entry(self._server.current_term, command))

    def save(self, value: Any) -> None:
        """Write a value to the disk, which replaces the previous one."""
        if value is None or isinstance(value, Me):
            raise WrongUse("me.save() takes values to keep, such as a dict")
        self._record_line("save")
        server = self._server
        server.disk = deep_copy(value, {})
        server.state_at_save = {
            "current_term": server.current_term,
            "voted_for": server.voted_for,
            "log": server.log[:],
        }

    def request_votes(self) -> None:
        """Send a RequestVote with the current term and the end of the log to all other servers."""
        super().request_votes()
        self._record_line("request_votes")
        self._server.disk_at_request = self._server.disk


def deep_copy(value: Any, memo: dict[int, Any]) -> Any:
    """Like `deepcopy`, but several times faster for plain values and logs, which students save after each call."""
    if value is None or type(value) in (Entry, int, str):
        return value
    if type(value) is list:
        return [item if type(item) is Entry else deep_copy(item, memo) for item in value]
    if type(value) is dict:
        return {key: deep_copy(item, memo) for key, item in value.items()}
    return deepcopy(value, memo)


class Compactor(LogReader):
    """`me` in the step about snapshots."""

    __slots__ = ()
    _writable: ClassVar[Writable] = {"commit_index": expect_whole_number, "state": expect_dict}
    _readable: ClassVar[Readable] = {
        "server_id": lambda server: server.server_id,
        "last_log_index": lambda server: server.last_index,
        "snapshot_index": lambda server: server.base_index,
        "next_index": lambda server: server.next_index,
    }

    def save_snapshot(self, last_index: int, last_term: int, state: dict[str, str]) -> None:
        """Write a snapshot to the disk, which replaces the previous one."""
        if type(last_index) is not int or type(last_term) is not int or not isinstance(state, dict):
            given = f"{last_index!r:.20}, {last_term!r:.20}, {state!r:.60}"
            raise WrongUse(f"me.save_snapshot() takes an index, a term and a dict, not {given}")
        self._record_line("save_snapshot")
        self._server.snapshot = Snapshot(last_index, last_term, deepcopy(state))

    def discard_through(self, index: int) -> None:
        """Remove all entries up to this index from the beginning of the log."""
        server = self._server
        if type(index) is not int:
            raise WrongUse(f"me.discard_through() takes an index, not {index!r:.60}")
        self._record_line("log")
        if index > server.base_index:
            server.base_term = server.term_at(index) or 0
            del server.log[: index - server.base_index]
            server.base_index = index

    def delete_from(self, index: int) -> None:
        """Delete the entry at `index` and all that follow it."""
        server = self._server
        if type(index) is not int or index < 1:
            raise WrongUse(f"me.delete_from() takes the index of an entry in the log, not {index!r:.60}")
        self._record_line("log")
        del server.log[max(0, index - server.base_index - 1) :]


class MembershipMe(LogReader):
    """`me` in the step about membership."""

    __slots__ = ()
    _readable: ClassVar[Readable] = {
        "server_id": lambda server: server.server_id,
        "current_term": lambda server: server.current_term,
        "last_log_index": lambda server: server.last_index,
        "commit_index": lambda server: server.commit_index,
        "votes_granted": lambda server: set(server.votes_granted),
        "match_index": lambda server: dict(server.match_index),
    }

    def servers_at(self, index: int) -> set[str] | None:
        """The configuration in the entry at `index`, or None if the entry is the command of a client.

        Index 0 has the first configuration of the cluster."""
        server = self._server
        if type(index) is not int or not 0 <= index <= server.last_index:
            raise WrongUse(f"me.servers_at() takes an index from 0 to {server.last_index}, not {index!r:.60}")
        servers = server.log[index - 1].servers if index else server.first_servers
        return None if servers is None else set(servers)


class Received:
    """A message as a student's function gets it: its fields, for reading."""

    __slots__ = ("_message",)

    def __init__(self, message: Any) -> None:
        object.__setattr__(self, "_message", message)

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__"):
            raise AttributeError(name)
        names = type(self._message).__slots__
        if name not in names:
            raise UnknownField(_unknown("this message", name, names))
        return getattr(self._message, name)

    def __setattr__(self, name: str, value: Any) -> None:
        raise WrongUse("a message cannot be changed")

    def __repr__(self) -> str:
        return repr(self._message)


def _unknown(owner: str, name: str, names: Iterable[str]) -> str:
    names = list(names)
    close = difflib.get_close_matches(name, names, n=1, cutoff=0.5)
    if close:
        return f"{owner} has no {name}; did you mean {close[0]}?"
    return f"{owner} has no {name}; it has {', '.join(names)}"
