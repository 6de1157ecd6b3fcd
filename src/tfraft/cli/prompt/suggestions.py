"""Suggests the most similar name for one that does not exist."""

from collections.abc import Container, Iterable, Mapping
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

# Most commands consist of a prefix for the type and a word for the operation, but each type has its own words.
_TYPE_PREFIXES = ("H", "S", "L", "Z", "X", "PF", "GEO")
# Each row has the words for one operation, best first. A typed word belongs to the first row that has it.
_OPERATIONS = (
    ("HAS", "EXISTS", "ISMEMBER", "SCORE", "POS", "CONTAINS"),
    ("LEN", "CARD", "COUNT", "SIZE", "LENGTH"),
    ("GETALL", "MEMBERS", "RANGE", "KEYS", "VALS", "VALUES", "ALL", "LIST"),
    ("GET", "HAS", "MEMBERS", "INDEX", "SCORE", "RANGE", "READ", "POS", "COUNT"),
    ("ADD", "PUSH", "SET", "PUT", "INSERT", "APPEND"),
    ("DEL", "REM", "DELETE", "REMOVE"),
    ("INCRBY", "INCR", "DECRBY", "DECR"),
    ("POP", "POPMIN", "POPMAX", "GETDEL"),
)
_MAX_SUGGESTIONS = 2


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


def _same_operation(typed: str, names: Container[str]) -> list[str]:
    """The commands with which a type does what `typed` describes: SHAS and SMEMBERS for SGET."""
    prefix = next(filter(typed.startswith, _TYPE_PREFIXES), None)
    if prefix is None:
        return []
    words = next((row for row in _OPERATIONS if typed.removeprefix(prefix) in row), ())
    return [prefix + word for word in words if prefix + word in names]


def unknown_command(name: str, usages: Mapping[str, str]) -> str:
    """The error for an unknown command. `usages` maps all existing names to their usages.

    Suggests a usage without its options, which a beginner does not need."""
    meant = _same_operation(name.upper(), usages)[:_MAX_SUGGESTIONS]
    if not meant and (similar := most_similar(name, usages)):
        meant = [similar]
    choices = " or ".join(usages[command].split(" [")[0] for command in meant)
    advice = f"Did you mean {choices}?" if meant else "HELP lists the commands."
    return f"unknown command {name}. {advice}"
