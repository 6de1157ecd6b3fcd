"""Explains what a passed check means: what the check has tried, what it has not, and what it could not judge."""

from typing import Final

from tfraft.learn.course.final.scenarios.long_delays import LONGEST_DELAY_MS
from tfraft.learn.course.steps.check import Report, wrap_text
from tfraft.learn.course.syllabus import NODE, AnyStep, FinalStep

_WITHOUT: Final = {
    "log": "Your node does not show its log, so lost and wrongly committed entries count only once a client sees them. "
    "Show it with on_inspect() in Python, or `log` and `commit_index` in each answer.",
    "vote": "Your node does not show its vote, so a second vote in one term counts only once there are two leaders. "
    "Show it as me.voted_for in Python, or `voted_for` in each answer.",
}
"""A remark for each value in `Report.not_shown`."""
_NO_PACKAGES: Final = "A teacher's sandbox lacks it, and an import that fails gets 0 points. Use the standard library."


def meaning_of_a_pass(step: AnyStep, report: Report, width: int = 100, *, has_options: bool = True) -> list[str]:
    """The lines that follow a check in which nothing has failed. `has_options` is false in a browser."""
    scenes = len(report.passed)
    if isinstance(step, FinalStep):
        minutes = LONGEST_DELAY_MS // 60_000
        tried = f"{scenes} scenes with delays up to {minutes} min, {report.seeds} random clusters"
        tried += f", {report.searched} faults"
        not_tried = "most combinations of several faults, more than five servers, and changes of membership"
        if step is NODE:
            advice = " (add --snapshots)" if has_options else ""
            not_tried = f"snapshots{advice}, {not_tried}"
    else:
        tried = f"{scenes} scenes and {report.seeds} random clusters"
        not_tried = "larger clusters, longer runs, and most orders of messages"
    lines = wrap_text("Tried:     ", f"{tried}. A pass is no proof.", width)
    lines += wrap_text("Not tried: ", f"{not_tried}.", width)
    for what in report.not_shown:
        lines += wrap_text("Not seen:  ", _WITHOUT[what], width)
    for name in report.packages:
        lines += wrap_text("Warning:   ", f"Your code imports {name}. {_NO_PACKAGES}", width)
    return lines
