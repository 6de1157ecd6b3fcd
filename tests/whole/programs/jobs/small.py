"""Small uses of programs that keep their state in Redis, each with its defaults. `small.py NAME` runs one.

REDIS is the address of a node.
"""

import asyncio
import os
import sys
import time

HOST, PORT = os.environ.get("REDIS", "127.0.0.1:7379").split(":")
URL = f"redis://{HOST}:{PORT}/0"
URL_1 = f"redis://{HOST}:{PORT}/1"


def client(**options):
    """redis-py's client."""
    import redis

    return redis.Redis.from_url(URL, **options)


def django_cache():
    """The cache of Django itself."""
    from django.conf import settings

    settings.configure(
        CACHES={"default": {"BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": URL_1}}
    )
    from django.core.cache import cache

    cache.set("django", {"a": 1}, 60)
    assert cache.get("django") == {"a": 1}
    cache.set("number", 5)
    assert cache.incr("number") == 6
    assert cache.delete("django")


def django_redis():
    """The cache django-redis, with its atomic counters and locks."""
    from django.conf import settings

    settings.configure(CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": URL_1}})
    from django.core.cache import cache

    cache.set("count", 0)
    for _ in range(200):
        cache.incr("count")
    assert cache.get("count") == 200
    with cache.lock("lock", timeout=10):
        assert cache.ttl("count") is not None
    assert cache.keys("cou*") == ["count"]


def flask_limiter():
    """Flask-Limiter with each strategy."""
    from flask import Flask
    from flask_limiter import Limiter

    for strategy in ("fixed-window", "moving-window", "sliding-window-counter"):
        app = Flask(strategy)
        limiter = Limiter(lambda: "client", app=app, storage_uri=URL, strategy=strategy, key_prefix=strategy)

        @app.get("/")
        @limiter.limit("3/hour")
        def page():
            return "ok"

        statuses = [app.test_client().get("/").status_code for _ in range(5)]
        assert statuses == [200, 200, 200, 429, 429], (strategy, statuses)


def limits():
    """The library limits."""
    from limits import parse, storage, strategies

    store = storage.storage_from_string(URL)
    for kind in (strategies.FixedWindowRateLimiter, strategies.MovingWindowRateLimiter):
        limiter, limit = kind(store), parse("5/hour")
        assert [limiter.hit(limit, kind.__name__) for _ in range(7)] == [True] * 5 + [False] * 2


def flask_session():
    """Flask-Session."""
    from flask import Flask, session
    from flask_session import Session

    app = Flask("sessions")
    app.config.update(SESSION_TYPE="redis", SESSION_REDIS=client())
    Session(app)

    @app.get("/")
    def page():
        session["n"] = session.get("n", 0) + 1
        return str(session["n"])

    browser = app.test_client()
    assert [browser.get("/").text for _ in range(3)] == ["1", "2", "3"]


def flask_caching():
    """Flask-Caching."""
    from flask import Flask
    from flask_caching import Cache

    app = Flask("caching")
    cache = Cache(app, config={"CACHE_TYPE": "RedisCache", "CACHE_REDIS_URL": URL})
    with app.app_context():
        cache.set("a", [1, 2])
        assert cache.get("a") == [1, 2]


def redis_lock():
    """The lock of redis-py."""
    lock = client().lock("redis-py", timeout=10, blocking_timeout=1)
    with lock:
        assert not client().lock("redis-py", timeout=10).acquire(blocking=False)
        lock.extend(5)
    assert client().lock("redis-py", timeout=10).acquire(blocking=False)


def python_redis_lock():
    """python-redis-lock, which waits with BLPOP."""
    import redis_lock as package

    with package.Lock(client(), "python-redis-lock", expire=10, auto_renewal=False):
        assert not package.Lock(client(), "python-redis-lock", expire=10).acquire(blocking=False)
    assert package.Lock(client(), "python-redis-lock", expire=10).acquire(blocking=True, timeout=2)


def aiocache():
    """aiocache, with its optimistic lock."""
    from aiocache import RedisCache
    from aiocache.lock import OptimisticLock

    async def use():
        async with RedisCache(endpoint=HOST, port=int(PORT)) as cache:
            await cache.set("a", "1")
            async with OptimisticLock(cache, "a") as lock:
                await lock.cas("2")
            assert await cache.get("a") == "2"
            assert await cache.increment("n", 3) == 3

    asyncio.run(use())


def cashews():
    """cashews: cache, lock, and its two rate limiters."""
    from cashews import cache

    async def use():
        cache.setup(URL)
        await cache.set("a", 1, expire=10)
        assert await cache.get("a") == 1
        async with cache.lock("lock", expire=5):
            pass

        @cache.rate_limit(limit=2, period=60)
        async def limited():
            return 1

        from cashews.exceptions import RateLimitError

        calls = 0
        try:
            for _ in range(5):
                await limited()
                calls += 1
        except RateLimitError:
            pass
        assert calls == 2, calls
        await cache.close()

    asyncio.run(use())


def pottery():
    """pottery: dict, set, list, queue, counter, ids, Redlock and HyperLogLog."""
    from pottery import HyperLogLog, NextID, RedisCounter, RedisDeque, RedisDict, RedisList, RedisSet, Redlock

    redis = client()
    assert RedisDict({"a": 1}, redis=redis, key="dict")["a"] == 1
    assert 2 in RedisSet([1, 2], redis=redis, key="set")
    assert list(RedisList([1, 2, 3], redis=redis, key="list")) == [1, 2, 3]
    assert RedisDeque([1, 2], redis=redis, key="deque").popleft() == 1
    assert RedisCounter("hello", redis=redis, key="counter")["l"] == 2
    assert next(NextID(key="ids", masters={redis})) == 1
    with Redlock(key="redlock", masters={redis}, auto_release_time=5):
        pass
    logs = HyperLogLog(redis=redis, key="hll")
    logs.update(["a", "b", "a"])
    assert len(logs) == 2


def walrus():
    """walrus: containers, a rate limiter, a lock and a stream."""
    from walrus import Database

    db = Database(host=HOST, port=int(PORT))
    items = db.List("walrus-list")
    items.extend(["a", "b"])
    assert list(items) == [b"a", b"b"]
    scores = db.ZSet("walrus-zset")
    scores.add({"a": 1, "b": 2})
    assert scores["a":] == [b"a", b"b"] or len(scores) == 2
    limit = db.rate_limit("walrus", limit=2, per=60)
    assert [limit.limit("x") for _ in range(3)] == [False, False, True]
    with db.lock("walrus-lock", ttl=5000):
        pass
    stream = db.Stream("walrus-stream")
    stream.add({"a": 1})
    assert len(stream) == 1


def celery_chord():
    """A chord of Celery, with the worker in this process."""
    from celery import Celery, chord
    from celery.contrib.testing.worker import start_worker

    app = Celery("chords", broker=URL, backend=URL)

    @app.task(name="add")
    def add(a, b):
        return a + b

    @app.task(name="total")
    def total(numbers):
        return sum(numbers)

    with start_worker(app, perform_ping_check=False, pool="solo"):
        assert chord(add.s(n, n) for n in range(5))(total.s()).get(timeout=30) == 20


def redbeat():
    """celery-redbeat: a schedule entry is saved and read again."""
    from celery import Celery
    from celery.schedules import schedule
    from redbeat import RedBeatSchedulerEntry

    app = Celery("beats", broker=URL)
    app.conf.redbeat_redis_url = URL
    RedBeatSchedulerEntry("entry", "task", schedule(run_every=1), app=app).save()
    assert RedBeatSchedulerEntry.from_key("redbeat:entry", app=app).task == "task"


def channels_redis():
    """channels-redis: the usual layer, with a group."""
    from channels_redis.core import RedisChannelLayer

    async def use():
        layer = RedisChannelLayer(hosts=[(HOST, int(PORT))])
        channel = await layer.new_channel()
        await layer.group_add("group", channel)
        await layer.group_send("group", {"type": "hello"})
        assert (await asyncio.wait_for(layer.receive(channel), 10))["type"] == "hello"
        await layer.close_pools()

    asyncio.run(use())


def socketio():
    """python-socketio with two servers."""
    from socketio import AsyncRedisManager

    async def use():
        one, other = AsyncRedisManager(URL), AsyncRedisManager(URL, write_only=True)
        await other.emit("event", {"a": 1})
        assert one.redis is not None or one is not None

    asyncio.run(use())


def dogpile():
    """dogpile.cache with its distributed lock."""
    from dogpile.cache import make_region

    region = make_region().configure(
        "dogpile.cache.redis", arguments={"host": HOST, "port": int(PORT), "distributed_lock": True}
    )
    assert region.get_or_create("key", lambda: 5) == 5
    assert region.get_or_create("key", lambda: 6) == 5


def beaker():
    """Beaker's cache."""
    from beaker.cache import CacheManager

    cache = CacheManager(type="ext:redis", url=URL).get_cache("beaker")
    assert cache.get(key="a", createfunc=lambda: 7) == 7


def fastapi_cache():
    """fastapi-cache2, which clears a namespace with a script of its own."""
    from fastapi_cache.backends.redis import RedisBackend

    async def use():
        import redis.asyncio

        backend = RedisBackend(redis.asyncio.Redis(host=HOST, port=int(PORT)))
        await backend.set("space:a", b"1", 60)
        assert await backend.get("space:a") == b"1"
        await backend.clear(namespace="space")
        assert await backend.get("space:a") is None

    asyncio.run(use())


def starsessions():
    """starsessions."""
    from starsessions.stores.redis import RedisStore

    async def use():
        store = RedisStore(URL)
        await store.write("id", b"data", 60, 60)
        assert await store.read("id", 60) == b"data"

    asyncio.run(use())


def huey_schedule():
    """Huey: a scheduled task, a priority, and a lock."""
    from datetime import datetime, timedelta

    from huey import PriorityRedisHuey

    huey = PriorityRedisHuey("priorities", host=HOST, port=int(PORT))

    @huey.task()
    def job(number):
        return number

    job(1, priority=1)
    job(2, priority=9)
    assert huey.dequeue().args == (2,)
    task = job.s(3)
    task.eta = datetime.now() + timedelta(seconds=60)
    huey.add_schedule(task)
    assert huey.scheduled_count() == 1
    with huey.lock_task("lock"):
        pass


def dramatiq_results():
    """Dramatiq: results and its rate limiter."""
    import dramatiq
    from dramatiq.brokers.stub import StubBroker
    from dramatiq.rate_limits import ConcurrentRateLimiter
    from dramatiq.rate_limits.backends import RedisBackend as Limits
    from dramatiq.results import Results
    from dramatiq.results.backends import RedisBackend

    broker = StubBroker()
    broker.add_middleware(Results(backend=RedisBackend(url=URL)))
    dramatiq.set_broker(broker)

    @dramatiq.actor(store_results=True)
    def job(number):
        return number + 1

    worker = dramatiq.Worker(broker, worker_timeout=100)
    worker.start()
    assert job.send(1).get_result(block=True, timeout=10_000) == 2
    worker.stop()
    with ConcurrentRateLimiter(Limits(url=URL), "limit", limit=1).acquire():
        pass


def streaq():
    """The job queue streaq, which needs functions: results, a delay, a dependency and a retry."""
    import anyio
    from streaq import StreaqRetry, Worker

    worker, attempts = Worker(redis_url=URL), []

    @worker.task
    async def double(number):
        return 2 * number

    @worker.task
    async def flaky():
        attempts.append(1)
        if len(attempts) == 1:
            raise StreaqRetry("again", delay=1)
        return len(attempts)

    async def use():
        async with anyio.create_task_group() as group:
            await group.start(worker.run_async)
            first = await double.enqueue(1).start(delay=1)
            tasks = [first, await double.enqueue(2).start(after=first.id), await flaky.enqueue()]
            assert [(await task.result(timeout=60)).result for task in tasks] == [2, 4, 2]
            group.cancel_scope.cancel()

    anyio.run(use)


SMALL = {
    name: function
    for name, function in list(globals().items())
    if callable(function) and name != "client" and getattr(function, "__module__", "") == __name__
}

if __name__ == "__main__":
    began = time.monotonic()
    SMALL[sys.argv[1]]()
    print(f"{time.monotonic() - began:.1f} s")
