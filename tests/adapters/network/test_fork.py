"""A process with gRPC threads forks: its children must survive, or else it gets a warning."""

import os
import subprocess
import sys

import pytest

from tests.support.systems import needs_linux

pytestmark = [pytest.mark.process, needs_linux("/proc")]


def run_program(program, **variables):
    environment = {name: value for name, value in os.environ.items() if not name.startswith("GRPC_")} | variables
    words = [sys.executable, "-W", "always::RuntimeWarning", "-c", program]
    done = subprocess.run(words, capture_output=True, text=True, timeout=120, env=environment)
    assert done.returncode == 0, done.stderr
    return done


PROGRAM = """
import asyncio, os, time
from tfraft.support.system.own_process import claim_process
claim_process()
from tfraft.adapters.network.grpc.admin_client import AdminClient
from tfraft.errors import Unavailable

async def main():
    admin = AdminClient("127.0.0.1:1")
    try:
        await admin.status()
    except Unavailable:
        pass
    if (child := os.fork()) == 0:
        time.sleep(0.2)
        os._exit(len(os.listdir("/proc/self/task")))
    print(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
    await admin.close()

asyncio.run(main())
"""


def test_no_grpc_thread_runs_in_a_child_process() -> None:
    """It would race with the exec of the new program, and occasionally crash it."""
    assert run_program(PROGRAM).stdout == "1\n"


FORKS = """
import asyncio, multiprocessing, resource, time, tfraft
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))

def exit_codes(count, target=lambda: time.sleep(0.2)):
    children = [multiprocessing.get_context("fork").Process(target=target) for _ in range(count)]
    for child in children:
        child.start()
    for child in children:
        child.join()
    return {child.exitcode for child in children}
"""
WARNING = "use the start method spawn"


def test_children_that_are_forked_beside_a_cluster_survive_and_print_nothing():
    program = """
with tfraft.GrpcCluster(3).blocking():
    print(exit_codes(60))
"""
    done = run_program(FORKS + program)
    assert (done.stdout, done.stderr) == ("{0}\n", "")


def test_programs_that_uvloop_starts_beside_a_cluster_survive():
    program = """
import uvloop
async def main():
    async with tfraft.GrpcCluster(3):
        children = [await asyncio.create_subprocess_exec("true") for _ in range(60)]
        print({await child.wait() for child in children})
uvloop.run(main())
"""
    assert run_program(FORKS + program).stdout == "{0}\n"


def test_own_grpc_client_works_in_children_after_we_have_configured_grpc():
    program = """
def ask():
    import grpc
    with grpc.insecure_channel(address, [("grpc.use_local_subchannel_pool", 1)]) as channel:
        assert channel.unary_unary("/no.Service/method").future(b"", timeout=30).code().name == "UNIMPLEMENTED"
with tfraft.GrpcCluster(1).blocking() as cluster:
    address = cluster.members[0].address
    ask()
    print(exit_codes(20, ask))
"""
    assert run_program(FORKS + program).stdout == "{0}\n"


@pytest.mark.parametrize(
    ("first_line", "variables", "warnings"),
    [
        ("import grpc", {}, 1),
        ("", {"GRPC_POLL_STRATEGY": "epoll1"}, 1),
        ("import grpc", {"GRPC_POLL_STRATEGY": "poll"}, 0),
        ("import grpc", {"GRPC_ENABLE_FORK_SUPPORT": "False"}, 0),
    ],
)
def test_forks_get_one_warning_if_they_are_unsafe(first_line, variables, warnings):
    program = """
with tfraft.GrpcCluster(1).blocking():
    exit_codes(3)
"""
    assert run_program(first_line + FORKS + program, **variables).stderr.count(WARNING) == warnings


def test_spawn_and_a_fork_after_the_end_of_the_cluster_get_no_warning():
    program = """
import grpc
with tfraft.GrpcCluster(1).blocking() as cluster:
    multiprocessing.get_context("spawn").Process().start()
exit_codes(1)
"""
    assert WARNING not in run_program(FORKS + program).stderr


def test_fork_gets_a_warning_beside_a_running_server_and_not_after_a_stopped_one():
    program = """
import grpc, sys
async def main():
    server = tfraft.GrpcServer()
    await server.start(None)
    await server.stop()
    exit_codes(1)
    print("second start", file=sys.stderr)
    await server.start(None)
    exit_codes(1)
    await server.stop()
asyncio.run(main())
"""
    assert WARNING in run_program(FORKS + program).stderr.partition("second start")[2]


def test_other_programs_inherit_only_the_users_settings_of_grpc():
    program = "import os, tfraft; tfraft.GrpcServer; os.system('env | grep ^GRPC_')"
    assert run_program(program, GRPC_VERBOSITY="NONE").stdout == "GRPC_VERBOSITY=NONE\n"
