"""Runs a campaign on several machines with Dask, which distributes the seeds like a local process pool.

Anyone who can connect to a Dask scheduler can run arbitrary code on its workers, so this module never starts one.
"""

from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import CancelledError
from typing import Final

from tfraft.errors import SettingError, Unavailable
from tfraft.testing.simulator.campaign import run_on
from tfraft.testing.simulator.seeds import SeedResult

CONNECT_TIMEOUT_S: Final = 10
"""Timeout for connecting to the scheduler, and for the first worker."""


def run_on_dask(scheduler: str, seeds: Iterable[int], run: Callable[[int], SeedResult]) -> Iterator[SeedResult]:
    """Like `run_seeds`, on the workers of the `scheduler` at this address. Workers that join later are used as well.

    Raises SettingError if Dask is not installed, and Unavailable if there is no scheduler or no worker."""
    try:
        from distributed import Client
    except ImportError as error:
        raise SettingError(
            "--dask needs packages that are not installed: pip install distributed", remedy=str(error)
        ) from None
    try:
        client = Client(scheduler, timeout=CONNECT_TIMEOUT_S, set_as_default=False)
    except ValueError as error:
        raise SettingError(
            f"--dask needs an address such as tcp://scheduler:8786, not {scheduler}", remedy=str(error)
        ) from None
    except OSError:
        raise Unavailable(f"no Dask scheduler answers at {scheduler}", remedy="dask scheduler") from None
    with client:
        try:
            client.wait_for_workers(1, timeout=CONNECT_TIMEOUT_S)
        except TimeoutError:
            options = "--nworkers -1 --nthreads 1"
            raise Unavailable(f"{scheduler} has no workers", remedy=f"dask worker {scheduler} {options}") from None
        try:
            with client.get_executor() as workers:
                yield from run_on(workers, lambda: sum(client.nthreads().values()), seeds, run)
        except CancelledError:
            raise Unavailable(
                f"the scheduler at {scheduler} has stopped, and the results of the running seeds are lost"
            ) from None
