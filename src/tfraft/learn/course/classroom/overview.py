"""The grades of a class as a table for spreadsheets, and as a page with the most common mistakes."""

import csv
import io
import unicodedata
from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from html import escape
from typing import Final

from tfraft.learn.course.classroom.grading import Graded
from tfraft.learn.course.student import Rule
from tfraft.support.html.html_document import html, table
from tfraft.support.terminal.escapes import escaped

COLUMNS: Final = (
    "name",
    "grade",
    "result",
    "scenes_passed",
    "scenes",
    "failed_in",
    "rule",
    "details",
    "file",
    "id",
    "late",
)
_STYLE: Final = """<style>body { max-width: 1100px; } tr + tr { border-top: 1px solid var(--grid); }
th, td { text-align: left; vertical-align: top; overflow-wrap: break-word; max-width: 32em; }</style>"""


def row_of(graded: Graded) -> dict[str, str | int]:
    """The values of COLUMNS, in that order."""
    report = graded.report.scored
    failure = report.failure
    return {
        "name": graded.name,
        "grade": graded.grade,
        "result": graded.result,
        "scenes_passed": len(report.passed),
        "scenes": len(report.passed) + len(report.failed),
        "failed_in": failure.title if failure else "",
        "rule": failure.mistake.rule.text if failure else "",
        "details": failure.mistake.facts[:500] if failure else "",
        "file": graded.file,
        "id": graded.entry.id,
        "late": "late" if graded.entry.is_late else "",
    }


def as_csv(grades: Iterable[Graded]) -> bytes:
    """A row for each submission, in UTF-8 with the byte order mark that Excel needs."""
    text = io.StringIO()
    writer = csv.writer(text, quoting=csv.QUOTE_NONNUMERIC)
    writer.writerow(COLUMNS)
    for graded in grades:
        writer.writerow(_cell(value) if isinstance(value, str) else value for value in row_of(graded).values())
    return text.getvalue().encode("utf-8-sig")


def _cell(text: str) -> str:
    """The text on one line, after an apostrophe if a spreadsheet would take it for a formula."""
    is_formula = unicodedata.normalize("NFKC", text).lstrip().startswith(("=", "+", "-", "@"))
    return f"'{escaped(text)}" if is_formula else escaped(text)


def summary(grades: Sequence[Graded]) -> str:
    """How many submissions have each result."""
    counts = Counter(graded.result for graded in grades)
    results = ", ".join(f"{count} {result}" for result, count in counts.most_common())
    noun = "submission" if len(grades) == 1 else "submissions"
    return f"{len(grades)} {noun}: {results}"


def as_html(step: str, grades: Sequence[Graded], notes: Iterable[str]) -> bytes:
    """The page. Each of `notes` is a paragraph of plain text."""
    names: defaultdict[Rule, list[str]] = defaultdict(list)
    for graded in grades:
        for rule in graded.report.broken_rules:
            names[rule].append(graded.name)
    mistakes = [
        (len(students), f"{rule.text} {rule.section}", rule.guarantee or "", ", ".join(students))
        for rule, students in sorted(names.items(), key=lambda item: -len(item[1]))
    ]
    failures = [graded.report.failure for graded in grades if graded.result in ("unsafe", "incomplete")]
    scenes = Counter(failure.title for failure in failures if failure)
    rows = [row_of(graded) for graded in grades]
    optional = [column for column in ("id", "late") if any(row[column] for row in rows)]
    shown = ("name", *optional, "grade", "result", "failed_in", "details")
    scene_rows = [(count, title) for title, count in scenes.most_common()]
    submission_rows = [[row[column] for column in shown] for row in rows]
    parts = [
        _STYLE,
        f"<h1>Grades for {step}</h1>",
        *(f"<p>{escape(escaped(note))}</p>" for note in (summary(grades), *notes)),
        _section("The most common mistakes", ("files", "broken rule", "needed for", "students"), mistakes),
        _section("The scenes that show them", ("files", "scene"), scene_rows),
        _section("All submissions", shown, submission_rows),
    ]
    return html(f"Grades for {step}", parts).encode()


def _section(title: str, heads: Sequence[str], rows: Sequence[Sequence[object]]) -> str:
    cells = ([escaped(str(value)) for value in row] for row in rows)
    return f"<h2>{title}</h2>{table([head.replace('_', ' ') for head in heads], cells)}" if rows else ""
