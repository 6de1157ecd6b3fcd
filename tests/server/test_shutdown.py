"""Shutdown: the causes that end a process with a node."""

import asyncio
import signal
import subprocess
import sys

import pytest

from tests.support.recorder import DEADLINE_S
from tests.support.systems import needs_unix
from tfraft.errors import StorageFailed
from tfraft.server.shutdown import Shutdown


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
async def test_signal_causes_a_clean_shutdown(number: signal.Signals) -> None:
    shutdown = Shutdown()
    signal.raise_signal(number)
    await shutdown.wait()


async def test_first_cause_of_a_shutdown_is_raised() -> None:
    shutdown = Shutdown()
    shutdown.fail(StorageFailed("full"))
    shutdown.request()
    shutdown.fail(StorageFailed("again"))
    with pytest.raises(StorageFailed, match="full"):
        await shutdown.wait()


async def test_background_work_is_cancelled_at_shutdown_and_its_failure_causes_one() -> None:
    async def for_ever(cancelled: list[bool]) -> None:
        try:
            await asyncio.get_running_loop().create_future()
        finally:
            cancelled.append(True)

    async def fail() -> None:
        raise StorageFailed("beside")

    shutdown, cancelled = Shutdown(), list[bool]()
    shutdown.run_in_background(for_ever(cancelled))
    await asyncio.sleep(0)
    shutdown.run_in_background(fail())
    with pytest.raises(StorageFailed, match="beside"):
        await shutdown.wait()
    assert cancelled == [True]


async def test_startup_work_is_cancelled_by_a_shutdown() -> None:
    async def give() -> int:
        return 7

    async def for_ever() -> int:
        await asyncio.get_running_loop().create_future()
        return 0

    async def fail() -> int:
        raise StorageFailed("first")

    shutdown = Shutdown()
    assert await shutdown.run_unless_requested(give()) == 7
    with pytest.raises(StorageFailed, match="first"):
        await shutdown.run_unless_requested(fail())
    asyncio.get_running_loop().call_soon(shutdown.request)
    assert await shutdown.run_unless_requested(for_ever()) is None


@pytest.mark.process
@needs_unix("a process sends signals to itself")
def test_second_ctrl_c_ends_the_process_immediately() -> None:
    program = (
        "import asyncio, os, signal\n"
        "from tfraft.server.shutdown import Shutdown\n"
        "async def main():\n"
        "    shutdown = Shutdown()\n"
        "    os.kill(os.getpid(), signal.SIGINT)\n"
        "    await shutdown.wait()\n"
        "    os.kill(os.getpid(), signal.SIGTERM)\n"
        "    is_handled = asyncio.Event()\n"
        "    asyncio.get_running_loop().add_signal_handler(signal.SIGUSR2, is_handled.set)\n"
        "    os.kill(os.getpid(), signal.SIGUSR2)\n"
        "    await is_handled.wait()\n"
        "    print('still here', flush=True)\n"
        "    os.kill(os.getpid(), signal.SIGINT)\n"
        "    await asyncio.get_running_loop().create_future()\n"
        "asyncio.run(main())\n"
    )
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=DEADLINE_S)
    assert (done.stdout, done.stderr, done.returncode) == ("still here\n", "", -signal.SIGINT)


@pytest.mark.process
def test_process_is_terminated_with_a_message_if_the_shutdown_takes_too_long() -> None:
    program = (
        "import asyncio, logging, threading\n"
        "from tfraft.server.shutdown import Shutdown\n"
        "async def main():\n"
        "    Shutdown().limit(0.05)\n"
        "    await asyncio.to_thread(threading.Event().wait)\n"
        "logging.basicConfig()\n"
        "asyncio.run(main())\n"
    )
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=DEADLINE_S)
    assert done.returncode == 1
    assert "the clean shutdown took too long, and the process is terminated" in done.stderr
