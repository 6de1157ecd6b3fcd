"""The command `bench`: measures a running cluster under load, over the Redis protocol."""

from typing import TYPE_CHECKING, Annotated, Any

import typer

from tfraft.cli.commands.start_arguments import checked_page
from tfraft.cli.commands.verbs import AsJson
from tfraft.cli.options import with_credential_options
from tfraft.clusters.addresses import addresses_in

if TYPE_CHECKING:
    from tfraft.adapters.network.access.credentials import Credentials

_EPILOG = """
\b
Examples:
  tf-raft bench 127.0.0.1:7379
  tf-raft bench 10.0.0.1:7379,10.0.0.2:7379 --clients 256 --reads 0.9 --fill --duration 1m --html load.html
  tf-raft bench 127.0.0.1:7379 --rate 5000 --json

\b
The benchmark is one process and uses up to one core. If it runs on the machine of a node, the two share that core, and
the figures include both.

\b
Each client waits for a reply before it sends the next request. With --rate, requests are sent at fixed intervals, and
latency is measured from the time when a request was due. Ctrl-C ends the load and prints the figures so far. The keys,
which all start with bench:, are then removed, unless you press Ctrl-C again.

\b
Failed requests are counted by the error code of the server, or by one of these:
  LOST         the connection was closed before the reply
  UNANSWERED   there was no reply within 10 s after the end
  NOT_REDIS    the reply was not in the Redis protocol

\b
Exit codes:
  0 done, although requests may have failed    2 wrong arguments    3 no server answers in the Redis protocol
  4 every request failed, or the connection was refused    130 ended by Ctrl-C
"""


def add_bench(app: typer.Typer) -> None:
    """Add the command to `app`."""
    app.command(name="bench", epilog=_EPILOG)(with_credential_options(bench_command))


def _option(name: str, metavar: str | None, help_: str) -> Any:
    """An option that can also be set by an environment variable."""
    variable = name.split("/")[0].strip("-").replace("-", "_").upper()
    return typer.Option(name, metavar=metavar, envvar=f"TFRAFT_BENCH_{variable}", help=help_)


Addresses = Annotated[
    str, typer.Argument(metavar="HOST:PORT[,HOST:PORT…]", envvar="TFRAFT_BENCH_ADDRESSES", help="Redis ports.")
]
Clients = Annotated[int, _option("--clients", "N", "Number of connections.")]
Pipeline = Annotated[int, _option("--pipeline", "N", "Maximum number of pending requests per connection.")]
Keys = Annotated[int, _option("--keys", "N", "Number of keys, chosen at random.")]
KeySize = Annotated[int | None, _option("--key-size", "BYTES", "Length of each key.")]
ValueSize = Annotated[int, _option("--value-size", "BYTES", "Length of values.")]
Reads = Annotated[float, _option("--reads", "0..1", "The share of reads.")]
ReadMode = Annotated[str | None, _option("--read-mode", "MODE", "linearizable, lease, follower or stale:SECONDS.")]
Duration = Annotated[str, _option("--duration", "TIME", "Duration, such as 10s, 500ms, 2m or 1h.")]
Rate = Annotated[float | None, _option("--rate", "N", "Requests per second, even if answers are slow.")]
Fill = Annotated[bool, _option("--fill", None, "Write every key once before the load.")]
Cleanup = Annotated[bool, _option("--cleanup/--keep", None, "Remove the keys afterwards, or keep them.")]
Html = Annotated[str | None, _option("--html", "FILE", "Also write a page with charts.")]


def bench_command(
    credentials: "Credentials",
    addresses: Addresses,
    clients: Clients = 50,
    pipeline: Pipeline = 1,
    keys: Keys = 100_000,
    key_size: KeySize = None,
    value_size: ValueSize = 100,
    reads: Reads = 0.0,
    read_mode: ReadMode = None,
    duration: Duration = "10s",
    rate: Rate = None,
    fill: Fill = False,
    cleanup: Cleanup = True,
    as_json: AsJson = False,
    html: Html = None,
) -> int:
    """Measure the throughput and response times of a running cluster.

    It sends requests over the Redis protocol, so it can also measure other servers with that protocol."""
    from tfraft.testing.load.plan import LoadPlan, checked, seconds_in

    plan = LoadPlan(
        addresses=addresses_in(addresses),
        clients=clients,
        pipeline=pipeline,
        keys=keys,
        key_size=key_size,
        value_size=value_size,
        reads=reads,
        read_mode=read_mode,
        duration_s=seconds_in(duration),
        rate=rate,
        fill=fill,
        keep=not cleanup,
        credentials=credentials,
    )
    page = None if html is None else checked_page(html)
    from tfraft.cli.commands.bench_run import bench

    return bench(checked(plan), page, as_json=as_json)
