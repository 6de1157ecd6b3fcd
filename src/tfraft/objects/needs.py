"""Decides whether this server may run a call while the servers have different versions of a class.

A leader never runs a call that it understands only in part. It describes what it lacks as a `Need`, and sends that to
the other servers as a *probe* (see `node/service/objects.py`). If one of them has it, leadership moves there.

    the leader lacks                                                    if no server has it
    the class, the method or the schema                                 the call is refused
    a parameter, an attribute or a member of an enum that was passed    the call is refused
    a parameter that was not passed, or an attribute of the result      the call runs
    an attribute or a member that may be in the stored data             the call runs: it was removed from the class

Two rules keep leadership from swinging between versions. It never moves to a server that knows less of the stored data.
And from a server that was once found for a need, it moves only to one that was started later, unless no call at all
could be served otherwise.
"""

from collections.abc import Callable, Mapping
from enum import Enum, auto
from typing import Final, NoReturn

import msgspec

from tfraft.objects.calls import PROBE
from tfraft.objects.definition import DeclaredField, MethodSignature, ObjectType
from tfraft.objects.fields import conflict_in, has_data, stored_schema, stored_shapes
from tfraft.objects.hashes import Keyspace
from tfraft.objects.migration import Migration
from tfraft.objects.raised import encode_error
from tfraft.objects.shapes import Shape, missing_from
from tfraft.objects.stored_shapes import differing_fields, shapes_in
from tfraft.objects.values import ValueCodec, encode_unchecked
from tfraft.record import record
from tfraft.store import codec, replies
from tfraft.store.arguments import to_integer
from tfraft.store.failures import CommandFailed

DECLINED: Final = b"-DECLINED "
"""Starts the answer of a server that has the code, but cannot take over. The rest is the error for the caller."""


class _Terms(msgspec.Struct, omit_defaults=True):
    """What a probe asks for besides the method and the schema: these parts of the shapes of the `call` and of the
    stored `data`, and a server that has started after `started_s`."""

    call: Shape = {}
    data: Shape = {}
    started_s: float = 0.0


_TERMS: Final = ValueCodec("the probe", _Terms)


@record
class Need:
    """`probe` is the query that a suitable server answers with OK. If the call runs without such a server, the need
    `is_optional`, and a search that has found none counts until the term ends."""

    probe: bytes
    is_optional: bool = False


class Search(Enum):
    """The state of the search for a server."""

    PENDING = auto()
    """It has not ended, or leadership is moving."""
    UNANSWERED = auto()
    """Those servers that have answered lack it."""
    NOT_FOUND = auto()


Find = Callable[[Need], tuple[Search, bytes]]
"""Returns the state of the search, which it starts if necessary, and the error of a server that has declined."""


class Needs:
    """The needs of the calls of a server with these classes and migrations, both by name, that has `started_s`.

    The methods that check a call with the words `args` raise CommandFailed if this server must not run it."""

    def __init__(
        self, types: Mapping[bytes, ObjectType], migrations: Mapping[bytes, Migration], started_s: float
    ) -> None:
        self._types, self._migrations = types, migrations
        self.find: Find = lambda need: (Search.NOT_FOUND, b"")
        self._started_s = started_s
        self.found_for = b""
        """The last probe that this server has answered with OK, without its term on the time of the start."""

    # --- Checks of a call ---

    def method_for(self, args: list[bytes], database: Keyspace, schema_of_data: int) -> MethodSignature:
        """The method that is called."""
        declared, name = self._types.get(args[1]), args[2].decode(errors="replace")
        schema = max(_schema_of(args), schema_of_data)
        if declared is None:
            missing = f"the class {args[1].decode(errors='replace'):.100}: load it with --objects, or objects="
            self._refuse(Need(_probe(args, schema, _Terms())), missing)
        if declared.schema < schema:
            missing = f"schema {schema} of {declared.name}, only {declared.schema}: upgrade it"
            self._refuse(Need(_probe(args, schema, _Terms())), missing)
        if name not in declared.methods:
            self.refuse(args, database, {}, f"the method {declared.name}.{name:.100}")
        return declared.methods[name]

    def refuse(self, args: list[bytes], database: Keyspace, call: Shape, missing: str, error: bytes = b"") -> NoReturn:
        """Look for a server that has this part of the shape of a call. If there is none, the call gets `error`."""
        self._refuse(Need(self._probe_for(args, database, call)), missing, error)

    def prefer(self, args: list[bytes], database: Keyspace, call: Shape) -> None:
        """Like `refuse`, but returns if there is no such server."""
        if self.find(Need(self._probe_for(args, database, call), is_optional=True))[0] is Search.PENDING:
            raise CommandFailed(f"TRYAGAIN the server does not have {min(call):.200}".encode())

    def check_data(self, args: list[bytes], database: Keyspace, declared: ObjectType, shapes: bytes) -> None:
        """Check that the class would neither drop nor misread data that were stored with these `shapes`."""
        stored, fields = shapes_in(shapes), _differing_data(database, declared, shapes)
        conflict = conflict_in(stored, fields)
        missing: Shape = {}
        for field in fields:
            missing |= missing_from(field.shape, stored.fields.get(field.name, {}))
        if not missing and not conflict:
            return
        terms = _Terms(data=self._known_of(database, declared) | missing)
        probe = _probe([*args[:2], b""], declared.schema, terms)
        search = self.find(Need(probe, is_optional=not conflict))[0]
        if conflict:
            raise conflict if search is not Search.PENDING else CommandFailed(f"TRYAGAIN {conflict}".encode())
        # A new version that removes an attribute does not wait for old servers. A missing member is never misread.
        is_new = int(1000 * self._started_s) > stored.changed_ms and declared.digest not in stored.writers
        may_go_on = is_new or all("=" in path for path in missing)
        if search is Search.PENDING or (search is Search.UNANSWERED and not may_go_on):
            raise CommandFailed(
                f"TRYAGAIN the data may have {min(missing):.200}, which the class on this server would drop: start the "
                "servers that are down, with either version of the class, or remove them".encode()
            )

    def refuse_unmigrated(self, args: list[bytes], migration: Migration, schema_of_data: int) -> NoReturn:
        """Look for a server that needs no migration for this call, or that has a better one."""
        schema = max(_schema_of(args), schema_of_data)
        search, _ = self.find(Need(_probe(args, schema, _Terms())))
        if search is Search.PENDING and 0 < _schema_of(args) < migration.declared.schema:
            raise CommandFailed(f"TRYAGAIN {migration.title} has failed on this server".encode())
        raise CommandFailed(migration.failure)

    def _refuse(self, need: Need, missing: str, error: bytes = b"") -> NoReturn:
        search, declined = self.find(need)
        if search is Search.PENDING or (search is Search.UNANSWERED and not declined):
            raise CommandFailed(f"TRYAGAIN the server does not have {missing}".encode())
        raise CommandFailed(declined or error or f"NOMETHOD the server does not have {missing}".encode())

    def _probe_for(self, args: list[bytes], database: Keyspace, call: Shape) -> bytes:
        declared = self._types[args[1]]
        terms = _Terms(call, self._known_of(database, declared), self._started_s if self.found_for else 0.0)
        return _probe(args, max(_schema_of(args), stored_schema(database, args[1])), terms)

    def _known_of(self, database: Keyspace, declared: ObjectType) -> Shape:
        """The part of the stored shapes that this class has."""
        stored = shapes_in(stored_shapes(database, declared))
        known: Shape = {}
        for name, field in declared.fields.items():
            if has_data(database, declared, name):
                known |= {path: one for path, one in stored.fields.get(name, {}).items() if path in field.shape}
        return known

    # --- Probes of other servers ---

    def answer(self, args: list[bytes], database: Keyspace, schema_of_data: int) -> bytes:
        """The reply to a probe. Raises CommandFailed or TypeMismatch."""
        declared, name = self._types.get(args[1]), args[2].decode(errors="replace")
        terms, schema = _TERMS.decode(args[3].removeprefix(PROBE) or b"{}"), max(_schema_of(args), schema_of_data)
        method = None if declared is None else declared.methods.get(name)
        if declared is None or declared.schema < schema or (name and method is None):
            raise CommandFailed(b"NOMETHOD the server does not have the class, the method or the schema")
        missing = missing_from({} if method is None else method.shape, terms.call)
        if missing:
            raise CommandFailed(f"NOMETHOD the server does not have {min(missing):.200}".encode())
        if (migration := self._migrations.get(args[1])) is not None and migration.failure:
            return DECLINED + migration.failure + b"\r\n"
        if declared.schema == schema_of_data:  # Otherwise, the migration converts the data.
            shapes = stored_shapes(database, declared)
            if conflict := conflict_in(shapes_in(shapes), _differing_data(database, declared, shapes)):
                return DECLINED + b"RAISED " + encode_error(conflict, "") + b"\r\n"
            missing = missing_from(declared.shape, terms.data)
        if missing or self._started_s <= terms.started_s:
            why = f"lacks {min(missing):.200}, which is stored" if missing else "was not started after the leader"
            reason = f"only a server with another version of {declared.name} has all of this call, and it {why}"
            return replies.error(DECLINED[1:] + f"NOMETHOD {reason}: finish the deploy".encode())
        self.found_for = _probe(args, schema, _Terms(terms.call, terms.data))
        return replies.OK


def _differing_data(database: Keyspace, declared: ObjectType, shapes: bytes) -> list[DeclaredField]:
    """The fields that have data, and were stored with another shape."""
    return [declared.fields[name] for name in differing_fields(declared, shapes) if has_data(database, declared, name)]


def _schema_of(args: list[bytes]) -> int:
    """The schema of the caller; 0 if it has not said."""
    return to_integer(args[4]) if len(args) > 4 else 0


def _probe(args: list[bytes], schema: int, terms: _Terms) -> bytes:
    """Servers of release 0.3 understand only a probe without terms."""
    question = PROBE + (b"" if terms == _Terms() else encode_unchecked(terms))
    return codec.encode([b"EVALMETHOD_RO", *args[1:3], question, b"%d" % schema])
