"""An argument of the wrong kind is refused at once, with what to write, and not in the first election."""

import asyncio

import pytest

from tests.support.recorder import run_virtually
from tfraft import (
    IN_PROCESS,
    ClusterClient,
    Configuration,
    MemoryCluster,
    MemoryNetwork,
    MemoryServer,
    MemoryStateManager,
    NodeSettings,
    RaftConfig,
    RaftNode,
    Saved,
    SettingError,
    StorageFailed,
    TcpCluster,
    TcpServer,
    peer_factory,
)


async def create(**changes):
    network, server = MemoryNetwork(), MemoryServer()
    network.add("n1", server)
    usual = {"server_id": "n1", "server": server, "state": MemoryStateManager(), "peers": network.connect}
    return await RaftNode.create(**usual | {"leader": True, "config": IN_PROCESS} | changes)


def state_with(**methods):
    return type("Mine", (MemoryStateManager,), methods)()


async def asynchronous(*arguments):
    pass


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"peers": "MEMORY"}, 'write peer_factory("MEMORY", network)'),
        ({"peers": "RPC"}, 'write peer_factory("RPC")'),
        ({"peers": MemoryNetwork()}, "write network.connect"),
        ({"peers": MemoryNetwork().peer}, "peers must accept the arguments (server_id, address)"),
        ({"peers": peer_factory}, "peers must be the result of peer_factory"),
        ({"peers": asynchronous}, "peers must be defined with def"),
        ({"peers": None}, "peers must be a function, not None"),
        ({"server_id": 1}, "server_id must be a string"),
        ({"server_id": ""}, "server_id must be a string"),
        ({"server": MemoryServer}, "write MemoryServer(...)"),
        ({"server": "127.0.0.1:7001"}, "server must be a Server"),
        ({"state": MemoryStateManager}, "write MemoryStateManager(...)"),
        ({"state": "data"}, "state must be a StateManager"),
        ({"state": state_with(save=asynchronous)}, "Mine.save must be defined with def"),
        ({"state": state_with(load=lambda self: {})}, "Mine.load must return a Saved or None"),
        ({"state": state_with(load=lambda self: Saved(entries=[]))}, "write Entries.from_rows"),
        ({"snapshots": MemoryStateManager()}, "has no method create(base)"),
        ({"snapshots": True}, "snapshots must be a SnapshotStore"),
        ({"leader": "false"}, "leader must be True or False"),
        ({"repair": "no"}, "repair must be True or False"),
        ({"configuration": {"n1": "n1"}}, "write Configuration.of("),
        ({"configuration": Configuration.of({"n1": ("localhost", 1)})}, "must be strings"),
        ({"config": NodeSettings()}, "config must be of type RaftConfig"),
        ({"config": RaftConfig}, "write RaftConfig(...)"),
        ({"config": RaftConfig(keep_entries=1e3)}, "keep_entries must be an integer"),
        ({"settings": {"max_sessions": 1}}, "write NodeSettings(...)"),
        ({"settings": NodeSettings(max_sessions=1e3)}, "max_sessions must be an integer"),
        ({"rng": 7}, "write random.Random(seed)"),
        ({"observe": []}, "observe must be a function"),
        ({"observe": asynchronous}, "observe must be defined with def"),
        ({"loop": "uvloop"}, "loop must be a Scheduler"),
    ],
    ids=lambda value: next(iter(value)) if isinstance(value, dict) else "",
)
def test_create_refuses_an_argument_of_the_wrong_kind(changes, message):
    with pytest.raises(SettingError) as raised:
        run_virtually(create(**changes))
    assert message in str(raised.value)


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (lambda: TcpServer("127.0.0.1:7001"), "expected a host and a port"),
        (lambda: TcpServer("127.0.0.1", "7001"), "expected a host and a port"),
        (lambda: MemoryStateManager("n1"), "disk must be a MemoryDisk"),
        (lambda: peer_factory("MEMORY", MemoryNetwork), "need a network"),
        (lambda: ClusterClient("TCP", {}), r'write peer_factory\("TCP"\)'),
        (lambda: MemoryCluster(3, config={}), "config must be of type RaftConfig"),
        (lambda: TcpCluster(3, settings={}), "settings must be of type NodeSettings"),
    ],
)
def test_a_constructor_refuses_an_argument_of_the_wrong_kind(call, message):
    with pytest.raises(SettingError, match=message):
        call()


@pytest.mark.parametrize(
    ("method", "argument"), [("apply", "1"), ("query", None), ("apply_all", ["1"]), ("query_all", b"1")]
)
def test_a_client_refuses_commands_and_queries_that_are_not_bytes(method, argument):
    with pytest.raises(TypeError, match="must be bytes, not"):
        run_virtually(getattr(ClusterClient(MemoryNetwork().connect, {"n1": "n1"}), method)(argument))


@pytest.mark.virtual_time
async def test_wait_stopped_returns_after_stop():
    async with await create() as node:
        waiting = asyncio.create_task(node.wait_stopped())
    assert await waiting is None


def test_wait_stopped_raises_the_error_that_has_stopped_the_node():
    def save(self, save, on_saved):
        on_saved(StorageFailed("the disk is full") if save.current_term else None)

    async def scenario():
        async with await create(state=state_with(save=save)) as node:
            await node.wait_stopped()

    with pytest.raises(StorageFailed, match="the disk is full"):
        run_virtually(scenario())
