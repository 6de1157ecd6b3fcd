"""Formats log lines as text for people, or as one JSON object per line.

    2026-01-31T12:00:00.123Z INFO  n1 became leader …                     section=§3.4 term=2
    {"ts": "2026-01-31T12:00:00.123Z", "level": "INFO", "logger": "tfraft", "msg": "…", "server_id": "n1", "term": 2}

Pass structured fields as `extra={"fields": {…}}`, and input from outside through `quote_input`.
"""

import json
import logging
from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any, Final, TextIO

from tfraft.node.reporting.status import Event, EventKind
from tfraft.server.config.settings import LogFormat, LogLevel
from tfraft.support.sentences import shortened

MAX_UNTRUSTED_CHARACTERS: Final = 200
MAX_LINE_CHARACTERS: Final = 4_000
_FIELDS_COLUMN = 100
_LEVELS = {EventKind.STORAGE_FAILED: logging.ERROR}


def quote_input(text: object) -> str:
    """Input from outside, quoted, shortened, and without characters that control a terminal."""
    return shortened(repr(text), MAX_UNTRUSTED_CHARACTERS)


def log_to(stream: TextIO, format_: LogFormat, level: LogLevel, **fields: str) -> None:
    """Send all log messages to `stream` from now on. `fields` are added to every JSON line."""
    is_human = stream.isatty() if format_ is LogFormat.AUTO else format_ is LogFormat.HUMAN
    handler = logging.StreamHandler(stream)
    handler.setFormatter(HumanFormatter() if is_human else JsonFormatter(fields))
    # If the reader of the log is gone, errors cannot be reported there, and the node must continue.
    logging.raiseExceptions = False
    logging.basicConfig(level=level.value.upper(), handlers=[handler], force=True)


def log_event(logger: logging.Logger, event: Event) -> None:
    """Log an event of a node."""
    fields = {"server_id": event.server_id, "term": event.term, "kind": event.kind.value, "section": event.section}
    level = logging.WARNING if event.is_fault else _LEVELS.get(event.kind, logging.INFO)
    logger.log(level, "%s", event.text, extra={"fields": fields})


class JsonFormatter(logging.Formatter):
    """Formats a record as one line of JSON, including the constant `fields`."""

    def __init__(self, fields: Mapping[str, str]) -> None:
        super().__init__()
        self._fields = dict(fields)

    def format(self, record: logging.LogRecord) -> str:
        document: dict[str, Any] = {
            "ts": timestamp(record.created),
            "level": record.levelname,
            "logger": record.name,
            "msg": shortened(record.getMessage(), MAX_LINE_CHARACTERS),
            **self._fields,
            **fields_of(record),
        }
        if record.exc_info:
            document["traceback"] = self.formatException(record.exc_info)
        return json.dumps(document, ensure_ascii=False, default=quote_input)


class HumanFormatter(logging.Formatter):
    """Formats a record as text: time, level and message, then the term and section."""

    def format(self, record: logging.LogRecord) -> str:
        message = shortened(record.getMessage(), MAX_LINE_CHARACTERS)
        line = f"{timestamp(record.created)} {record.levelname:<7} {printable(message)}"
        if record.exc_info and record.exc_info[1] is not None:
            line += f": {quote_input(record.exc_info[1])}"
        shown = {name: value for name, value in fields_of(record).items() if name in ("term", "section") and value}
        fields_text = " ".join(f"{name}={printable(str(value))}" for name, value in shown.items())
        return f"{line:<{_FIELDS_COLUMN}}  {fields_text}" if fields_text else line


def fields_of(record: logging.LogRecord) -> dict[str, Any]:
    """The structured fields of a record."""
    given = getattr(record, "fields", None)
    return dict(given) if isinstance(given, Mapping) else {}


def timestamp(at_s: float) -> str:
    """Seconds since 1970 as RFC 3339, in UTC with milliseconds."""
    return datetime.fromtimestamp(at_s, UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def printable(text: str) -> str:
    """`text` with unprintable characters escaped, so that it can neither move the cursor nor forge a line."""
    return "".join(character if character.isprintable() else ascii(character)[1:-1] for character in text)
