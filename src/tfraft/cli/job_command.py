"""Runs the command of `tf-raft lock` where there are no signals to pass on, as on Windows.

The system ends all processes of the command when `tf-raft lock` ends, however that happens. They get no warning."""

import asyncio
from collections.abc import Sequence

from tfraft.cli.exit_codes import CANNOT_RUN, ExitCode
from tfraft.client.locking.leases import AsyncLease
from tfraft.support.system.own_process import environment_for_others
from tfraft.support.system.processes import kill_descendants, start_child
from tfraft.support.system.shell import process_arguments


async def run_holding(lease: AsyncLease, program: Sequence[str], grace_s: float) -> tuple[int, str]:
    """Run the program until `grace_s` before the end of the lease.

    Returns the exit code, and an error message, which is empty if there was no error."""
    environment = environment_for_others()
    environment["TFRAFT_LOCK_TOKEN"] = str(lease.token)
    try:
        child = start_child(process_arguments(program), env=environment)
    except OSError as error:
        return CANNOT_RUN, f"{program[0]}: {error.strerror}"
    ended = asyncio.ensure_future(asyncio.to_thread(child.wait))
    try:
        while lease.remaining_s > grace_s:
            await asyncio.wait([ended], timeout=grace_s / 4)
            if ended.done():
                return ended.result(), ""
        return ExitCode.COMMAND_FAILED, "the lock was lost, so the command was stopped"
    finally:
        kill_descendants(child)
        await ended
