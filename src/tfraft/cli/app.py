"""The command `tf-raft` with its arguments. Turns every error into one line and an exit code."""

import asyncio
import logging
import os
import re
import sys
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Annotated, Final

import typer
from typer.completion import shell_complete

from tfraft.cli import state_files
from tfraft.cli.commands.bench import add_bench
from tfraft.cli.commands.cert import add_cert
from tfraft.cli.commands.chaos import add_chaos
from tfraft.cli.commands.check import add_check
from tfraft.cli.commands.data_commands import add_data_commands
from tfraft.cli.commands.doctor import add_doctor
from tfraft.cli.commands.learn import add_learn
from tfraft.cli.commands.museum import add_museum
from tfraft.cli.commands.replay import add_replay
from tfraft.cli.commands.simulate import add_simulate
from tfraft.cli.commands.start_arguments import (
    StartSettings,
    checked_dashboard,
    checked_network,
    checked_nodes,
    checked_redis_port,
    checked_state,
    checked_timeout,
)
from tfraft.cli.commands.user import add_users
from tfraft.cli.commands.verbs import AsJson, Timeout, Yes, add_commands
from tfraft.cli.exit_codes import ExitCode, exit_code_of
from tfraft.cli.output.answers import Failure
from tfraft.cli.output.json_lines import JsonOutput
from tfraft.cli.output.results import print_line
from tfraft.cli.plain_arguments import with_plain_arguments
from tfraft.clusters.local.redis_ports import ANY_REDIS_PORT
from tfraft.errors import CommandError, SettingError, TfRaftError
from tfraft.terminal.escapes import safe
from tfraft.terminal.streams import forget_unwritten, print_to_stderr, require_open
from tfraft.version import __version__

logger = logging.getLogger(__name__)

_COMPLETE: Final = "_TF_RAFT_COMPLETE"

_EXITS = """
\b
Exit codes, of all commands:
  0 success                3 no server answers          6 a property was violated
  1 internal error         4 a command failed           7 the data cannot be used
  2 wrong arguments        5 no leader, or not ready    130 ended by Ctrl-C
"""

app = typer.Typer(
    rich_markup_mode=None,
    context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 100},
)


def run(argv: Sequence[str] | None) -> int:
    """Run the command line, by default that of this process; returns its exit code. Never raises, and leaves no
    unwritten output that could make Python fail at exit."""
    state_files.log_to_file()
    code = _code_of(sys.argv[1:] if argv is None else list(argv))
    forget_unwritten()
    return code


def _code_of(args: list[str]) -> int:
    try:
        # Not `app()`: if standard output has lost its reader, that ends the process itself, with code 1.
        command = with_plain_arguments(typer.main.get_command(app))
        if completion_request := os.environ.get(_COMPLETE):  # A shell asks for completions.
            return shell_complete(command, {}, "tf-raft", _COMPLETE, completion_request)
        with command.make_context("tf-raft", list(args)) as context:
            code = command.invoke(context)
    except typer.Exit as end:
        return end.exit_code
    except KeyboardInterrupt:
        return ExitCode.INTERRUPTED
    except typer.TyperException as error:
        _answer_failure(args, CommandError(_usage_error(error, args)))
        return _failed(_usage_error(error, args), ExitCode.USAGE)
    except TfRaftError as error:
        _answer_failure(args, error)
        return _failed(str(error), exit_code_of(error))
    except BrokenPipeError:
        return ExitCode.PIPE_CLOSED
    except OSError as error:
        logger.exception("the operating system refused")
        return _failed(error.strerror or str(error), ExitCode.INTERNAL)
    except Exception as error:
        logger.exception("unexpected error")
        return _failed(f"internal: {error!r} (details in {state_files.log_file()})", ExitCode.INTERNAL)
    return int(code or ExitCode.OK)


def _failed(text: str, code: ExitCode) -> ExitCode:
    print_to_stderr(f"error: {safe(text)}")
    return code


def _answer_failure(args: Sequence[str], error: TfRaftError) -> None:
    """Print the error as JSON, if the user has asked for that, even if the command could not start."""
    command = typer.main.get_group(app).commands.get(args[0]) if args else None
    takes_json = command is not None and any(parameter.name == "as_json" for parameter in command.params)
    wants_json = "--json" in args or os.environ.get("TFRAFT_JSON", "").lower() in ("1", "true", "t", "yes", "y", "on")
    if takes_json and wants_json:
        output = JsonOutput(print_line)
        output.fail(Failure.of(error))
        with suppress(OSError):  # Standard error gets the message as well.
            output.end()


def _usage_error(error: typer.TyperException, args: Sequence[str]) -> str:
    """An error of the argument parser in our format: on one line, with suggestions as a question."""
    message = " ".join(error.format_message().split())
    if options := re.search(r" \(Possible options: ([^)]*)\)", message):
        message = f"{message[: options.start()]}. Did you mean {options[1].replace(', ', ' or ')}?"
    message = message.replace("', '", "' or '")
    command = f"tf-raft {args[0]}" if args and args[0] in typer.main.get_group(app).commands else "tf-raft"
    return f"{message[:1].lower()}{message[1:]}   ({command} --help)"


def _show_version(wanted: bool) -> None:
    if wanted:
        typer.echo(f"tf-raft {__version__}")
        raise typer.Exit


@app.callback(invoke_without_command=True, epilog=_EXITS)
def tf_raft(
    context: typer.Context,
    version: Annotated[
        bool, typer.Option("--version", callback=_show_version, is_eager=True, help="Show the version and exit.")
    ] = False,
) -> None:
    """TF-RAFT: Distributed KV Store for educational fun!

    A replicated key-value store on a cluster of Raft servers, with a prompt to use it, inject faults and look inside.

    \b
    tf-raft start                          three nodes in this process
    tf-raft start TCP 5                    five processes
    tf-raft start TCP 5 --data ./demo      the same, with data kept after a restart
    echo 'GET a' | tf-raft start           commands from a script
    tf-raft serve --id n1 --data-dir ./n1 --bootstrap      a single server, which others can join
    tf-raft prompt --connect 127.0.0.1:7001                a prompt on such a cluster
    tf-raft doctor --connect 127.0.0.1:7001                find problems, and suggest solutions
    tf-raft bench 127.0.0.1:7379                           measure its performance
    tf-raft simulate                                       a hundred simulated clusters with faults
    tf-raft chaos                                          faults in real processes, disks and networks
    tf-raft replay demo.trace                              play a trace in the browser
    tf-raft museum                                         bugs of real systems, and how they are found
    tf-raft learn                                          write your own Raft, step by step
    """
    if context.invoked_subcommand is None:
        typer.echo(context.get_help())
    elif context.invoked_subcommand != "serve":  # `serve` writes only to standard error.
        require_open(sys.stdout)


_START_EXAMPLES = """
\b
Examples:
  tf-raft start                                  three nodes in this process, without storing data
  tf-raft start TCP 5                            five processes on 127.0.0.1
  tf-raft start RPC 5                            five processes that communicate with gRPC
  tf-raft start memory 3 --data ./demo           stores data in ./demo; the same command continues with it
  printf 'SET a 1\\nGET a\\n' | tf-raft start      prints OK and 1
  printf 'GET b\\n' | tf-raft start               prints (nil), since b does not exist; an empty value is an empty line
  printf 'GET a\\n' | tf-raft start --json        prints {"ok": true, "value": null}

\b
Exit codes:
  0 success    2 wrong arguments    4 a command of a script failed    7 the data cannot be used
"""


Network = Annotated[
    str | None,
    typer.Argument(
        metavar="memory|TCP|RPC",
        envvar="TFRAFT_NETWORK",
        help="memory: all nodes in this process; otherwise one process per node.",
        autocompletion=lambda: ["memory", "TCP", "RPC"],
    ),
]
Nodes = Annotated[str | None, typer.Argument(metavar="N", envvar="TFRAFT_NODES", help="Number of nodes, from 3 to 15.")]
Data = Annotated[
    str | None, typer.Option("--data", metavar="DIR", envvar="TFRAFT_DATA", help="Store the data in this directory.")
]
State = Annotated[
    str | None,
    typer.Option("--state", metavar="memory|json|wal", envvar="TFRAFT_STATE", help="How nodes store their state."),
]
Fresh = Annotated[
    bool,
    typer.Option("--fresh", envvar="TFRAFT_FRESH", help="First remove the existing cluster from the data directory."),
]
AllowSmall = Annotated[bool, typer.Option("--allow-small", envvar="TFRAFT_ALLOW_SMALL", help="Allow 1 or 2 nodes.")]
RespPort = Annotated[
    str | None,
    typer.Option(
        "--resp-port",
        metavar="PORT|off",
        envvar="TFRAFT_RESP_PORT",
        help="Port for Redis clients of n1; n2 has the next one.  [default: free ports from 7379 on]",
    ),
]
DashboardAt = Annotated[
    str | None,
    typer.Option(
        "--dashboard",
        metavar="HOST:PORT|off",
        envvar="TFRAFT_DASHBOARD",
        help="The address of the dashboard.  [default: the first free port from 7070 on]",
    ),
]
TraceTo = Annotated[
    str | None,
    typer.Option(
        "--trace", metavar="FILE", envvar="TFRAFT_TRACE", help="Write a trace to this file, for tf-raft replay."
    ),
]


@app.command(name="start", epilog=_START_EXAMPLES)
def start_command(
    network: Network = None,
    nodes: Nodes = None,
    data: Data = None,
    state: State = None,
    fresh: Fresh = False,
    allow_small: AllowSmall = False,
    as_json: AsJson = False,
    timeout_s: Timeout = 10.0,
    resp_port: RespPort = None,
    dashboard: DashboardAt = None,
    trace: TraceTo = None,
    yes: Yes = False,
) -> int:
    """Start a local cluster with a prompt.

    Without a terminal it answers the lines of standard input, one by one. The default is three nodes in this process.
    Type HELP at the prompt for a list of commands."""
    if data == "":
        raise SettingError("--data needs a directory   (--data ./demo)")
    settings = StartSettings(
        network=None if network is None else checked_network(network, nodes),
        nodes=None if nodes is None else checked_nodes(nodes, allow_small=allow_small),
        data=None if data is None else Path(data),
        state=None if state is None else checked_state(state),
        fresh=fresh,
        as_json=as_json,
        yes=yes,
        timeout_s=checked_timeout(timeout_s),
        redis_port=ANY_REDIS_PORT if resp_port is None else checked_redis_port(resp_port),
        trace=None if trace is None else Path(trace),
        dashboard="" if dashboard is None else checked_dashboard(dashboard),
    )
    from tfraft.cli.commands.start import start

    return asyncio.run(start(settings))


add_commands(app)
add_data_commands(app)
add_doctor(app)
add_users(app)
add_cert(app)
add_bench(app)
add_simulate(app)
add_chaos(app)
add_check(app)
add_replay(app)
add_museum(app)
add_learn(app)
