"""The initial keys of the comparisons, the compared commands, and the settings of Hypothesis."""

from hypothesis import HealthCheck, settings

from tests.whole.differential.real_redis import Command
from tfraft.store import COMMANDS

# All examples share a connection; each one first removes all keys in Redis.
COMPARED = settings(suppress_health_check=[HealthCheck.function_scoped_fixture, HealthCheck.too_slow])

NAMES = {name.split()[0] for name in COMMANDS}
FURNISHED: list[Command] = [
    [b"SET", b"s", b"10"],
    [b"SET", b"S", b"ohmytext"],
    [b"SET", b"", b"mynewtext"],
    [b"HSET", b"h", b"a", b"1", b"b", b"x", b"", b"0.5"],
    [b"HSET", b"H", b"a", b"1"],
    [b"SADD", b"t", b"a", b"b", b"1"],
    [b"SADD", b"T", b"b", b"1", b"\xff\x00\r\n"],
    [b"RPUSH", b"l", b"a", b"b", b"a", b"1", b"c"],
    [b"RPUSH", b"L", b"b"],
    [b"ZADD", b"z", b"1", b"a", b"2.5", b"b", b"3", b"c"],
    [b"ZADD", b"Z", b"0.1", b"b", b"-inf", b"1"],
    [b"GEOADD", b"g", b"13.361389", b"38.115556", b"a", b"15.087269", b"37.502669", b"b"],
    [b"ZADD", b"lexical", b"0", b"a", b"0", b"b", b"0", b"c"],
    [b"XADD", b"x", b"1-1", b"a", b"1"],
    [b"XADD", b"x", b"2-1", b"a", b"2", b"b", b"x"],
    [b"XADD", b"x", b"3-0", b"", b""],
    [b"XADD", b"x", b"4-0", b"a", b"1"],
    [b"XGROUP", b"CREATE", b"x", b"g", b"0"],
    [b"XREADGROUP", b"GROUP", b"g", b"c", b"COUNT", b"2", b"STREAMS", b"x", b">"],
    [b"XGROUP", b"CREATE", b"X", b"g", b"0", b"MKSTREAM"],
    [b"PEXPIREAT", b"S", b"4102444800000"],
    [b"EXPIREAT", b"H", b"4102444801"],
    [b"EXPIREAT", b"t", b"4102444802"],
    [b"EXPIREAT", b"L", b"4102444803"],
]
