"""Draws a violation of linearizability as an HTML page."""

from collections.abc import Sequence
from html import escape
from typing import Final

from tfraft.terminal.escapes import safe
from tfraft.testing.judge.explanation import Explanation, linearize
from tfraft.testing.judge.history import Operation
from tfraft.testing.judge.timeline import timeline
from tfraft.testing.report.html_document import html

MAX_CONTRADICTING: Final = 300
"""The maximum number of contradictory operations that are drawn, the latest ones."""
MAX_CONTEXT: Final = 60
"""The maximum number of all operations on the same keys that are drawn."""


def page_of(name: str, explanation: Explanation, history: Sequence[Operation]) -> str:
    """The page for a history file. `history` has all known operations on the same keys up to the impossible answer."""
    operation, counterexample = explanation.operation, explanation.counterexample
    parts = [
        f"<h1>{escape(safe(name))} is not linearizable</h1>",
        f'<p class="bad">{escape(safe(explanation.sentence))}.</p>',
        "<p>Each bar is an operation, from request to reply. A bar with an open end has no reply. "
        "The dots are the moments at which a single correct server could have executed them, and the line shows their "
        "order. There is no such moment for the red operation.</p>",
        timeline("The contradiction", last_of(counterexample, MAX_CONTRADICTING), explanation.linearization, operation),
        f'<p class="faint">{len(counterexample) - MAX_CONTRADICTING:,} earlier operations are not shown.</p>'
        if len(counterexample) > MAX_CONTRADICTING
        else "",
    ]
    if len(history) > len(counterexample):
        linearization = linearize([one for one in history if one is not operation])
        parts.append(
            timeline("All operations on the same keys", last_of(history, MAX_CONTEXT), linearization, operation)
        )
    return html(f"{name} is not linearizable", parts)


def last_of(operations: Sequence[Operation], most: int) -> list[Operation]:
    """The last operations; the history is ordered by the time of the request."""
    return list(operations[-most:])
