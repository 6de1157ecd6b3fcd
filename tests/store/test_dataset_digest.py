"""TF.DIGEST returns what DEBUG DIGEST of Redis returns for the same keys."""

from collections.abc import Callable

from tests.support.systems import takes_long
from tfraft.store import Store, codec
from tfraft.store.commands.digest import MOST_MEMBERS

Run = Callable[[str], bytes]


def test_the_digest_is_that_of_redis(run: Run) -> None:
    """The expected digests come from Redis 7.0.15."""
    assert run("TF.DIGEST") == b"+%b\r\n" % (b"0" * 40)
    for line in ("SET s 10", "SET text text PXAT 4102444800000", "HSET h a 1 b 2", "SADD t a b 1"):
        run(line)
    assert run("TF.DIGEST") == b"+b372b2345fec41f26aff534971f548764359a27e\r\n"
    assert run("TF.DIGEST s text h t none").split()[1:] == [
        b"+311acb99ec6c2ffc303176a787ecb8f8d91586ec",
        b"+ca660b853c197c3a71571192028fed85fa7a6ce8",
        b"+6c8f22b3bf510fdcfd6122dd0f908a80e88243bf",
        b"+e8f32bbb1ad9bf537c8867de4f19fec9e001296d",
        b"+0000000000000000000000000000000000000000",
    ]


def test_the_digest_of_a_sorted_set_is_that_of_redis(run: Run) -> None:
    run("ZADD z 1 a 0.1 b inf c")
    run("EXPIRE z 1000")
    assert run("TF.DIGEST") == b"+763a89e33cd757e9ffd484f3e94b44d926f71015\r\n"


def test_the_digest_of_a_list_is_that_of_redis(run: Run) -> None:
    run("RPUSH l b a b")
    assert run("TF.DIGEST") == b"+11eb7dcdb6e32bd3d3613a2d0722e6c5b37f1d84\r\n"


def test_the_digest_of_a_stream_is_that_of_redis(run: Run) -> None:
    for line in ("XADD x 1-2 a 1 b 2", "XADD x 3 a 1", "XGROUP CREATE x g 0"):
        run(line)
    assert run("TF.DIGEST") == b"+196ab532b8a8978d094928f32627b7e8f27ff0e0\r\n"


def test_the_digest_of_too_many_members_is_refused() -> None:
    store = Store()
    store.apply(codec.encode([b"SADD", b"set", *(b"%d" % number for number in range(MOST_MEMBERS + 1))]))
    assert store.query(codec.encode([b"TF.DIGEST"])).startswith(b"-ERR there are more than")


@takes_long
def test_the_digest_of_too_many_keys_is_refused() -> None:
    store = Store()
    pairs = [word for number in range(MOST_MEMBERS + 1) for word in (b"%d" % number, b"value")]
    store.apply(codec.encode([b"MSET", *pairs]))
    assert store.query(codec.encode([b"TF.DIGEST"])).startswith(b"-ERR there are more than")
