"""Log lines, as text or JSON; input from outside cannot forge one."""

import io
import json
import logging
from collections.abc import Iterator

import pytest

from tfraft.node.reporting.status import Event, EventKind
from tfraft.server.config.settings import LogFormat, LogLevel
from tfraft.server.logs import MAX_LINE_CHARACTERS, log_event, log_to, quote_input, timestamp

logger = logging.getLogger("tfraft.test")
EVENT = Event(1_700_000_000.5, "n1", EventKind.LEADER, 3, "n1 leader of term 3 (votes n1 n2) → §", "§3.4")


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


@pytest.fixture(autouse=True)
def restored_logging() -> Iterator[None]:
    """Restore the configuration of logging after the test."""
    root = logging.getLogger()
    handlers, level, raises = root.handlers[:], root.level, logging.raiseExceptions
    yield
    root.handlers[:], root.level, logging.raiseExceptions = handlers, level, raises


def documents(stream: io.StringIO) -> list[dict[str, object]]:
    return [json.loads(line) for line in stream.getvalue().splitlines()]


def test_event_is_logged_as_one_json_object_with_its_fields() -> None:
    stream = io.StringIO()
    log_to(stream, LogFormat.AUTO, LogLevel.INFO, cluster_id="c")
    log_event(logger, EVENT)
    (document,) = documents(stream)
    assert isinstance(document.pop("ts"), str)
    assert document == {
        "level": "INFO",
        "logger": "tfraft.test",
        "msg": EVENT.text,
        "cluster_id": "c",
        "server_id": "n1",
        "term": 3,
        "kind": "leader",
        "section": "§3.4",
    }


def test_event_is_logged_as_a_readable_line_on_a_terminal() -> None:
    stream = Terminal()
    log_to(stream, LogFormat.AUTO, LogLevel.INFO)
    log_event(logger, EVENT)
    (line,) = stream.getvalue().splitlines()
    assert " INFO    n1 leader of term 3 (votes n1 n2) → §  " in line
    assert line.endswith("  term=3 section=§3.4")


def test_requested_log_format_overrides_the_terminal() -> None:
    terminal, file = Terminal(), io.StringIO()
    log_to(terminal, LogFormat.JSON, LogLevel.INFO)
    logger.info("a")
    log_to(file, LogFormat.HUMAN, LogLevel.INFO)
    logger.info("b")
    assert documents(terminal)[0]["msg"] == "a"
    assert file.getvalue().endswith("INFO    b\n")


def test_events_below_the_level_are_not_logged_and_a_disk_failure_is_an_error() -> None:
    stream = io.StringIO()
    log_to(stream, LogFormat.JSON, LogLevel.ERROR)
    log_event(logger, EVENT)
    log_event(logger, Event(0.0, "n1", EventKind.STORAGE_FAILED, 1, "no space left"))
    assert [document["level"] for document in documents(stream)] == ["ERROR"]


def test_snapshot_is_a_warning_only_if_it_has_failed() -> None:
    stream = io.StringIO()
    log_to(stream, LogFormat.JSON, LogLevel.INFO)
    log_event(logger, Event(0.0, "n1", EventKind.SNAPSHOT, 1, "taken"))
    log_event(logger, Event(0.0, "n1", EventKind.SNAPSHOT, 1, "disk full", is_fault=True))
    assert [document["level"] for document in documents(stream)] == ["INFO", "WARNING"]


@pytest.mark.parametrize("format_", [LogFormat.HUMAN, LogFormat.JSON])
def test_input_from_outside_cannot_start_a_line_or_move_the_cursor(format_: LogFormat) -> None:
    stream = io.StringIO()
    log_to(stream, format_, LogLevel.INFO)
    logger.info("joined by %s and x\n2026 forged \x1b[2J\u202e\u2028", quote_input("a\nb\x1b[2J"))
    written = stream.getvalue()
    assert written.count("\n") == 1
    assert "\x1b" not in written
    if format_ is LogFormat.HUMAN:
        assert written[:-1].isprintable()


def test_long_log_messages_are_truncated() -> None:
    assert len(quote_input("x" * 10_000)) == 200
    assert quote_input("x") == "'x'"
    stream = io.StringIO()
    log_to(stream, LogFormat.JSON, LogLevel.INFO)
    logger.info("%s", "x" * 100_000)
    message = documents(stream)[0]["msg"]
    assert isinstance(message, str)
    assert len(message) == MAX_LINE_CHARACTERS


def test_traceback_is_logged_only_in_json() -> None:
    for format_, wanted in ((LogFormat.HUMAN, False), (LogFormat.JSON, True)):
        stream = io.StringIO()
        log_to(stream, format_, LogLevel.INFO)
        try:
            raise RuntimeError("boom\n")
        except RuntimeError:
            logger.exception("it broke")
        assert stream.getvalue().count("\n") == 1
        assert ("Traceback" in stream.getvalue()) is wanted
        assert "boom" in stream.getvalue()


def test_field_that_json_cannot_represent_is_logged_as_text() -> None:
    stream = io.StringIO()
    log_to(stream, LogFormat.JSON, LogLevel.INFO)
    logger.info("a", extra={"fields": {"x": {1}}})
    logger.info("b", extra={"fields": "no mapping"})
    assert [document.get("x") for document in documents(stream)] == ["{1}", None]


def test_timestamp_is_utc_with_milliseconds() -> None:
    assert timestamp(1_700_000_000.5) == "2023-11-14T22:13:20.500Z"
