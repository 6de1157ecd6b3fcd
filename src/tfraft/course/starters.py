"""Recognises a starter, or a part of it, in which a student has not written any code yet.

A starter is the file that a student begins a step with. The starter of the final step has a section for each milestone
(see `final/symptoms.py`).
"""

import hashlib
import re
from typing import Final

from tfraft.course.final.symptoms import Milestone

_COMMENT: Final = re.compile(r'""".*?"""|^[ \t]*(?:#|//|/\*\*|\* |\*/)[^\n]*', re.DOTALL | re.MULTILINE)
_SECTION: Final = re.compile(r"--- Milestone \d: (\w+)[^\n]*(.*?)(?=(?:#|//) --- |\Z)", re.DOTALL)
_EARLIER_NODE_STARTERS: Final = frozenset(
    (
        "e581141a54f2eb37",  # .py
        "0536f00104d6d391",  # .py
        "25b0b1e7f2572f51",  # .py
        "daac238e6d645121",  # .py
        "286cc48e1428a4a4",  # .js
        "f72f85caef4fc5c2",  # .js
        "a936f046d574f7c9",  # .js
        "8e199d3f47299124",  # .js
        "67aa3f667a7eeeda",  # .go
        "41952c20cb045fa1",  # .go
        "03094d9debfc22c5",  # .java
        "873dec96da25bccf",  # .java
    )
)
"""The fingerprints of the starters of the final step that students may still have, in all languages."""


def fingerprint(text: str) -> str:
    """A hash of the code in a text. It ignores spacing, line endings, docstrings and comment lines."""
    words = _COMMENT.sub("", text.removeprefix("\ufeff")).split()
    return hashlib.sha256(" ".join(words).encode(errors="replace")).hexdigest()[:16]


def is_untouched(text: str, starter: str) -> bool:
    """Whether a file has only the code of this starter, or of the final step's starter in an earlier release."""
    return fingerprint(text) in {fingerprint(starter), *_EARLIER_NODE_STARTERS}


def has_untouched_milestone(text: str, starter: str, milestone: Milestone) -> bool:
    """Whether a file has the starter's section for a milestone, with no other code in it."""
    own = _sections(text).get(milestone.name)
    return own is not None and own == _sections(starter).get(milestone.name)


def written_milestones(text: str, starter: str) -> set[Milestone]:
    """The milestones whose sections of the starter a file has, with other code in them."""
    own = _sections(text)
    return {Milestone[name] for name, original in _sections(starter).items() if own.get(name, original) != original}


def _sections(text: str) -> dict[str, str]:
    """The fingerprint of each section, by the name of its milestone. Earlier starters have other numbers."""
    return {name.upper(): fingerprint(code) for name, code in _SECTION.findall(text)}
