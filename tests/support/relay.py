"""A TCP relay between a client and a server, which a test can freeze."""

import asyncio
from contextlib import closing, suppress


class Relay:
    """Relays connections at `address` to `target`, and counts them and their bytes."""

    def __init__(self, target):
        self.target = target
        self.open = self.received_bytes = 0
        self.flowing = asyncio.Event()
        """While it is cleared, all data are held back."""
        self.flowing.set()
        self._tasks = set()

    async def __aenter__(self):
        self._server = await asyncio.start_server(self._accept, "127.0.0.1", 0)
        self.address = f"127.0.0.1:{self._server.sockets[0].getsockname()[1]}"
        return self

    async def __aexit__(self, *error):
        """Wait until all connections have ended."""
        self._server.close()
        self.flowing.set()
        await asyncio.gather(*self._tasks)

    def _accept(self, reader, writer):
        if not self._server.is_serving():  # The connection was accepted just before the end of the block.
            writer.close()
            return
        task = asyncio.create_task(self._relay(reader, writer))
        self._tasks.add(task)
        self.open += 1
        # Unlike a `finally`, this also runs if the task is cancelled before its first step.
        task.add_done_callback(lambda _: self._end(writer))

    def _end(self, writer):
        writer.close()
        self.open -= 1

    async def _relay(self, reader, writer):
        host, _, port = self.target.rpartition(":")
        with suppress(ConnectionError):
            inner_reader, inner_writer = await self._connect(host, int(port))
            with closing(inner_writer):
                await asyncio.gather(self._copy(reader, inner_writer), self._copy(inner_reader, writer))

    async def _connect(self, host, port):
        return await asyncio.open_connection(host, port)

    async def _copy(self, reader, writer):
        with suppress(ConnectionError):
            while data := await reader.read(65536):
                self.received_bytes += len(data)
                await self.flowing.wait()
                writer.write(data)
        writer.close()
