"""The thread that writes the log."""

import asyncio
import subprocess
import sys
import threading
import weakref

import pytest

from tests.support.recorder import eventually
from tfraft.adapters.state import worker as worker_module
from tfraft.adapters.state.worker import Worker

DEADLINE_S = 10.0


def test_worker_executes_jobs_in_order_in_one_thread_and_returns_results_to_the_loop() -> None:
    worker = Worker("w")
    told: list[tuple[str, int, int]] = []

    def tell(what: str, number: int) -> int:
        told.append((what, number, threading.get_ident()))
        return number

    async def run() -> None:
        done = asyncio.Event()
        for number in range(100):
            worker.submit(
                lambda number=number: tell("work", number),  # type: ignore[misc]
                lambda outcome: done.set() if tell("done", outcome) == 99 else None,
                lambda number=number: tell("afterwards", number),  # type: ignore[misc]
            )
        await asyncio.wait_for(done.wait(), DEADLINE_S)

    asyncio.run(run())
    worker.close()
    ours = threading.get_ident()
    assert [number for what, number, thread in told if what == "done" and thread == ours] == list(range(100))
    theirs = [(what, number) for what, number, thread in told if thread != ours]
    assert theirs == [(what, number) for number in range(100) for what in ("work", "afterwards")]
    assert len({thread for _, _, thread in told}) == 2


def test_result_of_a_fast_job_is_delivered_before_the_loop_continues(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(worker_module, "MAX_WAIT_S", DEADLINE_S)
    worker = Worker("w")
    told: list[int] = []

    async def run() -> None:
        first = asyncio.Event()
        worker.submit(lambda: None, lambda outcome: first.set())
        worker.wait()
        assert not first.is_set(), "nobody knows yet how long a work takes"
        await asyncio.wait_for(first.wait(), DEADLINE_S)
        for number in range(200):
            worker.submit(lambda number=number: number, told.append)  # type: ignore[misc]
            worker.wait()
            assert told[-1] == number
        await asyncio.sleep(0)

    asyncio.run(run())
    worker.close()
    assert told == list(range(200)), "each once"


def test_slow_job_does_not_block_the_loop_and_is_reported_once() -> None:
    worker = Worker("w")
    go_on = threading.Event()
    told: list[bool] = []

    async def run() -> None:
        quick = asyncio.Event()
        worker.submit(lambda: None, lambda outcome: quick.set())
        await asyncio.wait_for(quick.wait(), DEADLINE_S)
        worker.submit(lambda: go_on.wait(DEADLINE_S), told.append)
        worker.wait()
        assert not told
        go_on.set()
        await eventually(lambda: bool(told))
        await asyncio.sleep(0)

    asyncio.run(run())
    worker.close()
    assert told == [True]


def test_job_of_a_closed_loop_is_finished_without_a_callback() -> None:
    worker = Worker("w")
    go_on = threading.Event()
    done: list[str] = []

    async def run() -> None:
        worker.submit(lambda: go_on.wait(DEADLINE_S), lambda outcome: done.append("told"), lambda: done.append("after"))

    asyncio.run(run())
    go_on.set()
    worker.close()
    assert done == ["after"]


def test_close_waits_for_the_current_job_and_a_second_close_does_nothing() -> None:
    worker = Worker("w")
    begun, go_on = threading.Event(), threading.Event()
    done: list[str] = []

    def work() -> None:
        begun.set()
        assert go_on.wait(DEADLINE_S)
        done.append("work")

    async def run() -> None:
        worker.submit(work, lambda outcome: None)
        assert begun.wait(DEADLINE_S)
        threading.Timer(0.01, go_on.set).start()
        worker.close()

    asyncio.run(run())
    assert done == ["work"]
    worker.close()


def test_unused_worker_starts_no_thread() -> None:
    threads = set(threading.enumerate())
    worker = Worker("w")
    worker.close()
    assert set(threading.enumerate()) <= threads  # One of an earlier test may end meanwhile.


def test_worker_thread_ends_when_the_worker_is_garbage_collected() -> None:
    worker = Worker("a thread by this name")
    asyncio.run(submit_one(worker))
    thread = next(thread for thread in threading.enumerate() if thread.name == "a thread by this name")
    gone = weakref.ref(worker)
    del worker
    thread.join(DEADLINE_S)
    assert gone() is None
    assert not thread.is_alive()


async def submit_one(worker: Worker) -> None:
    worker.submit(lambda: None, lambda outcome: None)


WORK_AT_EXIT = """
import atexit
atexit.register(lambda: asyncio.run(write("at exit", is_last=True)))  # Runs after the exit handler of weakref.
import asyncio
from tfraft.adapters.state.worker import Worker

async def write(text, is_last=False):
    worker.submit(lambda: print(text), lambda _: None)
    if is_last:
        worker.close()

worker = Worker("w")
asyncio.run(write("before"))
"""


@pytest.mark.ci
@pytest.mark.process
def test_worker_still_works_for_exit_handlers():
    done = subprocess.run([sys.executable, "-c", WORK_AT_EXIT], capture_output=True, text=True, timeout=120)
    assert done.stdout == "before\nat exit\n", done.stderr
