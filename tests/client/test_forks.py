"""A client in a process that ends, or that forks, as with gunicorn --preload and Celery.

Each test runs a program with the address of a server. `child` forks it, and returns the result of the child.
"""

import os
import sys
from asyncio import subprocess

import pytest

from tests.support.cluster_lab import run
from tests.support.hosted import Hosted

pytestmark = pytest.mark.process

START = """
import asyncio, os, signal, sys, tfraft
from tfraft import connect, aconnect

def child(act):
    read, write = os.pipe()
    if os.fork() == 0:
        signal.alarm(20)  # One that hangs says nothing.
        try:
            found = repr(act())
        except BaseException as error:
            found = f"{type(error).__name__}: {error}"
        os.write(write, found.encode())
        os._exit(0)
    os.close(write)
    found = os.read(read, 10_000).decode()
    os.wait()
    return found

address = sys.argv[1]
client = connect(address)
"""


def printed_by(program):
    """The output of a program that gets the address of a cluster of one server."""
    printed = []
    environment = {name: value for name, value in os.environ.items() if not name.startswith("GRPC_")}

    async def main():
        async with Hosted("n1") as hosted:
            await hosted.leader()
            process = await subprocess.create_subprocess_exec(
                sys.executable, "-c", START + program, hosted.address("n1"), stdout=subprocess.PIPE, env=environment
            )
            output, _ = await process.communicate()
            assert process.returncode == 0
            printed.append(output.decode())

    run(main())
    return printed[0]


def test_client_works_in_a_forked_child_and_in_its_parent():
    program = """
client.incr("n")
print(child(lambda: client.incr("n")))
print(client.incr("n"))
"""
    assert printed_by(program) == "2\n3\n"


@pytest.mark.parametrize(("act", "result"), [('client.incr("n")', "2"), ("client.close()", "None")])
def test_client_works_after_a_fork_that_skips_the_hooks_of_python_as_uwsgi_does(act, result):
    program = f"""
client.incr("n")
tfraft.client.fork_safe._CONNECTIONS.clear()  # The hook finds nothing to do.
print(child(lambda: {act}), client.incr("other"))
"""
    assert printed_by(program) == f"{result} 1\n"


def test_unused_client_works_in_a_forked_child():
    assert printed_by('print(child(lambda: client.set("a", 1)))') == "True\n"


def test_parent_and_child_have_separate_sessions():
    """In a shared session, a write with an already used number would get the response of the first one (§6.3)."""
    program = """
client.incr("n")
print(child(lambda: [client.incr("a") for _ in range(5)]))
print([client.incr("b") for _ in range(5)])
"""
    assert printed_by(program) == "[1, 2, 3, 4, 5]\n" * 2


def test_client_works_in_a_grandchild():
    assert printed_by('print(child(lambda: [client.incr("n"), child(lambda: client.incr("n"))]))') == "[1, '2']\n"


def test_client_in_a_child_keeps_its_settings():
    program = """
decoding = connect(address, decode_responses=True).with_timeout(15)
client.set("k", "text")
print(child(lambda: decoding.transact(lambda block: block.get("k"), watch=["k"])))
"""
    assert printed_by(program) == "['text']\n"


@pytest.mark.parametrize("block", ["pipeline", "transaction"])
def test_pipelines_and_transactions_of_parent_and_child_work_in_the_child(block):
    program = f"""
def use(block):
    with block:
        block.incr("n")
    return block.results
made = client.{block}()
print(child(lambda: use(client.{block}()) + use(made)))
"""
    assert printed_by(program) == "[1, 2]\n"


@pytest.mark.parametrize("block", ["pipeline", "transaction"])
def test_commands_queued_before_a_fork_are_sent_only_by_the_parent(block):
    program = f"""
with client.{block}() as block:
    block.incr("n")
    print(child(lambda: block.__exit__(None, None, None)))
print(client.get("n"))
"""
    refusal = (
        "Unavailable: nothing was sent: this was started in another process, before a fork. Start it "
        "again in this process"
    )
    assert printed_by(program) == f"{refusal}\nb'1'\n"


@pytest.mark.parametrize("use", ["", 'client.get("a"), '])
def test_closing_a_client_in_a_child_does_not_affect_the_parent(use):
    program = f"""
print(child(lambda: ({use}client.close())) is not None)
print(client.set("a", 1))
client.close()
print(child(lambda: client.get("a")))
"""
    assert printed_by(program) == "True\nTrue\nClientClosed: the client is closed\n"


def test_normal_exit_of_a_child_does_not_affect_the_parent():
    program = """
if os.fork() == 0:
    signal.alarm(20)
    client.get("a")
    sys.exit(7)
print(os.waitstatus_to_exitcode(os.wait()[1]))
print(client.set("a", 1))
"""
    assert printed_by(program) == "7\nTrue\n"


def test_new_clients_can_connect_in_a_child():
    program = """
async def use():
    async with await aconnect(address) as own:
        return await own.incr("n")
print(child(lambda: connect(address).incr("n")))
print(child(lambda: asyncio.run(use())))
"""
    assert printed_by(program) == "1\n2\n"


def test_asyncio_client_of_the_parent_is_refused_in_a_child():
    program = """
async def use():
    own = await aconnect(address)
    print(child(lambda: asyncio.new_event_loop().run_until_complete(own.get("a"))).replace(str(os.getpid()), "PID"))
    print(child(lambda: asyncio.new_event_loop().run_until_complete(own.close())))
    print(await own.set("a", 1))
    await own.close()
asyncio.run(use())
"""
    refusal = "Unavailable: nothing was sent: this client was created in process PID. Connect again after a fork"
    assert printed_by(program) == f"{refusal}\nNone\nTrue\n"


@pytest.mark.skipif(sys.platform != "linux", reason="needs __cxa_atexit")
def test_program_with_an_open_client_ends_without_a_crash():
    """A timer of the loop is due while the process lingers after the end of the interpreter."""
    program = """
import ctypes
async def set_timer():
    asyncio.get_running_loop().call_later(0.5, int)
libc = ctypes.CDLL(None)
libc.__cxa_atexit(libc.sleep, ctypes.c_void_p(1), None)
tfraft.client.background.BackgroundLoop().run(set_timer)
"""
    assert printed_by(program) == ""


def test_exit_handler_can_use_the_client():
    program = """
import atexit
def last():
    print(late.incr("n"))
    late.close()
atexit.register(last)
late = connect(address)
"""
    assert printed_by(program) == "1\n"


def test_child_does_not_hang_on_the_garbage_of_grpc():
    program = """
import gc
from tfraft.clusters.remote.cluster import RemoteCluster
async def use_grpc():
    async with RemoteCluster([address]):
        pass
gc.disable()
asyncio.run(use_grpc())
print(child(lambda: gc.collect() >= 0))
"""
    assert printed_by(program) == "True\n"


def test_grpc_after_a_fork_is_refused_with_an_error():
    """Its threads do not exist in the child: a call would wait forever."""
    program = """
from tfraft.clusters.remote.cluster import RemoteCluster
async def use_grpc():
    async with RemoteCluster([address]):
        pass
asyncio.run(use_grpc())
print(child(lambda: asyncio.run(RemoteCluster([address]).__aenter__())))
print(child(lambda: asyncio.run(tfraft.TcpServer().start(None))))
"""
    first, second = printed_by(program).splitlines()
    assert first == second
    assert first.startswith("SettingError: gRPC does not work in a process forked from one that has used it")


def test_server_that_accepts_only_grpc_is_refused_in_a_child_with_the_cause():
    program = """
async def main():
    server = tfraft.GrpcServer()
    peers = tfraft.peer_factory("RPC")
    node = await tfraft.RaftNode.create("n1", server, tfraft.MemoryStateManager(), peers, leader=True)
    print(await asyncio.to_thread(child, lambda: connect(server.address)))
    await node.stop()
asyncio.run(main())
"""
    assert "may accept only gRPC, which does not work in a process that was forked" in printed_by(program)


@pytest.mark.ci
def test_own_grpc_client_of_the_program_works_in_a_child_beside_ours():
    program = """
import grpc
channels = []
def ask():
    # Without this option, gRPC sometimes gives the child the connection of its parent, on which a call fails.
    channels.append(grpc.insecure_channel(address, [("grpc.use_local_subchannel_pool", 1)]))
    try:
        channels[-1].unary_unary("/no.Service/method")(b"", timeout=15)
    except grpc.RpcError as error:
        return error.code().name
print(ask())
print(child(lambda: (ask(), client.incr("n"))))
"""
    assert printed_by(program) == "UNIMPLEMENTED\n('UNIMPLEMENTED', 1)\n"


def test_child_collects_the_garbage_of_a_parent_that_has_used_grpc():
    program = """
import gc
from tfraft.clusters.remote.cluster import RemoteCluster
async def use_grpc():
    async with RemoteCluster([address]):
        pass
asyncio.run(use_grpc())
print(child(gc.get_freeze_count) == str(gc.get_freeze_count()))
"""
    assert printed_by(program) == "True\n"
