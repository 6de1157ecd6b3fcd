"""The command `chaos`: injects faults into real servers on this machine under load, and checks their answers."""

import random
from typing import Annotated, Any, Final

import typer

from tfraft.cli.commands.start_arguments import checked_page
from tfraft.cli.commands.verbs import AsJson
from tfraft.errors import SettingError

_EPILOG = """
\b
Examples:
  tf-raft chaos                                     one minute, with all faults that can be injected here
  tf-raft chaos --minutes 30 --nodes 5 --html chaos.html
  tf-raft chaos --faults kill,partition,power       only these; --faults list shows all

\b
It starts its own servers, in a temporary directory and on free ports of 127.0.0.1. Afterwards it removes all processes,
mounts and files, unless it has found an error. Ctrl-C ends the run early, and checks the operations so far.

\b
Exit codes:
  0 no errors    2 wrong arguments    3 the servers did not form a cluster    6 a property was violated
  130 ended by Ctrl-C
"""

LEAST_PER_MINUTE: Final = 600
"""A run with fewer operations than this is too short to prove anything."""


def add_chaos(app: typer.Typer) -> None:
    """Add the command to `app`."""
    app.command(name="chaos", epilog=_EPILOG)(chaos_command)


def _option(name: str, metavar: str, help_: str) -> Any:
    """An option that can also be set by an environment variable."""
    return typer.Option(name, metavar=metavar, envvar=f"TFRAFT_CHAOS_{name.strip('-').upper()}", help=help_)


Minutes = Annotated[float, _option("--minutes", "M", "The duration of fault injection.")]
Faults = Annotated[str, _option("--faults", "all|none|list|NAME,…", "The faults to inject; list shows all of them.")]
Nodes = Annotated[int, _option("--nodes", "N", "Number of servers, from 3 to 9.")]
Clients = Annotated[int, _option("--clients", "N", "Number of clients; 8 or more include all kinds.")]
Seed = Annotated[
    int | None, _option("--seed", "N", "Determines the order of faults and the affected servers.  [default: random]")
]
Html = Annotated[str | None, _option("--html", "FILE", "Also write a page with charts.")]


def chaos_command(
    minutes: Minutes = 1.0,
    faults: Faults = "all",
    nodes: Nodes = 3,
    clients: Clients = 8,
    seed: Seed = None,
    html: Html = None,
    as_json: AsJson = False,
) -> int:
    """Inject faults into real servers, and check their answers.

    It starts the servers itself, and puts them under load over the Redis protocol."""
    from tfraft.cli.commands.chaos_run import chaos, print_faults
    from tfraft.testing.chaos.faults import selected_faults, split_by_availability
    from tfraft.testing.chaos.plan import ChaosPlan, disks_for, random_options

    if faults == "list":
        return print_faults(as_json=as_json)
    possible, skipped = split_by_availability(selected_faults(faults))
    number = random.randrange(10_000) if seed is None else seed
    plan = ChaosPlan(
        nodes=between("--nodes", nodes, 3, 9),
        duration_s=60 * between("--minutes", minutes, 0.05, 10_000),
        faults=possible,
        clients=between("--clients", clients, 1, 200),
        seed=number,
        least_operations=int(LEAST_PER_MINUTE * minutes),
        options=random_options(random.Random(number)),
        disks=disks_for(possible),
    )
    return chaos(plan, skipped, None if html is None else checked_page(html), as_json=as_json)


def between(option: str, number: Any, least: float, most: float) -> Any:
    """`number`, if it is within the limits. Raises SettingError otherwise."""
    if not least <= number <= most:
        raise SettingError(f"{option} must be from {least:g} to {most:g}, not {number:g}")
    return number
