"""The geo commands. The numbers are those of Redis 7.0.15."""

from functools import partial
from math import pi

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tfraft.store import replies
from tfraft.store.types.geohash import Area, outside_of
from tfraft.store.types.trigonometry import asin, cos, sin

table = partial(pytest.mark.parametrize, ("command", "reply"))


def error(text):
    return replies.ErrorReply("ERR", text)


SYNTAX = error("syntax error")


@pytest.fixture
def ask(run):
    """The reply to a command as Python values."""
    return lambda line: replies.parse(run(line))


@pytest.fixture(autouse=True)
def cities(run):
    run("GEOADD cities 13.361389 38.115556 Palermo 15.087269 37.502669 Catania")
    run("SET string v")


@table(
    [
        ("GEOADD cities 1 2 new 1 2 Catania", 1),
        ("GEOADD cities CH XX 1 2 new 1 2 Catania", 1),
        ("GEOADD cities NX XX 1 2 new", SYNTAX),
        ("GEOADD cities 1 2 new 3", SYNTAX),
        ("GEOADD cities x 2 new", error("value is not a valid float")),
        ("GEOADD cities 181 2 new", error("invalid longitude,latitude pair 181.000000,2.000000")),
        ("ZSCORE cities Palermo", 3479099956230698.0),
        ("GEODIST cities Palermo Catania", b"166274.1516"),
        ("GEODIST cities Palermo Catania mi", b"103.3182"),
        ("GEODIST cities Palermo Palermo", b"0.0000"),
        ("GEODIST cities Palermo nowhere", None),
        ("GEODIST cities Palermo Catania m m", SYNTAX),
        ("GEODIST cities Palermo Catania cm", error("unsupported unit provided. please use M, KM, FT, MI")),
        ("GEOHASH cities Palermo nowhere", [b"sqc8b49rny0", None]),
        ("GEOPOS cities Palermo nowhere", [[13.361389338970184, 38.1155563954963], None]),
    ]
)
def test_geo_commands_return_positions_and_distances(ask, command, reply):
    assert ask(command) == reply


def test_resp2_has_null_arrays_for_missing_positions(run):
    assert run("TF.GEOPOS cities nowhere") == b"*1\r\n*-1\r\n"


def test_positions_on_the_edges_of_the_map_are_accepted(ask):
    ask("GEOADD edges 180 85.05112878 a -180 -85.05112878 b 0 0 c")
    assert ask("GEOPOS edges a b c") == [
        [180.0, 85.05112878],
        [-179.99999731779099, -85.05112751263943],
        [2.68220901489e-06, 1.26736058093e-06],
    ]


@table(
    [
        ("FROMLONLAT 15 37 BYRADIUS 200 km ASC", [b"Catania", b"Palermo"]),
        ("FROMLONLAT 15 37 BYRADIUS 200 km DESC", [b"Palermo", b"Catania"]),
        ("FROMLONLAT 15 37 BYRADIUS 100 km", [b"Catania"]),
        ("FROMLONLAT 15 37 BYRADIUS 200 km COUNT 1", [b"Catania"]),
        ("FROMLONLAT 15 37 BYBOX 400 400 km WITHDIST ASC", [[b"Catania", b"56.4413"], [b"Palermo", b"190.4424"]]),
        ("FROMMEMBER Catania BYBOX 400 100 km", [b"Catania"]),
        ("FROMMEMBER Catania BYBOX 100 400 km", [b"Catania"]),
        ("FROMMEMBER Catania BYRADIUS 0 m WITHHASH", [[b"Catania", 3479447370796909]]),
        ("FROMMEMBER Palermo BYRADIUS 1 m WITHCOORD", [[b"Palermo", [13.361389338970184, 38.1155563954963]]]),
        ("FROMMEMBER Palermo BYRADIUS 9999 km COUNT 1 ANY", [b"Palermo"]),
        ("FROMMEMBER Palermo BYRADIUS 30000 km ASC", [b"Palermo", b"Catania"]),
        ("FROMMEMBER Palermo BYRADIUS 1e300 km ASC", [b"Palermo", b"Catania"]),
        ("FROMLONLAT -70 -82 BYRADIUS 1 km", []),
        ("FROMLONLAT -146 -80 BYRADIUS 1000 km", []),
        ("FROMMEMBER nowhere BYRADIUS 1 m", error("could not decode requested zset member")),
        ("FROMMEMBER Palermo BYRADIUS -1 m", error("radius cannot be negative")),
        ("FROMMEMBER Palermo BYRADIUS x m", error("need numeric radius")),
        ("FROMMEMBER Palermo BYRADIUS 1 x", error("unsupported unit provided. please use M, KM, FT, MI")),
        ("FROMMEMBER Palermo BYBOX x 1 m", error("need numeric width")),
        ("FROMMEMBER Palermo BYBOX 1 x m", error("need numeric height")),
        ("FROMMEMBER Palermo BYBOX 1 -1 m", error("height or width cannot be negative")),
        ("FROMMEMBER Palermo BYBOX 1 1 x", error("unsupported unit provided. please use M, KM, FT, MI")),
        ("FROMLONLAT 1 x BYBOX 1 1 x", error("value is not a valid float")),
        ("FROMMEMBER Palermo BYRADIUS 1 m COUNT x", error("value is not an integer or out of range")),
        ("FROMMEMBER Palermo BYRADIUS 1 m COUNT 0", error("COUNT must be > 0")),
        ("FROMMEMBER Palermo BYRADIUS 1 m ANY", error("the ANY argument requires COUNT argument")),
        ("FROMMEMBER Palermo BYRADIUS 1 m x", SYNTAX),
        ("FROMMEMBER Palermo BYRADIUS 1 m BYBOX 1 1 m", SYNTAX),
        (
            "FROMMEMBER Palermo ASC ASC ASC",
            error("exactly one of BYRADIUS and BYBOX can be specified for GEOSEARCH"),
        ),
        ("BYRADIUS 1 m ASC ASC", error("exactly one of FROMMEMBER or FROMLONLAT can be specified for GEOSEARCH")),
    ]
)
def test_geosearch_returns_the_members_in_the_area(ask, command, reply):
    assert ask(f"GEOSEARCH cities {command}") == reply


@table(
    [
        ("GEOSEARCH nothing FROMMEMBER x BYRADIUS 1 m", []),
        ("GEORADIUS cities 15 37 100 km", [b"Catania"]),
        ("GEORADIUS cities 15 x 100 km", error("value is not a valid float")),
        ("GEORADIUS_RO cities 15 37 100 km STORE x", SYNTAX),
        ("GEORADIUSBYMEMBER cities Palermo 100 km", [b"Palermo"]),
        ("GEORADIUSBYMEMBER cities nowhere 100 km", error("could not decode requested zset member")),
        ("GEORADIUSBYMEMBER nothing nowhere x km", []),
        (
            "GEORADIUS cities 15 37 1 km STORE x WITHDIST",
            error("STORE option in GEORADIUS is not compatible with WITHDIST, WITHHASH and WITHCOORD options"),
        ),
        (
            "GEOSEARCHSTORE x cities FROMMEMBER Palermo BYRADIUS 1 km WITHDIST",
            error("GEOSEARCHSTORE is not compatible with WITHDIST, WITHHASH and WITHCOORD options"),
        ),
    ]
)
def test_georadius_and_geosearchstore_reply_as_in_redis(ask, command, reply):
    assert ask(command) == reply


@table(
    [
        ("GEORADIUS cities 15 37 100 km STORE to", [b"Catania", 3479447370796909.0]),
        ("GEOSEARCHSTORE to cities FROMMEMBER Palermo BYRADIUS 1 km", [b"Palermo", 3479099956230698.0]),
        ("GEOSEARCHSTORE to cities FROMMEMBER Palermo BYRADIUS 1 km STOREDIST", [b"Palermo", 0.0]),
        ("GEORADIUSBYMEMBER nothing x 1 km STORE to", []),
    ]
)
def test_a_result_can_be_stored(ask, command, reply):
    ask("SET to v")
    assert ask(command) == len(reply) / 2
    assert ask("TF.ZRANGE to 0 -1 WITHSCORES") == reply


@pytest.mark.parametrize("name", ["GEODIST string a b", "GEOHASH string a", "GEOPOS string a", "GEOADD string 1 1 a"])
def test_a_key_of_another_type_is_refused(run, name):
    assert run(name) == replies.WRONGTYPE


@pytest.mark.parametrize("name", ["GEOSEARCH string", "GEORADIUS_RO string 1 1", "GEORADIUSBYMEMBER string x"])
def test_a_search_in_another_type_is_refused(run, name):
    assert run(f"{name} 1 m ASC ASC ASC ASC") == replies.WRONGTYPE


LONGITUDES, LATITUDES, SIZES = st.floats(-180, 180), st.floats(-85, 85), st.floats(0, 3e7)


@given(st.tuples(LONGITUDES, LATITUDES), st.tuples(LONGITUDES, LATITUDES), SIZES, SIZES, st.booleans())
def test_the_fast_check_rejects_no_positions_in_the_area(centre, position, radius, width, is_circle):
    area = Area(centre, 1.0, radius=radius, width=width, height=radius, is_circle=is_circle)
    assert area.distance_m(position) is None or not outside_of(area)(position)


def test_trigonometric_functions_are_exact_at_multiples_of_right_angles():
    angles = [0, pi / 2, pi, -pi / 2, 3 * pi / 2]
    assert [round(sin(angle), 15) for angle in angles] == [0, 1, 0, -1, -1]
    assert [round(cos(angle), 15) for angle in angles] == [1, 0, -1, 0, 0]
    assert (asin(0), asin(1)) == (0, pi / 2)


def test_angles_that_are_too_large_have_no_sine():
    assert repr(sin(1e9)) == "nan"
