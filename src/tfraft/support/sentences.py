"""Lists and long texts as parts of a sentence."""

from collections.abc import Iterable


def join_names(names: Iterable[str]) -> str:
    """Such as `n1, n2 and n3`."""
    words = list(names)
    return f"{', '.join(words[:-1])} and {words[-1]}" if len(words) > 1 else "".join(words)


def shortened(text: str, longest: int) -> str:
    """The text in at most `longest` characters. If it is cut, the last one is an ellipsis."""
    return text if len(text) <= longest else f"{text[: longest - 1]}…"
