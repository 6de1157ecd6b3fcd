"""Lets servers run out of memory or disk space for a while, and checks that a full leader refuses only growth."""

from collections.abc import Mapping
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.core.requests import Answer, ClientRequest
from tfraft.node.node import RaftNode
from tfraft.store import codec
from tfraft.testing.simulator.random_streams import RandomStreams, about, pick
from tfraft.testing.simulator.simulated_host import SimulatedHost
from tfraft.testing.simulator.violation import Violation
from tfraft.testing.simulator.virtual_loop import VirtualLoop

_GROWTH: Final = codec.encode([b"SET", b"growth", b"1"])
_NO_GROWTH: Final = (b"", codec.encode([b"DEL", b"growth"]), codec.encode([b"TTL", b"growth"]))


class ShortageInjector:
    """Fills a server every `every_s` seconds on average, for half of that time; never if that is None."""

    def __init__(
        self, loop: VirtualLoop, streams: RandomStreams, every_s: float | None, hosts: Mapping[ServerId, SimulatedHost]
    ) -> None:
        self._loop = loop
        self._draw = streams.stream("shortages")
        self._every_s = every_s
        self._hosts = hosts

    def begin(self) -> None:
        """Schedule the next shortage."""
        if self._every_s is not None:
            self._loop.call_later(about(self._draw, self._every_s), self._fill_one)

    def stop(self) -> None:
        """End all shortages."""
        self._every_s = None
        for host in self._hosts.values():
            self._free(host)

    def _fill_one(self) -> None:
        if self._every_s is None:
            return
        host = pick(self._draw, list(self._hosts.values()))
        host.disk.lacks = pick(self._draw, ("memory", "disk"))
        host.call("shortage", self._probe, host)
        self._loop.call_later(about(self._draw, self._every_s / 2), self._free, host)
        self.begin()

    def _free(self, host: SimulatedHost) -> None:
        host.disk.lacks = ""

    def _probe(self, host: SimulatedHost) -> None:
        assert host.node is not None
        host.node.limits.check()
        last_index = host.raft.log.last_index
        if host.disk.lacks:
            _is_refused(host.node, _GROWTH)
        if host.raft.log.last_index > last_index:
            raise Violation("a full server adds no data", f"{host.server_id} lacks {host.disk.lacks}, but accepts SET")
        if refused := [command for command in _NO_GROWTH if _is_refused(host.node, command)]:
            raise Violation("a full server refuses only what adds data", f"{host.server_id} refuses {refused}")


def _is_refused(node: RaftNode, command: bytes) -> bool:
    """Send `command`, and return whether it was refused because of a shortage."""
    answers: list[Answer] = []
    node.request(ClientRequest(command), answers.append)
    return node.limits.shortage is not None and any(one.reason == node.limits.shortage.reason for one in answers)
