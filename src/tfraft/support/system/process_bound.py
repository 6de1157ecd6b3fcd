"""The base of objects that have sockets or threads, and so cannot be sent to another process.

Since Python 3.14, `multiprocessing` does not fork by default, but pickles the arguments of a worker. Without this
base, its error would name whichever lock or function pickle meets first, and not what to do.
"""

from typing import NoReturn


class ProcessBound:
    """Refuses `pickle` and `copy`, with an error that says to connect in the worker."""

    __slots__ = ()

    def __reduce__(self) -> NoReturn:
        raise TypeError(
            "a connection to a tf-raft cluster belongs to its process, so a client, a replicated object or a cluster "
            "cannot be pickled or copied: pass the addresses to the worker, and connect in the worker"
        )
