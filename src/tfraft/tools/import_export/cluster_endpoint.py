"""A tf-raft cluster as the target of an import. Each command is executed exactly once."""

import asyncio
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from itertools import batched
from typing import Any, Final

from tfraft.adapters.network.access.credentials import Credentials
from tfraft.client.background import BackgroundLoop
from tfraft.client.conversion import result_in, value_of
from tfraft.clusters.remote.cluster import RemoteCluster
from tfraft.errors import CommandError, MoveFailed, OutcomeUnknown, Refused, TfRaftError, Unavailable
from tfraft.server.health.cluster_status import members_of
from tfraft.store import codec
from tfraft.store.registry import SHORT_COMMAND_BYTES, check_limits
from tfraft.store.selection import in_database
from tfraft.store.transactions import BEHIND_SLOW, transaction
from tfraft.support.batch_format import join_commands, replies_in
from tfraft.tools.import_export.endpoint import Endpoint, KeyCount, Replies
from tfraft.tools.import_export.log_time import log_time_ahead
from tfraft.tools.import_export.parts import Words

_LEFT_FOR_LATER: Final = b"-%b\r\n" % BEHIND_SLOW


class ClusterEndpoint(Endpoint):
    """A connection to a cluster. It runs in the thread of `loop`, so the caller can prepare the next batch."""

    name = "the cluster"

    def __init__(self, cluster: RemoteCluster, loop: BackgroundLoop, timeout_s: float) -> None:
        self.cluster = cluster
        self.loop = loop
        self.timeout_s = timeout_s
        self.ahead = log_time_ahead(cluster.latest_status)

    def has_server(self, info: Mapping[str, str]) -> bool:
        """Whether the server that sent these fields of INFO belongs to this cluster, under any address."""
        status = self.cluster.latest_status
        if status is None:
            raise Unavailable("no server of the cluster answers")
        if cluster_id := info.get("raft_cluster_id"):
            return cluster_id == status.cluster_id
        return info.get("raft_leader_addr") in members_of(status).values()  # Older releases report no id.

    def send(self, database: int, commands: list[Words], *, writes: bool) -> Replies:
        if self.ahead is not None and writes:
            commands = list(map(self.ahead.convert_write, commands))
        encoded = []
        for words in commands:
            command = codec.encode(in_database(database, words) if database else words)
            if writes and len(command) > SHORT_COMMAND_BYTES:
                command = _refused_if_too_large(words, command)
            encoded.append(command)

        async def start() -> asyncio.Task[list[Any] | TfRaftError]:
            return asyncio.create_task(self._execute(encoded, writes))

        task = self.loop.run(start)

        def replies() -> list[Any]:
            result = self.loop.run(lambda: asyncio.wait_for(task, None))
            if isinstance(result, Refused):
                raise MoveFailed(f"the cluster refuses {'writes' if writes else 'reads'}: {result}")
            if isinstance(result, OutcomeUnknown):
                raise Unavailable(f"the cluster does not answer: {result}")
            if isinstance(result, TfRaftError):
                raise result
            return result if self.ahead is None else list(map(self.ahead.convert_reply, commands, result))

        return replies

    async def _execute(self, encoded: list[bytes], writes: bool) -> list[Any] | TfRaftError:
        client = self.cluster.client
        try:
            if writes:
                replies = await self._write_all(encoded)
                return [value_of(reply) if reply.startswith(b"-") else None for reply in replies]
            reply = await client.query(codec.encode(transaction([], encoded)), self.timeout_s)
            return list(result_in(reply))
        except TfRaftError as error:
            return error

    async def _write_all(self, commands: list[bytes]) -> list[bytes]:
        """The replies to `commands`. The leader executes at least one of a batch, and may leave the rest for later."""
        replies: list[bytes] = []
        while len(replies) < len(commands):
            batch = join_commands(commands[len(replies) :])
            replies += replies_in(await self.cluster.client.apply(batch, self.timeout_s))
            while replies[-1] == _LEFT_FOR_LATER:
                replies.pop()
        return replies

    def require_writable(self, *, flushes: bool) -> None:
        # The cluster accepts or refuses this like any other write. It changes nothing, since its time is not a number.
        wait_for_reply = self.send(0, [[b"EXPIRE", b"", b"only a trial"]], writes=True)
        wait_for_reply()

    def key_counts(self) -> dict[int, KeyCount]:
        # The reply has four numbers for database 0, and then four for each other database, starting with its number.
        keys, expiring, _, _, *others = self.require(0, [b"TF.KEYSPACE"])
        counts = {0: KeyCount(keys, expiring)}
        for database, keys, expiring, _ in batched(others, 4, strict=True):
            counts[database] = KeyCount(keys, expiring)
        return {database: count for database, count in counts.items() if count.keys}


def _refused_if_too_large(words: Words, encoded: bytes) -> bytes:
    """Returns `encoded`, unless the command exceeds a limit. Then returns a TF.REFUSE, whose reply is that error."""
    try:
        check_limits(words)
    except CommandError as error:
        return codec.encode([b"TF.REFUSE", str(error).encode()])
    return encoded


@contextmanager
def connected_cluster(
    addresses: Sequence[str], credentials: Credentials, timeout_s: float
) -> Iterator[ClusterEndpoint]:
    """A connection to the cluster at `addresses`. Raises `Unavailable` if no server answers."""

    async def enter() -> RemoteCluster:
        return await RemoteCluster(addresses, credentials).__aenter__()

    loop = BackgroundLoop()
    try:
        cluster = loop.run(enter)
        try:
            cluster.survey.require_one_cluster()
            yield ClusterEndpoint(cluster, loop, timeout_s)
        finally:
            loop.run(lambda: cluster.__aexit__(None, None, None))
    finally:
        loop.close()
