"""Traces writes on their way through the servers, with OpenTelemetry.

    raft.write                from the append to the leader's log until the entry is applied there
    ├── raft.sync             one per server: from the append to its log until the entry is on its disk
    └── raft.replicate        one per follower: until the leader knows that the entry is on the follower's disk

No trace context is sent with a write. The ids of a trace are derived from the term and index of the entry, which all
servers know, so the spans that each server reports fit together. The sampler decides by the trace id whether an entry
is traced, so all servers decide alike. Spans contain the names of the commands in an entry, but no other data.
"""

import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import field
from hashlib import blake2b
from typing import Final

from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
from opentelemetry.sdk.resources import OTELResourceDetector, Resource
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import BatchSpanProcessor
from opentelemetry.sdk.trace.id_generator import RandomIdGenerator
from opentelemetry.sdk.trace.sampling import Decision
from opentelemetry.trace import NonRecordingSpan, Span, SpanContext, Status, StatusCode, TraceFlags, set_span_in_context

from tfraft.core.configuration import ServerId
from tfraft.core.entry import Entry, EntryKind
from tfraft.core.state import RaftState, Role
from tfraft.errors import CommandError
from tfraft.node.node import RaftNode
from tfraft.store import codec
from tfraft.store.envelope import CommandEnvelope, EnvelopeError
from tfraft.store.transactions import split_commands
from tfraft.support.record import record

MAX_OPEN: Final = 100
"""The maximum number of entries traced at a time; further ones are not traced at this server."""
REPLICATION_TIMEOUT_NS: Final = 5 * 10**9
"""After this time, a follower that has not stored an entry is no longer waited for."""
_MAX_NAMES: Final = 10


class RootIdGenerator(RandomIdGenerator):
    """Random ids, except for the root of a trace: while `root` is set, its ids are used."""

    root: SpanContext | None = None

    def generate_trace_id(self) -> int:
        return super().generate_trace_id() if self.root is None else self.root.trace_id

    def generate_span_id(self) -> int:
        return super().generate_span_id() if self.root is None else self.root.span_id


@record
class _TracedEntry:
    """An entry that has been traced since `began_ns`. `write` is the root span, which exists only at the leader."""

    term: int
    root: SpanContext
    began_ns: int
    write: Span | None
    waits_for: set[ServerId] = field(default_factory=set)
    """Servers that have not stored the entry yet: this one and, at the leader, all others."""


class Spans:
    """Traces the writes of one server, by examining its Raft state after each turn (one step of the node)."""

    def __init__(self, raft: RaftState, cluster_id: str, provider: TracerProvider) -> None:
        assert isinstance(provider.id_generator, RootIdGenerator), "the parts of the trace do not match"
        self._ids = provider.id_generator
        self._sampler = provider.sampler
        self._tracer = provider.get_tracer("tfraft")
        self._cluster_id = cluster_id
        self._last_seen_index = raft.log.last_index
        self._traced: dict[int, _TracedEntry] = {}

    def on_turn(self, raft: RaftState) -> None:
        """Process the changes of a turn."""
        last = raft.log.last_index
        if last == self._last_seen_index and not self._traced:
            return
        now_ns = time.time_ns()
        overwritten = [
            index for index, traced in self._traced.items() if raft.log.term_at(index) not in (0, traced.term)
        ]
        for index in overwritten:
            self._end_overwritten(self._traced.pop(index), now_ns)
        self._last_seen_index = min(self._last_seen_index, last)
        for index in range(max(self._last_seen_index, raft.log.base_index) + 1, last + 1):
            if len(self._traced) < MAX_OPEN:
                self._begin(raft, index, now_ns)
        self._last_seen_index = last
        for index, traced in list(self._traced.items()):
            self._update(raft, index, traced, now_ns)

    def _begin(self, raft: RaftState, index: int, now_ns: int) -> None:
        entry = raft.log.entry(index)
        root = self._root_of(entry.term, index)
        if entry.kind is not EntryKind.COMMAND or not self._is_sampled(root.trace_id):
            return
        is_leader = raft.role is Role.LEADER and entry.term == raft.current_term
        write = self._start_write_span(raft, index, entry, root, now_ns) if is_leader else None
        waits_for = {raft.server_id}
        if is_leader:
            waits_for.update(raft.others)
        self._traced[index] = _TracedEntry(entry.term, root, now_ns, write, waits_for)

    def _is_sampled(self, trace_id: int) -> bool:
        return self._sampler.should_sample(None, trace_id, "raft.write").decision is Decision.RECORD_AND_SAMPLE

    def _start_write_span(self, raft: RaftState, index: int, entry: Entry, root: SpanContext, now_ns: int) -> Span:
        attributes: dict[str, str | int] = {
            "db.operation.name": " ".join(command_names(entry.data)),
            "raft.index": index,
            "raft.term": entry.term,
            "raft.server": raft.server_id,
        }
        self._ids.root = root
        try:
            return self._tracer.start_span("raft.write", attributes=attributes, start_time=now_ns)
        finally:
            self._ids.root = None

    def _update(self, raft: RaftState, index: int, traced: _TracedEntry, now_ns: int) -> None:
        """Report which disks have stored the entry since the last turn, and whether it is applied."""
        stored = {server for server, progress in raft.progress.items() if progress.match_index >= index}
        if raft.durable_index >= index:
            stored.add(raft.server_id)
        for server in traced.waits_for & stored:
            name = "raft.sync" if server == raft.server_id else "raft.replicate"
            self._report_span(name, traced, {"raft.server": server, "raft.index": index}, now_ns)
        traced.waits_for.difference_update(stored)
        if raft.role is not Role.LEADER:
            traced.waits_for.intersection_update({raft.server_id})  # Only a leader learns what others have stored.
        if raft.last_applied < index:
            return
        if traced.write is not None:
            traced.write.end(now_ns)
        if not traced.waits_for or now_ns - traced.began_ns > REPLICATION_TIMEOUT_NS:
            del self._traced[index]

    def _report_span(self, name: str, traced: _TracedEntry, attributes: dict[str, str | int], now_ns: int) -> None:
        context = set_span_in_context(NonRecordingSpan(traced.root))
        self._tracer.start_span(name, context, attributes=attributes, start_time=traced.began_ns).end(now_ns)

    @staticmethod
    def _end_overwritten(traced: _TracedEntry, now_ns: int) -> None:
        if traced.write is not None:
            traced.write.set_status(Status(StatusCode.ERROR, "another leader has replaced the entry (§3.5)"))
            traced.write.end(now_ns)

    def _root_of(self, term: int, index: int) -> SpanContext:
        """The root span, with the same ids at each server: 16 bytes for the trace, 8 for the span."""
        ids = blake2b(f"{self._cluster_id}/{term}/{index}".encode(), digest_size=24).digest()
        trace_id = int.from_bytes(ids[:16])
        span_id = int.from_bytes(ids[16:])
        return SpanContext(trace_id, span_id, is_remote=True, trace_flags=TraceFlags(TraceFlags.SAMPLED))


def command_names(data: bytes) -> list[str]:
    """The names of the commands in an entry, without their arguments."""
    with suppress(EnvelopeError, CommandError):
        commands = split_commands(CommandEnvelope.decode(data).command)[:_MAX_NAMES]
        return [codec.decode(command)[0][:20].decode(errors="replace") for command in commands if command]
    return []


def create_provider(server_id: ServerId) -> TracerProvider:
    """A provider configured by the OTEL_ variables; by default it sends OTLP over HTTP to port 4318 on this machine."""
    attributes = {"service.name": "tf-raft", "service.instance.id": server_id}
    resource = Resource.create({**attributes, **OTELResourceDetector().detect().attributes})
    provider = TracerProvider(resource=resource, id_generator=RootIdGenerator(), shutdown_on_exit=False)
    provider.add_span_processor(BatchSpanProcessor(OTLPSpanExporter()))
    return provider


@contextmanager
def trace_writes(node: RaftNode, cluster_id: str, provider: TracerProvider) -> Iterator[None]:
    """Trace the writes that `node` stores, until the end of the block."""
    node.counters.on_turn = Spans(node.raft.state, cluster_id, provider).on_turn
    try:
        yield
    finally:
        node.counters.on_turn = None
