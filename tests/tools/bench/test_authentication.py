"""A benchmark of a server with TLS and passwords."""

from pathlib import Path

import pytest

from tests.resp.resp_lab import lab
from tests.support.certificates import of_server
from tests.support.people import cheap, password_of, users
from tests.support.recorder import run
from tfraft.adapters.network.access.credentials import Credentials
from tfraft.adapters.network.access.guard import Guard
from tfraft.errors import CommandError, Unavailable
from tfraft.support.terminal.progress import ProgressDisplay
from tfraft.tools.bench.plan import LoadPlan
from tfraft.tools.bench.run import LoadResult, StopRequests, run_load
from tfraft.tools.bench.statistics import document_of


@pytest.mark.ci
def test_benchmark_authenticates_each_connection(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    cheap(monkeypatch)

    async def load(port: int, credentials: Credentials) -> LoadResult:
        plan = LoadPlan((f"127.0.0.1:{port}",), clients=3, keys=9, duration_s=0.2, fill=True, credentials=credentials)
        return await run_load(plan, ProgressDisplay(), StopRequests())

    async def story() -> None:
        ca = str(tmp_path / "n1-ca.crt")
        async with lab(guard=Guard(of_server(tmp_path), users(tmp_path))) as server:
            port = server.server.port
            result = await load(port, Credentials.of("will", password_of("will"), tls_ca=ca))
            assert (result.counts.successes > 0, result.counts.errors, result.keys_left) == (True, {}, 0)
            assert password_of("will") not in f"{document_of(result)} {result.plan}"
            with pytest.raises(CommandError, match="rejects the login of will: WRONGPASS"):
                await load(port, Credentials.of("will", "x", tls_ca=ca))
            with pytest.raises(Unavailable, match="without a reply"):
                await load(port, Credentials())

    run(story())
