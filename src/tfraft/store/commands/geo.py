"""The geo commands: positions on Earth as the scores of a sorted set (see `store/types/geohash.py`)."""

from collections.abc import Callable, Iterator
from functools import partial
from itertools import islice, pairwise
from typing import Final

from tfraft.store import replies
from tfraft.store.arguments import to_double, to_integer
from tfraft.store.command import AS_TWIN, TWO_KEYS, Declarations, is_twin
from tfraft.store.commands.sorted_set.members import sorted_set_at, store_scores, zadd
from tfraft.store.failures import BadSyntax, CommandFailed
from tfraft.store.state.database import Database
from tfraft.store.types.geohash import (
    MAX_LATITUDE,
    MAX_LONGITUDE,
    Area,
    Position,
    distance_m,
    outside_of,
    position_of,
    score_of,
    score_ranges,
    text_of,
)
from tfraft.store.types.sorted_set_value import SortedSetValue
from tfraft.support.record import record

command = Declarations("geo")

_UNITS_M: Final = {b"M": 1.0, b"KM": 1000.0, b"FT": 0.3048, b"MI": 1609.34}
_ADD_OPTIONS: Final = frozenset((b"NX", b"XX", b"CH"))
_WITH_OPTIONS: Final = frozenset((b"WITHDIST", b"WITHHASH", b"WITHCOORD"))
_FROM_AND_BY: Final = frozenset((b"FROMMEMBER", b"FROMLONLAT", b"BYRADIUS", b"BYBOX"))
_STORING: Final = frozenset((b"STORE", b"STOREDIST"))


def _parse_position(longitude_text: bytes, latitude_text: bytes) -> Position:
    longitude = to_double(longitude_text)
    latitude = to_double(latitude_text)
    if abs(longitude) > MAX_LONGITUDE or abs(latitude) > MAX_LATITUDE:
        raise CommandFailed(b"ERR invalid longitude,latitude pair %f,%f" % (longitude, latitude))
    return longitude, latitude


def _parse_unit(text: bytes) -> float:
    """The length of a unit in metres."""
    if text.upper() not in _UNITS_M:
        raise CommandFailed(b"ERR unsupported unit provided. please use M, KM, FT, MI")
    return _UNITS_M[text.upper()]


def _distance_reply(distance: float) -> bytes:
    """A distance with four decimal places."""
    return replies.bulk(b"%.4f" % (round(distance * 10_000) / 10_000))


def _position_reply(position: Position) -> bytes:
    """The longitude and the latitude."""
    return replies.array([b",%b\r\n" % _decimal(number) for number in position])


def _decimal(number: float) -> bytes:
    """The number with at most 17 decimal places, and without trailing zeros."""
    text = (b"%.17f" % number).rstrip(b"0").rstrip(b".")
    return b"0" if text == b"-0" else text


# --- Given members ---


@command(
    "GEOADD zset [NX | XX] [CH] longitude latitude member [longitude latitude member …]",
    since=2,
    arity=-5,
    flags="write denyoom",
    access="RW update",
    example="cities 13.361389 38.115556 Palermo 15.087269 37.502669 Catania",
)
def geoadd(database: Database, args: list[bytes]) -> bytes:
    """Set the coordinates of members of a sorted set. Returns the number of new members."""
    start = 2
    while start < len(args) and args[start].upper() in _ADD_OPTIONS:
        start += 1
    options = args[2:start]
    names = {option.upper() for option in options}
    is_contradictory = b"NX" in names and b"XX" in names
    if is_contradictory or (len(args) - start) % 3 != 0:
        raise BadSyntax
    words = [b"ZADD", args[1], *options]
    for longitude, latitude, member in zip(args[start::3], args[start + 1 :: 3], args[start + 2 :: 3], strict=True):
        words += [b"%d" % score_of(_parse_position(longitude, latitude)), member]
    return zadd(database, words)


@command(
    "GEODIST zset member1 member2 [unit]", since=2, arity=-4, flags="readonly", example="cities Palermo Catania km"
)
def geodist(database: Database, args: list[bytes]) -> bytes:
    """Return the distance between two members in metres, or in the unit km, ft or mi."""
    if len(args) > 5:
        raise BadSyntax
    unit_m = _parse_unit(args[4]) if len(args) == 5 else 1.0
    start, end = _positions(database, args[1], args[2:4])
    return replies.NIL if start is None or end is None else _distance_reply(distance_m(start, end) / unit_m)


@command("GEOHASH zset member [member …]", since=2, arity=-2, flags="readonly", example="cities Palermo")
def geohash(database: Database, args: list[bytes]) -> bytes:
    """Return the coordinates of members as geohashes."""
    positions = _positions(database, args[1], args[2:])
    return replies.strings([None if position is None else text_of(position) for position in positions])


@command(
    "GEOPOS zset member [member …]", since=2, arity=-2, flags="readonly", example="cities Palermo", in_resp2=AS_TWIN
)
def geopos(database: Database, args: list[bytes]) -> bytes:
    """Return the longitudes and latitudes of members."""
    missing = replies.NULL_ARRAY if is_twin(args) else replies.NIL
    positions = _positions(database, args[1], args[2:])
    return replies.array([missing if position is None else _position_reply(position) for position in positions])


def _positions(database: Database, key: bytes, members: list[bytes]) -> list[Position | None]:
    scores = map(sorted_set_at(database, key).scores.score, members)
    return [None if score is None else position_of(score) for score in scores]


# --- Searches in a circle or a rectangle ---


def _stores_nothing(args: list[bytes]) -> bool:
    return _STORING.isdisjoint(map(bytes.upper, args[5:]))


def _source_and_destinations(args: list[bytes]) -> list[bytes]:
    return [args[1], *(key for option, key in pairwise(args[5:]) if option.upper() in _STORING)]


@command(
    "GEOSEARCH zset (FROMMEMBER member | FROMLONLAT longitude latitude) "
    "(BYRADIUS radius unit | BYBOX width height unit) [ASC | DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] "
    "[WITHHASH]",
    since=2,
    arity=-7,
    flags="readonly",
    example="cities FROMLONLAT 15 37 BYRADIUS 200 km ASC",
)
def geosearch(database: Database, args: list[bytes]) -> bytes:
    """Return the members in a circle or a rectangle. The unit is m, km, ft or mi."""
    return _Search(sorted_set_at(database, args[1]), _FROM_AND_BY).run(database, args[0], args[2:])


@command(
    "GEOSEARCHSTORE destination zset (FROMMEMBER member | FROMLONLAT longitude latitude) "
    "(BYRADIUS radius unit | BYBOX width height unit) [ASC | DESC] [COUNT count [ANY]] [STOREDIST]",
    since=2,
    arity=-8,
    flags="write denyoom expands",
    keys=TWO_KEYS,
    access="OW update, RO access",
    example="near cities FROMMEMBER Palermo BYBOX 400 400 km",
)
def geosearchstore(database: Database, args: list[bytes]) -> bytes:
    """Store the members in a circle or a rectangle, with STOREDIST by distance. Returns their number."""
    search = _Search(sorted_set_at(database, args[2]), _FROM_AND_BY | {b"STOREDIST"})
    search.destination = args[1]
    return search.run(database, args[0], args[3:])


@command(
    "GEORADIUS zset longitude latitude radius unit [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] "
    "[ASC | DESC] [STORE key | STOREDIST key]",
    since=2,
    arity=-6,
    flags="write denyoom expands movablekeys",
    access="RO access, OW update",
    example="cities 15 37 200 km STORE near",
    find_keys=_source_and_destinations,
    is_read=_stores_nothing,
)
def georadius(database: Database, args: list[bytes]) -> bytes:
    """An older form of GEOSEARCH and GEOSEARCHSTORE."""
    return _around_position(database, args, _STORING)


@command(
    "GEORADIUS_RO zset longitude latitude radius unit [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] "
    "[ASC | DESC]",
    since=2,
    arity=-6,
    flags="readonly",
    example="cities 15 37 200 km",
)
def georadius_ro(database: Database, args: list[bytes]) -> bytes:
    """The same as GEORADIUS, without the options that store the result."""
    return _around_position(database, args, frozenset())


@command(
    "GEORADIUSBYMEMBER zset member radius unit [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC] "
    "[STORE key | STOREDIST key]",
    since=2,
    arity=-5,
    flags="write denyoom expands movablekeys",
    access="RO access, OW update",
    example="cities Palermo 200 km STORE near",
    find_keys=_source_and_destinations,
    is_read=_stores_nothing,
)
def georadiusbymember(database: Database, args: list[bytes]) -> bytes:
    """An older form of GEOSEARCH and GEOSEARCHSTORE around a member."""
    return _around_member(database, args, _STORING)


@command(
    "GEORADIUSBYMEMBER_RO zset member radius unit [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC]",
    since=2,
    arity=-5,
    flags="readonly",
    example="cities Palermo 200 km",
)
def georadiusbymember_ro(database: Database, args: list[bytes]) -> bytes:
    """The same as GEORADIUSBYMEMBER, without the options that store the result."""
    return _around_member(database, args, frozenset())


def _around_position(database: Database, args: list[bytes], accepts: frozenset[bytes]) -> bytes:
    """GEORADIUS and GEORADIUS_RO. `accepts` has the options for storing the result, if they are allowed."""
    search = _Search(sorted_set_at(database, args[1]), accepts)
    search.centre = _parse_position(args[2], args[3])
    search.set_radius(args[4], args[5])
    return search.run(database, args[0], args[6:])


def _around_member(database: Database, args: list[bytes], accepts: frozenset[bytes]) -> bytes:
    search = _Search(sorted_set_at(database, args[1]), accepts)
    if search.value:
        search.set_member(args[2])
        search.set_radius(args[3], args[4])
    return search.run(database, args[0], args[5:])


@record
class _Found:
    """A member in the area."""

    member: bytes
    score: float
    position: Position
    distance_m: float


class _Search:
    """The arguments of a search, and the sorted set that it searches, which is empty if the key does not exist.

    `accepts` are the options that only some of the commands have."""

    def __init__(self, value: SortedSetValue, accepts: frozenset[bytes]) -> None:
        self.value = value
        self.accepts = accepts
        self.is_new_form = bool(accepts & _FROM_AND_BY)
        """True for GEOSEARCH and GEOSEARCHSTORE; False for the GEORADIUS commands."""
        self.centre: Position | None = None
        self.area_around: Callable[[Position], Area] | None = None
        self.seen: set[bytes] = set()
        """The names of the options that were given: flags such as WITHDIST, and FROM… and BY…."""
        self.order = b""
        self.count = 0
        self.destination: bytes | None = None
        self.stores_distances = False

    def run(self, database: Database, name: bytes, options: list[bytes]) -> bytes:
        """Search with the options of the command `name`, and return the reply, or store the result."""
        index = 0
        while index < len(options):
            index += 1 + self._parse_option(options[index].upper(), options[index + 1 :])
        self._check(name)
        unit_m, found = self._find()
        if self.destination is None:
            return replies.array([self._member_reply(hit, unit_m) for hit in found])
        if self.stores_distances:
            scores = {hit.member: hit.distance_m / unit_m for hit in found}
        else:
            scores = {hit.member: hit.score for hit in found}
        event = b"geosearchstore" if self.is_new_form else b"georadiusstore"
        return store_scores(database, self.destination, scores, event)

    def _parse_option(self, option: bytes, values: list[bytes]) -> int:
        """Read one option, and return how many of the following `values` belong to it."""
        match option:
            case b"WITHDIST" | b"WITHHASH" | b"WITHCOORD" | b"ANY":
                self.seen.add(option)
                return 0
            case b"ASC" | b"DESC":
                self.order = option
                return 0
            case b"COUNT" if values:
                self.count = to_integer(values[0])
                if self.count <= 0:
                    raise CommandFailed(b"ERR COUNT must be > 0")
                return 1
            case b"STORE" | b"STOREDIST" if values and option in self.accepts and not self.is_new_form:
                self.destination = values[0]
                self.stores_distances = option == b"STOREDIST"
                return 1
            case b"STOREDIST" if option in self.accepts and self.is_new_form:
                self.stores_distances = True
                return 0
            case _ if option in self.accepts & _FROM_AND_BY:
                return self._parse_area(option, values)
            case _:
                raise BadSyntax

    def _parse_area(self, option: bytes, values: list[bytes]) -> int:
        self.seen.add(option)
        match option:
            case b"FROMMEMBER" if values and b"FROMLONLAT" not in self.seen:
                self.set_member(values[0])
                return 1
            case b"FROMLONLAT" if len(values) > 1 and b"FROMMEMBER" not in self.seen:
                self.centre = _parse_position(values[0], values[1])
                return 2
            case b"BYRADIUS" if len(values) > 1 and b"BYBOX" not in self.seen:
                self.set_radius(values[0], values[1])
                return 2
            case b"BYBOX" if len(values) > 2 and b"BYRADIUS" not in self.seen:
                self._set_box(values[0], values[1], values[2])
                return 3
            case _:
                raise BadSyntax

    def set_member(self, member: bytes) -> None:
        if self.value:
            score = self.value.scores.score(member)
            if score is None:
                raise CommandFailed(b"ERR could not decode requested zset member")
            self.centre = position_of(score)

    def set_radius(self, text: bytes, unit: bytes) -> None:
        radius = to_double(text, b"ERR need numeric radius")
        if radius < 0:
            raise CommandFailed(b"ERR radius cannot be negative")
        self.area_around = partial(Area, unit_m=_parse_unit(unit), radius=radius)

    def _set_box(self, width_text: bytes, height_text: bytes, unit: bytes) -> None:
        width = to_double(width_text, b"ERR need numeric width")
        height = to_double(height_text, b"ERR need numeric height")
        if width < 0 or height < 0:
            raise CommandFailed(b"ERR height or width cannot be negative")
        self.area_around = partial(Area, unit_m=_parse_unit(unit), width=width, height=height, is_circle=False)

    def _check(self, name: bytes) -> None:
        """Fail if options are missing, or exclude each other."""
        if self.destination is not None and self.seen & _WITH_OPTIONS:
            subject = b"GEOSEARCHSTORE" if self.is_new_form else b"STORE option in GEORADIUS"
            raise CommandFailed(b"ERR %b is not compatible with WITHDIST, WITHHASH and WITHCOORD options" % subject)
        if self.is_new_form and not self.seen & {b"FROMMEMBER", b"FROMLONLAT"}:
            raise CommandFailed(b"ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for " + name)
        if self.is_new_form and not self.seen & {b"BYRADIUS", b"BYBOX"}:
            raise CommandFailed(b"ERR exactly one of BYRADIUS and BYBOX can be specified for " + name)
        if b"ANY" in self.seen and not self.count:
            raise CommandFailed(b"ERR the ANY argument requires COUNT argument")

    def _find(self) -> tuple[float, list[_Found]]:
        """The unit, and the members in the area, sorted and limited as the options say."""
        if not self.value or self.centre is None or self.area_around is None:
            return 1.0, []
        area = self.area_around(self.centre)
        is_any = b"ANY" in self.seen
        found: list[_Found] = []
        for first, end in score_ranges(area):
            remaining = self.count - len(found) if is_any else None
            found += islice(_members_in(self.value, area, first, end), remaining)
        if self.order or (self.count and not is_any):
            found.sort(key=lambda hit: hit.distance_m, reverse=self.order == b"DESC")
        return area.unit_m, found[: self.count or None]

    def _member_reply(self, found: _Found, unit_m: float) -> bytes:
        words = [replies.bulk(found.member)]
        if b"WITHDIST" in self.seen:
            words.append(_distance_reply(found.distance_m / unit_m))
        if b"WITHHASH" in self.seen:
            words.append(replies.integer(int(found.score)))
        if b"WITHCOORD" in self.seen:
            words.append(_position_reply(found.position))
        return words[0] if len(words) == 1 else replies.array(words)


def _members_in(value: SortedSetValue, area: Area, first: int, end: int) -> Iterator[_Found]:
    """The members in the area whose scores are from `first` to before `end`."""
    is_outside = outside_of(area)
    for score, member in value.order.items_from(value.order.index_of((first, b""))):
        if score >= end:
            return
        position = position_of(score)
        distance_m = None if is_outside(position) else area.distance_m(position)
        if distance_m is not None:
            yield _Found(member, score, position, distance_m)
