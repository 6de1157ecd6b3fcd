"""Waiting for futures."""

import asyncio
import gc

import pytest

from tests.support.recorder import run
from tfraft.support.system.futures import result_of_shared, wait_at_most


def test_error_after_the_caller_has_gone_is_not_logged():
    async def main():
        shared = asyncio.get_running_loop().create_future()
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(0):
                await result_of_shared(shared)
        shared.set_exception(OSError())
        await asyncio.sleep(0)
        del shared
        gc.collect()

    run(main())  # It fails if the loop logs anything.


def test_limited_wait_cancels_what_is_late_and_passes_on_other_errors():
    async def main():
        late, failed = asyncio.Future(), asyncio.Future()
        await wait_at_most(0, late)
        assert late.cancelled()
        failed.set_exception(KeyError())
        with pytest.raises(KeyError):
            await wait_at_most(None, failed)

    run(main())
