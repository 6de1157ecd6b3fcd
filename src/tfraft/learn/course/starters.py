"""Recognises a starter, or a part of it, in which a student has not written any code yet.

A starter is the file that a student begins a step with. The starter of the final step has a section for each milestone
(see `final/symptoms.py`).
"""

import hashlib
import re
from typing import Final

from tfraft.learn.course.final.symptoms import Milestone

_COMMENT: Final = re.compile(r'""".*?"""|^[ \t]*(?:#|//|/\*\*|\* |\*/)[^\n]*', re.DOTALL | re.MULTILINE)
_SECTION: Final = re.compile(r"--- Milestone \d: (\w+)[^\n]*(.*?)(?=(?:#|//) --- |\Z)", re.DOTALL)


def fingerprint(text: str) -> str:
    """A hash of the code in a text. It ignores spacing, line endings, docstrings and comment lines."""
    words = _COMMENT.sub("", text.removeprefix("\ufeff")).split()
    return hashlib.sha256(" ".join(words).encode(errors="replace")).hexdigest()[:16]


def is_untouched(text: str, starter: str) -> bool:
    """Whether a file has only the code of this starter."""
    return fingerprint(text) == fingerprint(starter)


def has_untouched_milestone(text: str, starter: str, milestone: Milestone) -> bool:
    """Whether a file has the starter's section for a milestone, with no other code in it."""
    own = _sections(text).get(milestone.name)
    return own is not None and own == _sections(starter).get(milestone.name)


def written_milestones(text: str, starter: str) -> set[Milestone]:
    """The milestones whose sections of the starter a file has, with other code in them."""
    own = _sections(text)
    return {Milestone[name] for name, original in _sections(starter).items() if own.get(name, original) != original}


def _sections(text: str) -> dict[str, str]:
    """The fingerprint of each section, by the name of its milestone."""
    return {name.upper(): fingerprint(code) for name, code in _SECTION.findall(text)}
