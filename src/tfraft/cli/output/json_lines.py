"""Formats answers as JSON: one object on one line for each input line.

    {"ok": true, "value": …}                            the store's reply; null is a missing value
    {"ok": true, "value_base64": …}                     the same if a string is not UTF-8: then all are in base64
    {"ok": true, "value": [{…}, …], "text": "…"}        the table of a verb, one object per row
    {"ok": true, "value": "…"}                          the message of a verb
    {"ok": false, "error": "…", "outcome": "…"}         refused or error: nothing was changed; unknown: it may have been

The failure of an ambiguous line also has "choices", the lines to type instead. The table of `tf-raft status` has
"ok": false if that command fails.
New keys may be added; these will not change.
"""

import json
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from tfraft.cli.output.answers import Failure, Table

if TYPE_CHECKING:
    from tfraft.store.replies import Reply


Document = dict[str, Any]


def document_of(reply: "Reply") -> Document:
    """The object for `reply`."""
    from tfraft.store.plain import reply_as_json  # Only here: STATUS does not need the store.

    value, is_base64 = reply_as_json(reply)
    return {"ok": True, "value_base64" if is_base64 else "value": value}


class JsonOutput:
    """The `Output` of `--json`. `write` takes one line without its end."""

    def __init__(self, write: Callable[[str], None]) -> None:
        self._write = write
        self._document: Document = {}
        self._sentences: list[str] = []

    def reply(self, reply: "Reply", took_s: float) -> None:
        self._document = document_of(reply)

    def say(self, sentence: str) -> None:
        self._sentences.append(sentence)

    def table(self, table: Table) -> None:
        rows = [dict(zip(table.columns, row.cells, strict=True)) for row in table.rows]
        self._document = {"ok": True, "value": rows}

    def progress(self, line: str) -> None:
        pass

    def hint(self, sentence: str) -> None:
        pass

    def fail(self, failure: Failure) -> None:
        self._document = {"ok": False, "error": failure.text, "outcome": failure.outcome.value}
        if failure.choices:
            self._document["choices"] = failure.choices

    def set_verdict(self, *, ok: bool) -> None:
        """Replace "ok" in the answer so far, for a command that judges the table which it shows."""
        self._document["ok"] = ok

    def end(self) -> None:
        """Write the object, and start a new one."""
        text = "\n".join(self._sentences)
        if not self._document:
            self._document = {"ok": True, "value": text}
        elif text:
            self._document["text"] = text
        self._write(json.dumps(self._document))
        self._document = {}
        self._sentences = []
