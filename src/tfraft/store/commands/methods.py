"""The commands that call methods of replicated objects. Like scripts, they run on a draft.

For drafts, see `store/draft.py`; for replicated objects, the package `tfraft.objects`. The node executes these
commands, so the handlers here only return an error.
"""

from tfraft.store.command import Declarations
from tfraft.store.failures import CommandFailed
from tfraft.store.state.database import Database

command = Declarations("script")


@command(
    "EVALMETHOD object method arguments [schema [idempotency-key]]",
    since=4,
    arity=-4,
    max_args=5,
    flags="noscript may_replicate runs_method",
    keys=None,
    example="""Ledger deposit '{"account": "ada", "amount": 100}'""",
)
def evalmethod(database: Database, args: list[bytes]) -> bytes:
    """Call a command of a replicated object. The arguments by name, and the result, are JSON."""
    raise CommandFailed(b"NOMETHOD only a node can call methods")


@command(
    "EVALMETHOD_RO object method arguments [schema]",
    since=4,
    arity=-4,
    max_args=4,
    flags="readonly noscript runs_method",
    keys=None,
    example="""Ledger balance '{"account": "ada"}'""",
)
def evalmethod_ro(database: Database, args: list[bytes]) -> bytes:
    """Call a query of a replicated object."""
    return evalmethod(database, args)
