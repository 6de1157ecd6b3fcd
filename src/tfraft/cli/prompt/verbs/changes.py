"""CHANGES: shows the recent changes of the keys with a prefix. On a terminal, later ones follow as they happen."""

from collections import deque
from typing import Final

from tfraft.cli.output.answers import Table, TableRow
from tfraft.cli.prompt.verb import Context
from tfraft.client.changes import ChangeKind, KeyChange
from tfraft.client.watch_position import WatchPosition, pattern_for
from tfraft.clusters.typed_commands import StoreCommands
from tfraft.errors import CommandError
from tfraft.support.terminal.escapes import as_word, escaped

_MAX_ROWS: Final = 20
_MAX_BYTES: Final = 200


async def changes(context: Context, args: list[str]) -> None:
    """Show the recent changes of the keys with a prefix, and keep showing new ones. Without a prefix, stop that."""
    cluster = context.cluster
    if not isinstance(cluster, StoreCommands):
        raise CommandError("this cluster has no change feed")
    if not args:
        if context.follow is None:
            raise CommandError("CHANGES needs the start of the keys: CHANGES flags:", remedy='for all keys: CHANGES ""')
        context.follow(None)
        context.output.say("no longer showing changes. To start again: CHANGES prefix")
        return
    prefix = args[0].removesuffix("*")
    position = WatchPosition(pattern_for(None, None, prefix), None, initial=False)
    position.read(await cluster.store_client.query(position.poll(0), context.timeout_s))
    end = position.revision
    recent = deque[KeyChange](maxlen=_MAX_ROWS)
    position.rewind()
    while position.revision < end:
        recent += position.read(await cluster.store_client.query(position.poll(0), context.timeout_s))
    if recent:
        rows = [TableRow((change.revision, *_cells(change))) for change in recent]
        context.output.table(Table(("revision", "what", "key", "value"), rows, long="value"))
    keys = f"keys that start with {escaped(prefix)}" if prefix else "all keys"
    text = f"{'the latest' if recent else 'no recent'} changes of {keys}."
    if context.follow is not None:
        context.follow(cluster.as_client().watch(prefix=prefix, since=position.cursor))
        text += " New ones follow, until you type CHANGES."
    context.output.say(text)


def line_of(change: KeyChange) -> str:
    """A change as one line."""
    return f"  {change.revision}  " + "  ".join(filter(None, _cells(change)))


def _cells(change: KeyChange) -> tuple[str, str | None, str | None]:
    """The kind, the key and the value of a change, as a row of the table."""
    kind = change.kind.value
    if change.kind is ChangeKind.RESET:
        return kind, None, f"({len(change.contents)} keys)"
    if change.value is not None:
        value = _short(change.value)
    elif change.type != "none":
        value = f"({change.type})"
    else:
        value = None
    return kind, _short(change.key), value


def _short(data: bytes) -> str:
    word = as_word(data[:_MAX_BYTES])
    return f"{word}…" if len(data) > _MAX_BYTES else word
