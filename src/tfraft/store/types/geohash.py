"""Positions on Earth as scores of a sorted set, with the same numbers as in Redis.

The map is divided into 2**26 by 2**26 cells. The score of a position is the number of its cell, in which the bits of
the column and of the row alternate. So all positions in a larger square have scores in one range, and a search looks at
the square around its centre and at up to eight others next to it.
"""

import math
from collections.abc import Callable
from math import isfinite, pi, sqrt
from typing import Final, NamedTuple

from tfraft.store.types.trigonometry import asin, cos, sin
from tfraft.support.record import record

MAX_LONGITUDE: Final = 180.0
MAX_LATITUDE: Final = 85.05112878
"""The limit of maps in the Web Mercator projection."""
STEPS: Final = 26
"""Each step halves the width and height of cells."""

_EARTH_RADIUS_M: Final = 6372797.560856
_WIDEST_M: Final = 20037726.37
"""Half the length of the equator in the Web Mercator projection."""
_RADIANS: Final = pi / 180.0
_ALL_BITS: Final = (1 << 64) - 1
_ALPHABET: Final = b"0123456789bcdefghjkmnpqrstuvwxyz"
"""The base-32 digits of a standard geohash."""

Position = tuple[float, float]
"""Longitude and latitude in degrees."""
Cell = tuple[int, int]
"""A column from west to east, and a row from south to north."""


class Edges(NamedTuple):
    """The edges of a rectangle, in degrees."""

    west: float
    south: float
    east: float
    north: float


@record
class Area:
    """A circle with a radius, or a rectangle with a width and a height; the other sizes are 0. Sizes are in a unit of
    `unit_m` metres."""

    centre: Position
    unit_m: float
    radius: float = 0.0
    width: float = 0.0
    height: float = 0.0
    is_circle: bool = True

    def distance_m(self, position: Position) -> float | None:
        """The distance from the centre to a position; None if the position is outside the area."""
        if self.is_circle:
            from_centre_m = distance_m(self.centre, position)
            return None if from_centre_m > self.radius * self.unit_m else from_centre_m
        if _latitude_distance_m(self.centre, position) > self.height * self.unit_m / 2:
            return None
        if distance_m(position, (self.centre[0], position[1])) > self.width * self.unit_m / 2:
            return None
        return distance_m(self.centre, position)


def score_of(position: Position) -> int:
    """The score of a position."""
    return _interleaved(_cell_of(position, STEPS))


def position_of(score: float) -> Position:
    """The centre of the cell with this score."""
    bits = int(score) & _ALL_BITS if isfinite(score) else 1 << 63
    digits = f"{bits:064b}"
    column = int(digits[::2], 2)
    row = int(digits[1::2], 2)
    west, south, east, north = _edges((column, row), STEPS)
    longitude = (west + east) / 2
    latitude = (south + north) / 2
    return (
        min(max(longitude, -MAX_LONGITUDE), MAX_LONGITUDE),
        min(max(latitude, -MAX_LATITUDE), MAX_LATITUDE),
    )


def text_of(position: Position) -> bytes:
    """The position as a standard geohash of 11 characters, the last of which is always 0."""
    bits = _interleaved(_cell_of(position, STEPS, max_latitude=90.0))
    return bytes(_ALPHABET[(bits >> shift) & 31] for shift in range(47, 0, -5)) + b"0"


def distance_m(start: Position, end: Position) -> float:
    """The distance between two positions in metres (haversine formula)."""
    sine = sin((end[0] * _RADIANS - start[0] * _RADIANS) / 2)
    if sine == 0:
        return _latitude_distance_m(start, end)
    start_latitude = start[1] * _RADIANS
    end_latitude = end[1] * _RADIANS
    other_sine = sin((end_latitude - start_latitude) / 2)
    square = other_sine * other_sine + cos(start_latitude) * cos(end_latitude) * sine * sine
    return 2.0 * _EARTH_RADIUS_M * asin(min(sqrt(square), 1.0))


def outside_of(area: Area) -> Callable[[Position], bool]:
    """A fast check that is true for most positions outside of `area`, and never for a position inside.

    It uses the functions of the C library. Their errors are far below the tolerance, so the check is false for all
    positions near the border, and `distance_m` decides about those in the same way on all machines."""
    limit_m = area.unit_m * (area.radius if area.is_circle else (area.width + area.height) / 2)
    limit = math.sin(min(limit_m / _EARTH_RADIUS_M, pi) / 2) ** 2 * (1 + 1e-9) + 1e-20
    longitude = area.centre[0] * _RADIANS
    latitude = area.centre[1] * _RADIANS
    cosine = math.cos(latitude)

    def is_outside(position: Position) -> bool:
        other_latitude = position[1] * _RADIANS
        rows = math.sin((other_latitude - latitude) / 2)
        columns = math.sin((position[0] * _RADIANS - longitude) / 2)
        return rows * rows + cosine * math.cos(other_latitude) * columns * columns > limit

    return is_outside


def score_ranges(area: Area) -> list[tuple[int, int]]:
    """The ranges of scores that contain all positions in `area`, each from its first score to before its last.

    They are in the order of Redis, which determines the order of results that are not sorted."""
    steps = _steps_for(area)
    if steps > 1 and not _covers(area, steps):
        steps -= 1
    cell = _cell_of(area.centre, steps)
    unneeded = _unneeded_sides(_edges(cell, steps), _bounds(area)) if steps > 1 else set()
    cells: list[Cell] = [cell]
    for column, row in ((0, 1), (0, -1), (1, 0), (-1, 0), (1, 1), (-1, 1), (1, -1), (-1, -1)):
        neighbour = _moved(cell, column, row, steps)
        # If the area is large, neighbours on opposite sides can be the same square.
        is_repeated = len(cells) > 1 and neighbour == cells[-1]
        if not is_repeated and unneeded.isdisjoint((("column", column), ("row", row))):
            cells.append(neighbour)
    shift = 2 * (STEPS - steps)
    return [(bits << shift, (bits + 1) << shift) for bits in map(_interleaved, cells)]


def _covers(area: Area, steps: int) -> bool:
    """Whether the square around the centre and its neighbours cover the area."""
    west, south, east, north = _bounds(area)
    cell = _cell_of(area.centre, steps)
    return not (
        _edges(_moved(cell, -1, 0, steps), steps).west > west
        or _edges(_moved(cell, 0, -1, steps), steps).south > south
        or _edges(_moved(cell, 1, 0, steps), steps).east < east
        or _edges(_moved(cell, 0, 1, steps), steps).north < north
    )


def _unneeded_sides(edges: Edges, bounds: Edges) -> set[tuple[str, int]]:
    """The sides on which a square extends beyond the bounds of an area, so that no neighbours are needed there."""
    sides = {
        ("column", -1): edges.west < bounds.west,
        ("row", -1): edges.south < bounds.south,
        ("column", 1): edges.east > bounds.east,
        ("row", 1): edges.north > bounds.north,
    }
    return {side for side, is_unneeded in sides.items() if is_unneeded}


def _bounds(area: Area) -> Edges:
    """A rectangle around the area."""
    longitude, latitude = area.centre
    half_height = area.radius if area.is_circle else area.height / 2
    half_width = area.radius if area.is_circle else area.width / 2
    rows = area.unit_m * half_height / _EARTH_RADIUS_M / _RADIANS
    # Circles of latitude are shorter towards the poles.
    widest_latitude = latitude - rows if latitude < 0 else latitude + rows
    columns = area.unit_m * half_width / _EARTH_RADIUS_M / cos(widest_latitude * _RADIANS) / _RADIANS
    return Edges(west=longitude - columns, south=latitude - rows, east=longitude + columns, north=latitude + rows)


def _steps_for(area: Area) -> int:
    """The number of steps for squares that are at least as wide as the area."""
    reach_m = area.unit_m * (area.radius if area.is_circle else sqrt((area.width / 2) ** 2 + (area.height / 2) ** 2))
    if reach_m == 0:
        return STEPS
    steps = -1
    while reach_m < _WIDEST_M:
        reach_m *= 2
        steps += 1
    latitude = abs(area.centre[1])
    if latitude > 66:  # Squares are narrower towards the poles.
        steps -= 1
    if latitude > 80:
        steps -= 1
    return min(max(steps, 1), STEPS)


def _latitude_distance_m(start: Position, end: Position) -> float:
    return _EARTH_RADIUS_M * abs(end[1] * _RADIANS - start[1] * _RADIANS)


def _cell_of(position: Position, steps: int, max_latitude: float = MAX_LATITUDE) -> Cell:
    longitude, latitude = position
    column = (longitude + MAX_LONGITUDE) / (2 * MAX_LONGITUDE) * (1 << steps)
    row = (latitude + max_latitude) / (2 * max_latitude) * (1 << steps)
    return int(column), int(row)


def _edges(cell: Cell, steps: int) -> Edges:
    column, row = cell
    size = 1 << steps
    west = column / size * 2 * MAX_LONGITUDE - MAX_LONGITUDE
    south = row / size * 2 * MAX_LATITUDE - MAX_LATITUDE
    east = (column + 1) / size * 2 * MAX_LONGITUDE - MAX_LONGITUDE
    north = (row + 1) / size * 2 * MAX_LATITUDE - MAX_LATITUDE
    return Edges(west, south, east, north)


def _moved(cell: Cell, columns: int, rows: int, steps: int) -> Cell:
    """A neighbour of the cell, on the other side of the map if necessary."""
    column, row = cell
    size = 1 << steps
    return (column + columns) % size, (row + rows) % size


def _interleaved(cell: Cell) -> int:
    # Binary digits that are read in base 4 are two bits apart.
    column, row = cell
    return (int(f"{column:b}", 4) << 1) | int(f"{row:b}", 4)
