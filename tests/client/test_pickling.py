"""`multiprocessing` pickles the arguments of a worker. All that has a connection says to connect in the worker."""

import copy
import pickle

import pytest

from tests.support.bank import Bank
from tfraft import EmbeddedNode, MemoryCluster

ADVICE = "connect in the worker"
USES_OF_A_CLIENT = {
    "client": lambda client: client,
    "method": lambda client: client.get,
    "lock": lambda client: client.lock("a"),
    "election": lambda client: client.election("a"),
    "pipeline": lambda client: client.pipeline(),
    "watcher": lambda client: client.watch("a"),
    "object": Bank.using,
}
for_each_use = pytest.mark.parametrize("use", USES_OF_A_CLIENT.values(), ids=USES_OF_A_CLIENT)


@pytest.fixture(scope="module")
def cluster():
    with MemoryCluster(1).blocking() as running:
        yield running


@for_each_use
def test_blocking_client_is_refused(cluster, use):
    with pytest.raises(TypeError, match=ADVICE):
        pickle.dumps(use(cluster.borrowed()))


@for_each_use
@pytest.mark.virtual_time
async def test_async_client_is_refused(use):
    async with MemoryCluster(1) as cluster:
        with pytest.raises(TypeError, match=ADVICE):
            pickle.dumps(use(cluster.as_client()))


def test_lease_is_refused(cluster):
    with cluster.lock("b") as lease, pytest.raises(TypeError, match=ADVICE):
        pickle.dumps(lease)


def test_local_cluster_is_refused(cluster):
    with pytest.raises(TypeError, match=ADVICE):
        pickle.dumps(cluster)


def test_embedded_node_is_refused(tmp_path):
    with pytest.raises(TypeError, match=ADVICE):
        pickle.dumps(EmbeddedNode("n1", "n1=127.0.0.1:7001", data=tmp_path))


def test_object_that_has_not_connected_yet_is_refused():
    with Bank.connect("127.0.0.1:7001") as bank, pytest.raises(TypeError, match=ADVICE):
        pickle.dumps(bank)


def test_shallow_copy_of_a_client_shares_its_connection(cluster):
    assert copy.copy(cluster.borrowed()).incr("copies") == 1
