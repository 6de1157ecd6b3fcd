"""Several tasks wait for one future."""

import asyncio
import gc

import pytest

from tests.support.recorder import run
from tfraft.support.system.futures import result_of_shared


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
