"""Records with code of their own: hooks that run when they are decoded, attributes of their class, and hashes."""

import itertools
from collections import deque
from collections.abc import MutableSet
from dataclasses import dataclass, field, make_dataclass
from datetime import date
from typing import ClassVar

import msgspec
import pydantic
import pytest

from tests.objects.holder import Holder, holder
from tfraft import CommandError, Replicated, SettingError, command, query
from tfraft.objects.definition import type_of

FIRST_DAY, NEXT_DAY = date(2025, 1, 1), date(2025, 1, 2)
calendar = [FIRST_DAY]


@pytest.fixture(autouse=True)
def first_day():
    calendar[:] = [FIRST_DAY]


@dataclass(frozen=True)
class Note:
    created: date = FIRST_DAY

    def __post_init__(self):
        object.__setattr__(self, "created", calendar[-1])


class NoteStruct(msgspec.Struct, rename="pascal"):
    created: date = FIRST_DAY

    def __post_init__(self):
        self.created = calendar[-1]


class NoteModel(pydantic.BaseModel):
    created: date = FIRST_DAY

    @pydantic.model_validator(mode="after")
    def stamp(self):
        self.created = calendar[-1]
        return self


class NoteArray(NoteStruct, array_like=True, tag=True):
    pass


class NoteRoot(pydantic.RootModel[list[date]]):
    def model_post_init(self, context):
        self.root[:] = calendar[-1:]


class NoteExtra(pydantic.BaseModel, extra="allow"):
    def model_post_init(self, context):
        self.created = str(calendar[-1])


class Inbox(pydantic.BaseModel):
    notes: deque[NoteModel]


class Folder(pydantic.BaseModel):
    notes: list[NoteModel]


@pytest.mark.parametrize(
    ("annotation", "make"),
    [
        (Note, Note),
        (NoteStruct, NoteStruct),
        (NoteModel, NoteModel),
        (NoteArray, NoteArray),
        (NoteRoot, lambda: NoteRoot([])),
        (NoteExtra, NoteExtra),
        (Inbox, lambda: Inbox(notes=[NoteModel()])),
        (Folder, lambda: Folder(notes=[NoteModel()])),
        (dict[int, tuple[str, Note | None]], lambda: {1: ("a", Note())}),
        (set[Note], lambda: {Note()}),
        (MutableSet[Note], lambda: {Note()}),
    ],
)
def test_a_hook_of_a_record_does_not_replace_what_was_stored(annotation, make):
    one, value = Holder({"x": annotation}), make()
    one.assign(x=value)
    calendar.append(NEXT_DAY)
    assert one.look(lambda self: repr(self.x)) == repr(value)


@dataclass
class Address:
    text: str

    def __post_init__(self):
        self.text = self.text.lower()


class Notebook(Replicated):
    notes: list[Note]

    @command
    def add(self) -> None:
        self.notes.append(Note())

    @query
    def read(self) -> list[Note]:
        return self.notes

    @query
    def text_of(self, address: Address) -> str:
        return address.text


def test_a_hook_of_a_record_does_not_replace_what_is_returned():
    notebook = Notebook.in_memory()
    notebook.add.blocking()
    calendar.append(NEXT_DAY)
    notebook.add.blocking()
    assert [note.created for note in notebook.read.blocking()] == [FIRST_DAY, NEXT_DAY]


def test_a_hook_of_a_record_converts_an_argument_that_another_client_has_written():
    address = type_of(Notebook).methods["text_of"].parameters["address"]
    assert address.decode(b'{"text": "ADA"}').text == "ada"


@dataclass
class Ticket:
    issued: ClassVar[int] = 0
    tags = []  # noqa: RUF012 -- this is the mistake


class Seat(pydantic.BaseModel):
    taken: ClassVar[list[int]] = []


class Hall(pydantic.BaseModel):
    seats: list[Seat]


@pytest.mark.parametrize(
    ("annotation", "change", "name"),
    [
        (dict[str, Ticket], lambda self: self.x.setdefault("a", Ticket()).tags.append(1), "Ticket.tags"),
        (list[Ticket | None], lambda self: setattr(Ticket, "issued", 1), "Ticket.issued"),
        (Hall, lambda self: Seat.taken.append(1), "Seat.taken"),
    ],
)
def test_a_change_of_an_attribute_of_a_record_class_is_refused_and_undone(annotation, change, name):
    with pytest.raises(CommandError, match=f"{name} is an attribute of the class"):
        Holder({"x": annotation}).change(change)
    assert (Ticket.tags, Ticket.issued, Seat.taken) == ([], 0, [])


def test_a_counter_in_a_record_class_is_refused():
    @dataclass
    class Numbered:
        ids = itertools.count()

    with pytest.raises(SettingError, match=r"Numbered\.ids would not be replicated"):
        Holder({"ids": list[Numbered]})


@dataclass(unsafe_hash=True)
class User:
    name: str
    visits: list[int] = field(default_factory=list, compare=False)


@pytest.mark.parametrize(("annotation", "make"), [(MutableSet[User], set), (dict[User, None], dict.fromkeys)])
def test_a_change_of_a_key_in_place_is_refused(annotation, make):
    one = Holder({"x": annotation})
    one.assign(x=make([User("ada")]))
    with pytest.raises(CommandError, match=r"a key of Holder\.x was changed in place"):
        one.change(lambda self: [user.visits.append(1) for user in self.x])


def test_a_change_of_a_key_that_was_just_added_is_refused():
    change, look = holder(MutableSet[User])
    with pytest.raises(CommandError, match="changed in place"):
        change(lambda self: (self.x.add(user := User("ada")), user.visits.append(1)))
    assert look(lambda self: len(self.x)) == 0


def test_a_key_can_be_removed_changed_and_added_again():
    change, look = holder(MutableSet[User])
    change(lambda self: self.x.add(User("ada")))
    change(lambda self: ((user := self.x.pop()).visits.append(1), self.x.add(user)))
    assert look(lambda self: [user.visits for user in self.x]) == [[1]]


@pytest.mark.parametrize(
    "leave",
    [
        lambda self: self.online.discard(User("ada")),
        lambda self: self.online.pop(),
        lambda self: self.online.clear(),
        lambda self: setattr(self, "online", set()),
    ],
)
def test_a_value_that_is_also_a_key_can_be_changed_only_after_that_is_removed(leave):
    one = Holder({"users": dict[str, User], "online": MutableSet[User]})
    one.assign(users={"ada": User("ada")})
    one.change(lambda self: self.online.add(self.users["ada"]))
    one.change(lambda self: list(self.online))
    with pytest.raises(CommandError, match="the same object in another place"):
        one.change(lambda self: self.users["ada"].visits.append(1))
    one.change(leave)
    one.change(lambda self: self.users["ada"].visits.append(1))
    assert one.look(lambda self: self.users["ada"].visits) == [1]
    assert "Holder:$shared" not in one.keys()  # noqa: SIM118


def test_a_record_with_a_hook_gets_the_default_of_a_new_attribute():
    earlier = make_dataclass("Note", [("size", int, 0)])
    later = make_dataclass("Note", [("size", int, 0)], bases=(Note,), frozen=True)
    old = Holder({"x": list[earlier]})
    old.assign(x=[earlier()])
    assert Holder({"x": list[later]}, older=old).look(lambda self: self.x) == [later()]
