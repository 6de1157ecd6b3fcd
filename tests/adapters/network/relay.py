"""A relay between a client and a server, which can freeze like a machine that loses its power."""

import asyncio


class Relay:
    """Forwards bytes between its own port and a server until it freezes: then nothing is forwarded, as after a power
    failure. Later connections work."""

    def __init__(self, target: str) -> None:
        self._target = target.split(":")
        self._tasks: set[asyncio.Task[None]] = set()
        self._joins: set[asyncio.Task[None]] = set()
        self._writers: list[asyncio.StreamWriter] = []
        self.made = 0

    async def start(self) -> str:
        self._server = await asyncio.start_server(self._accept, "127.0.0.1", 0)
        return f"127.0.0.1:{self._server.sockets[0].getsockname()[1]}"

    def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if not self._server.is_serving():  # The connection was accepted just before `stop`.
            writer.close()
            return
        self.made += 1
        self._writers.append(writer)
        self._joins.add(asyncio.create_task(self._join(reader, writer)))

    async def _join(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        to_reader, to_writer = await asyncio.open_connection(*self._target)
        self._writers.append(to_writer)
        for source, sink in ((reader, to_writer), (to_reader, writer)):
            self._tasks.add(asyncio.create_task(self._carry(source, sink)))

    async def _carry(self, source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
        while data := await source.read(65_536):
            sink.write(data)

    async def freeze(self) -> None:
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        self._tasks.clear()

    async def stop(self) -> None:
        self._server.close()
        for join in self._joins:
            join.cancel()
        await asyncio.gather(*self._joins, return_exceptions=True)
        await self.freeze()
        for writer in self._writers:
            writer.close()
            await asyncio.gather(writer.wait_closed(), return_exceptions=True)
