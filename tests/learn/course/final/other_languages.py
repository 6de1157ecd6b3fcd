"""Correct nodes in Go and Java: the protocol of each starter, with a solution."""

from pathlib import Path

from tests.support.programs import needs_program
from tfraft.learn.course.final import languages

YOUR_PART = "// --- Your Raft ---\n"


def protocol_of(language):
    return language.starter_for(Path(language.file)).partition(YOUR_PART)[0] + YOUR_PART


GO = protocol_of(languages.GO) + Path(__file__).with_name("raft.go").read_text(encoding="utf-8")
JAVA = protocol_of(languages.JAVA) + Path(__file__).with_name("raft.java").read_text(encoding="utf-8")
# Also mark such a test `slow` or `process`, which leaves it to `make check`.
needs_go = needs_program("go")
needs_java = needs_program("javac")
