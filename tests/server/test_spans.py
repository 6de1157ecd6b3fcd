"""A write is one OpenTelemetry trace, to which each server contributes its own spans."""

import http.server
import sys
import threading
from collections import Counter
from contextlib import ExitStack
from pathlib import Path

import pytest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from opentelemetry.sdk.trace import ReadableSpan, TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from opentelemetry.sdk.trace.sampling import ALWAYS_OFF, ALWAYS_ON, Sampler

from tests.support.cluster_lab import run, until
from tests.support.hosted import CLUSTER, Hosted
from tests.support.server_processes import Site, eventually
from tfraft.clusters.remote.cluster import RemoteCluster
from tfraft.errors import SettingError
from tfraft.server.spans import RootIdGenerator, create_provider, trace_writes
from tfraft.server.telemetry import telemetry

SERVERS = ("n1", "n2", "n3")


def spans_of_writes(sampler: Sampler, *, least: int) -> tuple[str, list[ReadableSpan]]:
    """The leader, and at least `least` spans of three servers for `SET greeting hello`."""
    found: list[ReadableSpan] = []
    leaders: list[str] = []

    async def story() -> None:
        exporter = InMemorySpanExporter()
        async with Hosted(*SERVERS) as hosted:
            leaders.append(await hosted.leader())
            with ExitStack() as stack:
                for node in hosted.nodes.values():
                    provider = TracerProvider(sampler, id_generator=RootIdGenerator())
                    provider.add_span_processor(SimpleSpanProcessor(exporter))
                    stack.enter_context(trace_writes(node, CLUSTER, provider))
                async with RemoteCluster(hosted.addresses) as cluster:
                    await cluster.set("greeting", "hello")

                async def exported() -> bool:
                    found[:] = exporter.get_finished_spans()
                    return len(found) >= least

                await until(exported)

    run(story())
    return leaders[0], found


def test_spans_of_all_servers_belong_to_one_trace() -> None:
    leader, spans = spans_of_writes(ALWAYS_ON, least=6)
    (root,) = (span for span in spans if span.name == "raft.write")
    assert root.parent is None
    assert root.attributes is not None
    assert (root.attributes["raft.server"], root.attributes["db.operation.name"]) == (leader, "SET")
    assert {span.context.trace_id for span in spans} == {root.context.trace_id}
    parts = [span for span in spans if span is not root]
    assert {span.parent and span.parent.span_id for span in parts} == {root.context.span_id}
    assert Counter(span.name for span in parts) == {"raft.sync": 3, "raft.replicate": 2}
    assert "greeting" not in "".join(span.to_json() for span in spans), "what is written is nobody else's business"


def test_write_that_the_sampler_drops_has_no_spans() -> None:
    assert spans_of_writes(ALWAYS_OFF, least=0)[1] == []


@pytest.mark.process
def test_server_exports_spans_to_the_endpoint_in_the_environment(tmp_path: Path) -> None:
    names: set[str] = set()

    class Collector(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers["Content-Length"]))
            for resource in ExportTraceServiceRequest.FromString(body).resource_spans:
                names.update(span.name for scope in resource.scope_spans for span in scope.spans)
            self.send_response(200)
            self.end_headers()

        def log_message(self, format: str, *args: object) -> None:
            """Log nothing."""

    with http.server.HTTPServer(("127.0.0.1", 0), Collector) as collector, Site(tmp_path) as site:
        threading.Thread(target=collector.serve_forever, daemon=True).start()
        site.environ["OTEL_EXPORTER_OTLP_ENDPOINT"] = f"http://127.0.0.1:{collector.server_port}"
        server = site.found("n1", "--otel")
        eventually(lambda: site.leader("n1") == "n1", "n1 to lead")
        assert site.tf_raft("prompt", at="n1", script="SET a 1\n").stdout == "OK\n"
        assert server.end() == 0
        eventually(lambda: names == {"raft.write", "raft.sync"}, "the collector to have them")
        collector.shutdown()


def test_missing_opentelemetry_is_reported_with_the_install_command(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "tfraft.server.spans", None)
    with pytest.raises(SettingError, match="pip install opentelemetry-sdk opentelemetry-exporter-otlp-proto-http"):
        telemetry("n1", CLUSTER, enabled=True)


@pytest.mark.parametrize("variables", [{}, {"service.name": "shop", "deployment.environment.name": "test"}])
def test_resource_keeps_the_attributes_of_the_environment(variables, monkeypatch):
    monkeypatch.delenv("OTEL_SERVICE_NAME", raising=False)
    monkeypatch.setenv("OTEL_RESOURCE_ATTRIBUTES", ",".join(f"{name}={value}" for name, value in variables.items()))
    provider = create_provider("n1")
    provider.shutdown()  # Otherwise its thread would outlive this test.
    attributes = provider.resource.attributes
    expected = {"service.name": "tf-raft", "service.instance.id": "n1"} | variables
    assert {name: attributes.get(name) for name in expected} == expected
