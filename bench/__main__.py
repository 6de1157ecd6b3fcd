"""`python -m bench` runs all benchmarks, or only those named, such as `failover`."""

import asyncio
import sys

from bench import (
    complexity,
    failover,
    interfaces,
    memory,
    objects,
    overload,
    size,
    snapshot,
    transfer,
    wal,
    watching,
)

MEASUREMENTS = {
    "interfaces": lambda: interfaces.main([]),
    "failover": lambda: asyncio.run(failover.main(20, [])),
    "transfer": lambda: asyncio.run(transfer.main(20)),
    "objects": lambda: objects.main(2.0),
    "overload": lambda: overload.main(12.0),
    "wal": lambda: wal.main(256, None),
    "snapshot": lambda: snapshot.main(1_000_000),
    "watching": lambda: watching.main(5, 2.0),
    "memory": lambda: memory.main(100_000),
    "size": lambda: size.main(1_000_000),
    "complexity": lambda: complexity.main([]),
}

if __name__ == "__main__":
    for name in sys.argv[1:] or MEASUREMENTS:
        if name not in MEASUREMENTS:
            sys.exit(f"there is no measurement {name}; there are {', '.join(MEASUREMENTS)}")
        MEASUREMENTS[name]()
