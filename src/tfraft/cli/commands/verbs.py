"""The commands `serve`, `ready` and `prompt`, and one command per verb that works on a remote cluster."""

import asyncio
import os
import re
from collections.abc import Sequence
from functools import partial
from inspect import Parameter, Signature
from typing import TYPE_CHECKING, Annotated, Final

import typer

from tfraft.cli.commands.ready import add_ready
from tfraft.cli.commands.start_arguments import checked_timeout
from tfraft.cli.options import with_credential_options
from tfraft.cli.prompt.verb import Verb
from tfraft.cli.prompt.verbs.table import VERBS
from tfraft.clusters.addresses import addresses_in
from tfraft.clusters.server.setting_sources import read_settings
from tfraft.clusters.server.settings import SETTINGS, Setting

if TYPE_CHECKING:
    from tfraft.adapters.network.access.credentials import Credentials

NEEDS_OUR_PROCESSES: Final = frozenset(
    {"START", "STOP", "RESTART", "KILL", "PARTITION", "HEAL", "SLOW", "LOSE", "SLOWDISK"}
)
"""Verbs only for clusters of `start`: they stop nodes or inject faults, which needs control of the processes."""

NEEDS_A_SESSION: Final = frozenset({"VERBOSE", "CONSISTENCY", "HELP", "WHY", "EXIT", "QUIT"})
"""Verbs that change or end a session, so they make no sense as single commands."""

LOOKS_INTO_FILES: Final = frozenset({"LOG", "DOCTOR"})
"""Verbs whose commands have more options, defined in `upkeep` and `doctor`."""

Connect = Annotated[
    str,
    typer.Option(
        "--connect",
        metavar="HOST:PORT,…",
        envvar="TFRAFT_CONNECT",
        help="Addresses of servers in the cluster; one is enough.",
    ),
]
Timeout = Annotated[
    float, typer.Option("--timeout", metavar="S", envvar="TFRAFT_TIMEOUT", help="Maximum time to wait for an answer.")
]
Yes = Annotated[
    bool, typer.Option("-y", "--yes", envvar="TFRAFT_YES", help="Do not ask for confirmation before KILL and REMOVE.")
]
AsJson = Annotated[bool, typer.Option("--json", envvar="TFRAFT_JSON", help="Print each answer as one line of JSON.")]

_HERE = str(SETTINGS["listen"].default)

_SERVE_EXAMPLES = """
\b
Examples:
  tf-raft serve --id n1 --data-dir ./n1 --bootstrap
  tf-raft serve --id n2 --data-dir ./n2 --listen 127.0.0.1:7002 --join 127.0.0.1:7001
  tf-raft serve --config n3.toml

\b
Each option is also a key in the file of --config (--data-dir is data_dir there) and a variable (TFRAFT_DATA_DIR).
Options take precedence over variables, and variables over the file.

\b
Exit codes:
  0 stopped by a signal, or removed from its cluster    1 the disk failed    2 wrong settings, or refused by the cluster
  7 the data cannot be used
"""

_PROMPT_EXAMPLES = """
\b
Examples:
  tf-raft prompt --connect 10.0.0.1:7001,10.0.0.2:7001
  printf 'SET a 1\\nGET a\\n' | tf-raft prompt            prints OK and 1

\b
Exit codes:
  0 success    2 wrong arguments    3 no server answers    4 a command of a script failed
"""

VERB_EXITS = """
\b
Exit codes:
  0 success    2 wrong arguments    3 no server answers    4 the command failed    5 (status) there is no leader
"""


def remote_verbs() -> list[Verb]:
    """The verbs that are also commands."""
    return [verb for name, verb in VERBS.items() if name not in NEEDS_OUR_PROCESSES | NEEDS_A_SESSION]


def add_commands(app: typer.Typer) -> None:
    """Add all of them to `app`."""
    _add_serve(app)
    add_ready(
        app, lambda config: read_settings({}, os.environ, config=config, other_variables=partial(_variables_of, app))
    )
    app.command(name="prompt", epilog=_PROMPT_EXAMPLES)(with_credential_options(prompt_command))
    for verb in remote_verbs():
        if verb.name not in LOOKS_INTO_FILES:
            _add_verb(app, verb)


# --- serve ---


def _add_serve(app: typer.Typer) -> None:
    def serve_command(**options: object) -> int:
        """Run a single server, which creates or joins a cluster.

        It logs to standard error, as text on a terminal and otherwise as JSON."""
        from tfraft.cli.commands.serve import serve

        config = options.pop("config")
        assert config is None or isinstance(config, str), "the path must be a string"
        return serve(options, os.environ, config=config, other_variables=partial(_variables_of, app))

    config = Annotated[str | None, typer.Option("--config", metavar="FILE", help="Read settings from this TOML file.")]
    parameters = [Parameter("config", Parameter.KEYWORD_ONLY, default=None, annotation=config)]
    parameters += [_parameter(setting) for setting in SETTINGS.values()]
    serve_command.__signature__ = Signature(parameters)  # type: ignore[attr-defined]
    app.command(name="serve", epilog=_SERVE_EXAMPLES)(serve_command)


def _parameter(setting: Setting) -> Parameter:
    """The option for a setting. It accepts any text, since `read_settings` checks the values of all sources."""
    default = f"  [default: {setting.default_text}]" if setting.default_text else ""
    help_ = f"{setting.about.help}{default}"
    if setting.is_switch:
        both = f"{setting.option}/--no-{setting.option.removeprefix('--')}"
        annotation: object = Annotated[bool | None, typer.Option(both, help=help_)]
    else:
        annotation = Annotated[str | None, typer.Option(setting.option, metavar=setting.about.form, help=help_)]
    return Parameter(setting.key, Parameter.KEYWORD_ONLY, default=None, annotation=annotation)


def _variables_of(app: typer.Typer) -> set[str]:
    """The environment variables of all other commands: `serve` must not refuse those, for example of `start`."""
    run_verb = typer.main.get_group(app)
    parameters = (parameter for one in run_verb.commands.values() for parameter in one.params)
    return {parameter.envvar for parameter in parameters if isinstance(parameter.envvar, str)}


# --- prompt, and the verbs ---


def prompt_command(
    credentials: "Credentials",
    connect: Connect = _HERE,
    as_json: AsJson = False,
    timeout_s: Timeout = 10.0,
    yes: Yes = False,
) -> int:
    """Open a prompt on a running cluster.

    Without a terminal, it executes the lines of standard input."""
    addresses = addresses_in(connect)
    timeout_s = checked_timeout(timeout_s)
    from tfraft.cli.prompt.remote import run_prompt
    from tfraft.cli.prompt.session_runner import SessionSettings

    return asyncio.run(run_prompt(addresses, SessionSettings(as_json, yes, timeout_s), credentials))


def _add_verb(app: typer.Typer, verb: Verb) -> None:
    arguments = " ".join(verb.usage.split()[1:])

    def verb_command(
        credentials: "Credentials", connect: str, as_json: bool, timeout_s: float, words: Sequence[str] | None = None
    ) -> int:
        addresses = addresses_in(connect)
        timeout_s = checked_timeout(timeout_s)
        from tfraft.cli.prompt.remote import run_verb
        from tfraft.cli.prompt.session_runner import SessionSettings

        settings = SessionSettings(as_json, timeout_s=timeout_s)
        return asyncio.run(run_verb(verb.name, words or (), addresses, settings, credentials))

    parameters = [
        Parameter("connect", Parameter.KEYWORD_ONLY, default=_HERE, annotation=Connect),
        Parameter("as_json", Parameter.KEYWORD_ONLY, default=False, annotation=AsJson),
        Parameter("timeout_s", Parameter.KEYWORD_ONLY, default=10.0, annotation=Timeout),
    ]
    if arguments:
        words = Annotated[list[str] | None, typer.Argument(metavar=arguments)]
        parameters.append(Parameter("words", Parameter.KEYWORD_ONLY, default=None, annotation=words))
    verb_command.__signature__ = Signature(parameters)  # type: ignore[attr-defined]
    name, *given = verb.example.split()
    example = f"\n\b\nExample:\n  {' '.join(('tf-raft', name.lower(), *given))} --connect 10.0.0.1:7001\n"
    app.command(
        name=verb.name.lower(),
        help=verb.summary,
        short_help=first_clause(verb.summary),
        epilog=f"{example}{VERB_EXITS}",
    )(with_credential_options(verb_command))


def first_clause(sentence: str) -> str:
    """The part of a sentence that is shown in a list."""
    return f"{re.split('[;.] ', sentence.rstrip('.'))[0]}."
