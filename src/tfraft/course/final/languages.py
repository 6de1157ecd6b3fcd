"""The languages other than Python that have a starter."""

from collections.abc import Sequence
from pathlib import Path
from typing import Final

from tfraft.record import record

_FILES: Final = Path(__file__).parents[1] / "files"


@record
class Language:
    """`file` is the usual name of a node, and `debug_print` the call that writes to the standard error."""

    name: str
    file: str
    suffixes: tuple[str, ...]
    programs: tuple[str, ...]
    debug_print: str

    def starter_for(self, path: Path) -> str:
        """The text that a student's new file begins with."""
        return (_FILES / f"node_start{self.suffixes[0]}").read_text(encoding="utf-8").replace(self.file, path.name)


JAVASCRIPT: Final = Language("JavaScript", "node.js", (".js", ".mjs", ".cjs"), ("node",), "console.error")
GO: Final = Language("Go", "node.go", (".go",), ("go",), "fmt.Fprintln(os.Stderr, ...)")
JAVA: Final = Language("Java", "Node.java", (".java",), ("javac", "java"), "System.err.println")
LANGUAGES: Final = (JAVASCRIPT, GO, JAVA)


def language_of(words: Sequence[str]) -> Language | None:
    """The language of the files or programs that these words name, such as those of a build and a command."""
    return next(
        (one for word in words for one in LANGUAGES if word in one.programs or word.lower().endswith(one.suffixes)),
        None,
    )
