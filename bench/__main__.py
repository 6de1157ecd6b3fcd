"""`python -m bench` runs all benchmarks, or only those named, such as `throughput`."""

import asyncio
import sys

from bench import (
    client,
    complexity,
    failover,
    memory,
    moving,
    objects,
    overload,
    round_trips,
    size,
    snapshot,
    startup,
    throughput,
    transfer,
    wal,
    watching,
)

MEASUREMENTS = {
    "throughput": lambda: asyncio.run(throughput.main(2.0)),
    "failover": lambda: asyncio.run(failover.main(20, [])),
    "transfer": lambda: asyncio.run(transfer.main(20)),
    "round_trips": lambda: asyncio.run(round_trips.main(4.0)),
    "startup": lambda: startup.main(5),
    "client": lambda: asyncio.run(client.main(2_000)),
    "objects": lambda: objects.main(2.0),
    "overload": lambda: overload.main(12.0),
    "wal": lambda: wal.main(256, None),
    "snapshot": lambda: snapshot.main(1_000_000),
    "watching": lambda: watching.main(5, 2.0),
    "memory": lambda: memory.main(100_000),
    "size": lambda: size.main(1_000_000),
    "complexity": lambda: complexity.main([]),
    "moving": lambda: moving.main(1_000_000),
}

if __name__ == "__main__":
    for name in sys.argv[1:] or MEASUREMENTS:
        if name not in MEASUREMENTS:
            sys.exit(f"there is no measurement {name}; there are {', '.join(MEASUREMENTS)}")
        MEASUREMENTS[name]()
