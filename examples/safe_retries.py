"""Writes that are finished after a failure, and are still executed only once.

python examples/safe_retries.py
"""

import asyncio

from tfraft import Client, OutcomeUnknown, TcpCluster, connect


def load(client: Client) -> None:
    """Add a thousand jobs, and count an order."""
    pipeline = client.pipeline(transaction=False)
    for number in range(1000):
        pipeline.rpush("jobs", number)
    try:
        results = pipeline.execute()
    except OutcomeUnknown as error:
        results = error.retry(timeout_s=60)  # Finishes the pipeline, and adds no job twice.
    print("jobs:", results[-1])

    for _ in range(2):
        print("orders:", client.incr("orders", once="order 17"))  # 1 both times, also after a restart.


if __name__ == "__main__":

    async def main() -> None:
        """Start a cluster."""
        async with TcpCluster(1) as cluster:
            with await asyncio.to_thread(connect, cluster.members[0].address) as client:
                await asyncio.to_thread(load, client)

    asyncio.run(main())
