"""The command `import`: copies a Redis or Redis Cluster, its files, or a file of commands to a running cluster."""

from functools import partial
from typing import Annotated

import typer

from tfraft.adapters.network.access.credentials import Credentials
from tfraft.cli import moving
from tfraft.cli.options import AsJson, Connect, Timeout, checked_timeout, with_credential_options
from tfraft.server.config.addresses import LOCAL_SERVER, addresses_in
from tfraft.tools.import_export.directions import import_data
from tfraft.tools.import_export.moves import MoveSettings

Source = Annotated[
    str,
    typer.Argument(
        metavar="SOURCE",
        help="The redis:// or rediss:// URL of a Redis or of any node of a Redis Cluster, an RDB file, an append-only "
        "file or its directory, a file of commands, or - for standard input.",
    ),
]
RedisServer = Annotated[
    str | None,
    typer.Option(
        "--redis-server",
        metavar="PROGRAM",
        envvar="TFRAFT_REDIS_SERVER",
        help="The program that reads RDB and append-only files; by default redis-server or valkey-server.",
    ),
]
EPILOG = f"""
\b
Examples:
  tf-raft import redis://10.0.0.9:6379 --connect 10.0.0.1:7001
  tf-raft import rediss://ada@cache:6380 --redis-password-file ./password
  tf-raft import ./dump.rdb --flush
  tf-raft import /var/lib/redis/appendonlydir
{moving.EXIT_CODES}"""


@with_credential_options
def command(
    credentials: Credentials,
    source: Source,
    connect: Connect = LOCAL_SERVER,
    replace: moving.Replace = False,
    flush: moving.Flush = False,
    redis_password_file: moving.RedisPasswordFile = None,
    redis_tls_ca: moving.RedisTlsCa = None,
    redis_tls_cert: moving.RedisTlsCert = None,
    redis_tls_key: moving.RedisTlsKey = None,
    redis_server: RedisServer = None,
    timeout_s: Timeout = 60.0,
    as_json: AsJson = False,
) -> int:
    """Copies all databases, types, expiry times and function libraries of Redis 6.2 to 8 or Valkey, and then compares
    the cluster with the source; of a file of commands, only the replies are checked. All of the source is read before
    the cluster changes, which needs room in TMPDIR. Stop its writers first."""
    settings = MoveSettings(
        addresses_in(connect),
        credentials,
        checked_timeout(timeout_s),
        moving.existing_data(replace=replace, flush=flush),
        moving.redis_options(redis_password_file, redis_tls_ca, redis_tls_cert, redis_tls_key),
        redis_server,
    )
    move = partial(import_data, source, settings)
    return moving.run_move(move, settings.existing, is_import=True, as_json=as_json, to_stderr=False)
