"""What 94f19aab adds to the Python API, as its users use it. Each later release must pass."""

import asyncio

import tfraft as tf

WAIT = 60.0


def commands(address):
    with tf.connect(address, timeout_s=WAIT) as client:
        assert client.rpush("list", "b", "a") == 2
        assert client.sort("list", alpha=True) == [b"a", b"b"]
        assert client.lpop("list") == b"b"
        assert client.zadd("scores", {"ada": 2, "bob": 1}) == 2
        assert client.zrange("scores", 0, -1, withscores=True) == [(b"bob", 1.0), (b"ada", 2.0)]
        assert client.setbit("bits", 7, 1) == 0
        assert client.bitcount("bits") == 1
        assert client.hset("user", "name", "Ada") == 1
        assert client.hexpire("user", 3600, "name") == [1]
        assert client.restore("copy", 0, client.dump("list"))
        assert client.execute_command("LRANGE", "copy", 0, -1) == [b"a"]
        assert set(client.scan_iter()) == {b"bits", b"copy", b"list", b"scores", b"user"}


async def main():
    assert issubclass(tf.ExecutionFailed, tf.OutcomeUnknown)
    assert issubclass(tf.ResultUnknown, tf.TfRaftError)
    async with tf.TcpCluster(1) as cluster:
        await asyncio.to_thread(commands, cluster.members[0].address)


if __name__ == "__main__":
    asyncio.run(main())
    print("tf-raft", tf.__version__, "keeps what 94f19aab has promised")
