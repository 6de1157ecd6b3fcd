"""The command `ready`: a health check for containers, which succeeds if the server is ready for clients."""

from collections.abc import Callable
from typing import Annotated, Final

import typer

from tfraft.cli.exit_codes import ExitCode
from tfraft.clusters.addresses import host_of, is_everywhere, port_of
from tfraft.clusters.server.settings import ServeSettings
from tfraft.errors import SettingError, Unavailable

TIMEOUT_S: Final = 5.0

_EPILOG = """
\b
Example:
  HEALTHCHECK CMD ["tf-raft", "ready"]         in a Dockerfile

\b
It uses the settings of `tf-raft serve`, from variables and the file, and requests /readyz from http_listen.

\b
Exit codes:
  0 ready    2 wrong settings    3 no answer    5 not ready yet
"""


def add_ready(app: typer.Typer, settings_in: Callable[[str | None], ServeSettings]) -> None:
    """Add the command to `app`. `settings_in` reads the settings of the server, given the file if one is named."""

    def ready_command(
        config: Annotated[
            str | None, typer.Option("--config", metavar="FILE", help="The settings file of the server, as for serve.")
        ] = None,
    ) -> int:
        """Check whether the server on this machine is ready.

        For health checks. A server without a leader, or one that has not caught up, is not ready."""
        from tfraft.cli.output.results import print_line

        is_ready, message = request_readiness(settings_in(config))
        print_line(message)
        return ExitCode.OK if is_ready else ExitCode.UNHEALTHY

    app.command(name="ready", epilog=_EPILOG)(ready_command)


def request_readiness(settings: ServeSettings) -> tuple[bool, str]:
    """Whether the server with these settings is ready, and its answer. Raises `Unavailable` if it does not answer, and
    `SettingError` if it has no port for the request."""
    # Imported only here: these take long to load, and no other command needs them.
    import socket
    from http.client import HTTPConnection, HTTPException

    from tfraft.clusters.server.access import Guards

    if not settings.http or not port_of(settings.http):
        raise SettingError(
            "http_listen has no port, so the server cannot be queried   (TFRAFT_HTTP_LISTEN=127.0.0.1:7070)"
        )
    host = host_of(settings.http)
    connection = HTTPConnection("localhost" if is_everywhere(host) else host, port_of(settings.http))
    tls = Guards.of(settings).credentials.tls
    try:
        connection.sock = socket.create_connection((connection.host, connection.port), TIMEOUT_S)
        if tls is not None:  # The certificate names the server's id, whatever its address.
            connection.sock = tls.client().wrap_socket(connection.sock, server_hostname=settings.id)
        connection.request("GET", "/readyz")
        answer = connection.getresponse()
        return answer.status == 200, answer.read().decode(errors="replace").strip()
    except (OSError, HTTPException) as error:
        raise Unavailable(f"{settings.id} does not answer at {settings.http}: {error}") from None
    finally:
        connection.close()
