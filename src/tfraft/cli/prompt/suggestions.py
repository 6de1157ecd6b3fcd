"""Suggests the most similar name for one that does not exist."""

from collections.abc import Iterable, Mapping
from difflib import get_close_matches

# The minimum similarity of a suggestion: SETT and STAUS get one, but BAD does not suggest ADD.
_MIN_SIMILARITY = 0.7
_MAX_LETTERS = 40

# Names that other stores and tools use.
_SYNONYMS = {
    "DELETE": "DEL",
    "PUT": "SET",
    "NODES": "STATUS",
    "INFO": "STATUS",
    "CUT": "PARTITION",
    "DELAY": "SLOW",
    "DROP": "LOSE",
    "OBJECTS": "CALL",
    "WATCH": "CHANGES",
    "?": "HELP",
}


def most_similar(name: str, names: Iterable[str]) -> str | None:
    """The one of `names` that was most likely meant, or None."""
    names = list(names)
    synonym = _SYNONYMS.get(name.upper())
    if synonym in names:
        return synonym
    typed = name.upper()
    # First try swapping two adjacent letters. Similarity alone would prefer GETEX to GET for GTE.
    for at in range(min(len(typed), _MAX_LETTERS) - 1):
        swapped = typed[:at] + typed[at + 1] + typed[at] + typed[at + 2 :]
        if swapped in names:
            return swapped
    close = get_close_matches(typed, names, n=1, cutoff=_MIN_SIMILARITY)
    return close[0] if close else None


def unknown_command(name: str, usages: Mapping[str, str]) -> str:
    """The error for an unknown command. `usages` maps all existing names to their usages.

    Suggests a usage without its options, which a beginner does not need."""
    meant = most_similar(name, usages)
    advice = f"Did you mean {usages[meant].split(' [')[0]}?" if meant else "HELP lists the commands."
    return f"unknown command {name}. {advice}"
