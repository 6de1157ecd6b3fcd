"""Notices when a method changes a list, a dict or a record that is stored in several places.

After `self.last = self.orders[name] = order`, both places have the same object for the rest of the call. Then each
place is stored as separate JSON. A change in a later call would affect only one copy, whereas in plain Python it
affects both. Such a change is refused. Storing the object twice is allowed, since many objects are never changed again.

An object that occurs more than once at the end of a call becomes a *sharing group*, whose members are its stored
copies. The note of each entry says where in its value there are members of groups (see `entries.py`), and one hash has
the number of members of each group.
"""

import os
from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Mapping
from functools import cached_property
from typing import Any, NamedTuple

from tfraft.errors import CommandError
from tfraft.objects.fields.hashes import ChangedHash
from tfraft.objects.values.hooks import Originals
from tfraft.objects.values.mutables import contents_of


class _GroupMember(NamedTuple):
    """An object in the field `title` that belongs to a `group`, with the `contents` that it had when it was read."""

    value: Any
    group: str
    contents: list[Any]
    title: str


class Sharing:
    """The groups of one replicated object during a call. `open_counts` returns the hash with their numbers of
    members."""

    def __init__(self, open_counts: Callable[[], ChangedHash]) -> None:
        self._open_counts = open_counts
        self._opened: set[Hashable] = set()
        self._released: dict[str, int] = {}
        """For each group, how many members are in entries that the call has read, replaced or removed."""
        self._members: dict[int, _GroupMember] = {}
        """The members that the method has read, by identity."""
        self._first_members: dict[str, int] = {}
        """For each group, the member that the method got first."""
        self.is_used = False
        """Whether the call has met a group, or has made one."""

    @cached_property
    def originals(self) -> Originals:
        """The values with hooks that the call has read (see `values/hooks.py`)."""
        return Originals()

    def release(self, place: Hashable, groups: Iterable[str]) -> None:
        """Record that the call reads, replaces or removes the entry at `place`, which has members of these groups."""
        if place not in self._opened:
            self._opened.add(place)
            self.is_used = True
            for group in groups:
                self._released[group] = self._released.get(group, 0) + 1

    def watch(self, found: Iterable[tuple[str, Any]], groups: Mapping[str, str], title: str) -> None:
        """Remember the contents of the group members in a value that was just decoded, to detect a change.

        `found` is the result of `paths_in` for the value, and `groups` has the group of each member by path."""
        for path, member in found:
            if path in groups and self._stored_count(groups[path]) > 1:
                self.is_used = True
                self._members[id(member)] = _GroupMember(member, groups[path], contents_of(member), title)
                first = self._first_members.setdefault(groups[path], id(member))
                if first != id(member):
                    self._check_on_read(first)

    def _check_on_read(self, identity: int) -> None:
        """Called when the method reads a second member of a group: if the first has changed, keep that on record.

        The method now sees a copy without the change, so the call must fail even if it undoes the change later."""
        member = self._members[identity]
        if contents_of(member.value) != member.contents:
            self._members[identity] = member._replace(contents=[object()])  # These equal no other contents.

    def regroup(self, mutables: list[Any]) -> dict[int, str]:
        """Update the groups at the end of a call. Returns the group of each object that is stored in several places, by
        `id`.

        `mutables` has each object as often as it occurs in the entries that the call has used. Raises CommandError if a
        member was changed in place."""
        if not self._released and len(set(map(id, mutables))) == len(mutables):
            return {}
        self.is_used = True
        occurrences = Counter(map(id, mutables))
        counts = Counter({group: self._stored_count(group) - number for group, number in self._released.items()})
        seen = Counter(member.group for member in self._members.values())
        self._check(counts + seen)
        groups = {identity: os.urandom(6).hex() for identity, number in occurrences.items() if number > 1}
        groups |= {identity: member.group for identity, member in self._members.items()}
        for identity, group in groups.items():
            counts[group] += occurrences[identity]
        for group, number in counts.items():
            self._open_counts().update_to(group.encode(), b"%d" % number if number > 1 else None)
        return {identity: group for identity, group in groups.items() if counts[group] > 1}

    def _check(self, visible: Counter[str]) -> None:
        """Raise CommandError if a member was changed in place while its group has other members.

        `visible` counts, by group, the members that remain in the store and the members that the method has read."""
        for member, group, contents, title in self._members.values():
            if visible[group] > 1 and contents_of(member) != contents:
                raise CommandError(
                    f"a `{member.__class__.__name__}` in {title} was changed in place, but an earlier call has stored "
                    "the same object in another place, too, which would not change: replace it with a changed copy, "
                    "or store a copy.deepcopy() in the other place"
                )

    def _stored_count(self, group: str) -> int:
        return int(self._open_counts().stored.get(group.encode(), 0))
