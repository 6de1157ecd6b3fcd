"""Log handlers and observers that call a blocking client never make it hang."""

import logging
from contextlib import contextmanager
from queue import SimpleQueue

import pytest

from tests.client.test_locks import KEY, LONG_S
from tests.support.recorder import DEADLINE_S
from tests.support.systems import TAKES_SECONDS
from tfraft import MemoryCluster, SettingError

pytestmark = TAKES_SECONDS


@pytest.fixture
def cluster():
    with MemoryCluster(1).blocking() as cluster:
        yield cluster


@pytest.fixture
def client(cluster):
    return cluster.with_timeout(DEADLINE_S)


@contextmanager
def log_handler(emit):
    handler = logging.Handler()
    handler.emit = emit
    logger = logging.getLogger("tfraft.client")
    logger.addHandler(handler)
    try:
        yield handler
    finally:
        logger.removeHandler(handler)


def lose_a_lease(client):
    with client.lock("a", LONG_S) as lease:
        client.delete(KEY)
        assert lease.lost(DEADLINE_S)


def test_log_handler_can_store_a_warning_with_the_client(client):
    lengths = SimpleQueue()
    with log_handler(lambda record: lengths.put(client.rpush("log", record.getMessage()))):
        lose_a_lease(client)
        assert lengths.get(timeout=DEADLINE_S) == 1


def test_client_works_while_its_caller_holds_the_lock_of_a_log_handler(client):
    records = SimpleQueue()
    with log_handler(records.put) as handler:
        with handler.lock:  # As during `emit`.
            lose_a_lease(client)
        assert "is lost" in records.get(timeout=DEADLINE_S).getMessage()


def test_log_handler_can_close_the_client(client):
    results = SimpleQueue()
    with log_handler(lambda _: results.put(client.close())) as handler:
        with handler.lock:
            lose_a_lease(client)
        assert results.get(timeout=DEADLINE_S) is None


CALLS = {
    "get": lambda cluster: cluster.get("a"),
    "lock": lambda cluster: cluster.lock("a").acquire(),
    "status": lambda cluster: cluster.status("n1"),
    "stop": lambda cluster: cluster.stop(),
}


@pytest.mark.parametrize("call", CALLS.values(), ids=CALLS)
def test_call_of_an_observer_raises_and_leaves_the_cluster_running(cluster, client, call):
    errors = []

    def on_event(_):
        try:
            call(cluster)
        except SettingError as error:
            errors.append(error)

    cluster.observe(on_event)
    cluster.kill_node("n1")
    cluster.start_node("n1")
    assert "own thread" in str(errors[0])
    assert client.set("a", 1)
