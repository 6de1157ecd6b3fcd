"""The entry point of `tf-raft`. It imports almost nothing, so that it handles Ctrl-C from the beginning."""

import gc
import signal
from collections.abc import Callable, Sequence


def main(argv: Sequence[str] | None = None) -> int:
    """Run the command line; returns its exit code. The user sees at most one line on stderr, and never a traceback."""
    before = signal.getsignal(signal.SIGINT)
    if before is signal.default_int_handler:
        # Before nodes run there is nothing to clean up: Ctrl-C ends the process without a traceback.
        signal.signal(signal.SIGINT, signal.SIG_DFL)
    try:
        run = _load(owns_process=argv is None)
        return run(argv)
    finally:
        signal.signal(signal.SIGINT, before)


def _load(*, owns_process: bool) -> Callable[[Sequence[str] | None], int]:
    """Import the program, without garbage collection. Modules are never garbage, so collecting would only cost time."""
    if owns_process:
        gc.disable()
        from tfraft.support.system.own_process import claim_process

        claim_process()
    from tfraft.cli.app import run

    if owns_process:
        gc.freeze()
        gc.set_threshold(10_000)  # Each command imports further modules.
        gc.enable()
    return run
