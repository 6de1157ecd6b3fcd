"""The languages other than Python for which the final step has a starter file."""

from collections.abc import Sequence
from pathlib import Path
from typing import Final

from tfraft.errors import SettingError
from tfraft.support.record import record
from tfraft.support.system.shell import quoted, which

_FILES: Final = Path(__file__).parents[1] / "files"


@record
class Language:
    """A language. `file` is the usual name of a node, and `debug_print` the call that writes to the standard error.

    `tools` says what to install for its `programs`."""

    name: str
    file: str
    suffixes: tuple[str, ...]
    programs: tuple[str, ...]
    debug_print: str
    tools: str

    def starter_for(self, path: Path) -> str:
        """The text that a student's new file begins with."""
        text = (_FILES / f"node_start{self.suffixes[0]}").read_text(encoding="utf-8")
        return text.replace(f" node {self.file}", f" node {quoted(path.name)}")

    def require_tools(self) -> None:
        """Raises SettingError if one of its programs is not installed."""
        for program in self.programs:
            if not which(program):
                raise SettingError(f"there is no program {program!r}: a node in {self.name} needs {self.tools}")


JAVASCRIPT: Final = Language(
    "JavaScript", "node.js", (".js", ".mjs", ".cjs"), ("node",), "console.error", "Node.js (Debian: nodejs)"
)
GO: Final = Language(
    "Go", "node.go", (".go",), ("go",), "fmt.Fprintln(os.Stderr, ...)", "Go 1.19 or newer (Debian: golang-go)"
)
JAVA: Final = Language(
    "Java",
    "Node.java",
    (".java",),
    ("javac", "java"),
    "System.err.println",
    "a JDK 17 or newer (Debian: default-jdk-headless)",
)
LANGUAGES: Final = (JAVASCRIPT, GO, JAVA)


def language_of_file(name: str) -> Language | None:
    """The language that the ending of a file's name stands for."""
    return next((language for language in LANGUAGES if name.lower().endswith(language.suffixes)), None)


def language_of(words: Sequence[str]) -> Language | None:
    """The language of the files or programs that these words name, such as those of a build and a command."""
    # Files come first: in `go build -o node node.go` and `gcc -o node node.c`, the word node is no program.
    for word in words:
        if language := language_of_file(word):
            return language
    if not words or words[0].startswith("."):
        return None
    program = Path(words[0]).stem
    return next((language for language in LANGUAGES if program in language.programs), None)
