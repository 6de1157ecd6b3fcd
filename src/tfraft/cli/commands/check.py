"""The command `check`: tests whether a history is linearizable."""

from pathlib import Path
from typing import Annotated, Any, Final

import typer

from tfraft.cli.commands.start_arguments import checked_page
from tfraft.cli.commands.verbs import AsJson
from tfraft.errors import SettingError

_EPILOG: Final = """
\b
Examples:
  tf-raft check history.jsonl                       check whether the history is linearizable
  tf-raft check history.jsonl --html history.html   and draw a violation, if there is one
  tf-raft check store/latest/history.edn            a history of Jepsen

\b
`tf-raft simulate` and `tf-raft chaos` write a history when they find a violation. docs/histories.md describes the
format, so that clients of any store can write one.

\b
Exit codes:
  0 linearizable    2 wrong arguments, or no history    5 undecided after --steps    6 not linearizable
"""


def add_check(app: typer.Typer) -> None:
    """Add the command to `app`."""
    app.command(name="check", epilog=_EPILOG)(check_command)


def _option(name: str, metavar: str, help_: str) -> Any:
    """An option that can also be set by an environment variable."""
    return typer.Option(name, metavar=metavar, envvar=f"TFRAFT_CHECK_{name.strip('-').upper()}", help=help_)


Model = Annotated[
    str | None,
    _option("--model", "KIND", "The kind of a Jepsen history: register, set, counter, strings or transactions."),
]
Steps = Annotated[int, _option("--steps", "N", "Maximum number of steps; a million take about 20 s.")]
Html = Annotated[str | None, _option("--html", "FILE", "Draw the violation to this file, if there is one.")]


def check_command(
    history: Annotated[str, typer.Argument(metavar="HISTORY", help="A file with operations and their answers.")],
    model: Model = None,
    steps: Steps = 5_000_000,
    html: Html = None,
    as_json: AsJson = False,
) -> int:
    """Check whether a history is linearizable.

    That means: a single correct server could have given all these answers, one after the other."""
    from tfraft.cli.commands.check_run import check
    from tfraft.testing.judge.jepsen import KINDS

    if model is not None and model not in KINDS:
        raise SettingError(f"unknown model {model!r}. Choose one of {', '.join(KINDS)}")
    if steps <= 0:
        raise SettingError(f"--steps must be above 0, not {steps}")
    return check(Path(history), model, steps, None if html is None else checked_page(html), as_json=as_json)
