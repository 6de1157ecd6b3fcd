"""The text of a scene on the page. A comment marks where it is paused, so undoing a move deletes nothing."""

from typing import Final, NamedTuple

from tfraft.errors import SettingError
from tfraft.testing.scenes.beginning import BEGINNING
from tfraft.testing.scenes.grammar import split_comment
from tfraft.testing.scenes.player import without_output

PAUSE: Final = "# ------ paused here ------"
MAX_CHARACTERS: Final = 200_000
MAX_LINES: Final = 500
MAX_COLUMNS: Final = 300


class Line(NamedTuple):
    """A line, and its number in the text as it was typed."""

    number: int
    text: str
    words: list[str]
    comment: str

    @property
    def is_move(self) -> bool:
        """Whether the line has a command, other than those that start the servers."""
        return bool(self.words) and self.words[0].lower() not in BEGINNING.verbs


class SceneText:
    """A text without the effects that `tf-raft scene` has printed. Raises SettingError if it is too long.

    The `lines` before `end` are played. `moves` are the places of all moves among the lines."""

    def __init__(self, text: str) -> None:
        if len(text) > MAX_CHARACTERS:
            raise SettingError(f"The page plays scenes of up to {MAX_CHARACTERS:,} characters")
        numbered = list(without_output(text.removeprefix("\ufeff").removesuffix("\n").split("\n")))
        if len(numbered) > MAX_LINES or any(len(line) > MAX_COLUMNS for _, line in numbered):
            raise SettingError(f"The page plays up to {MAX_LINES} lines of up to {MAX_COLUMNS} characters")
        self.lines = [Line(number, line, *split_comment(line)) for number, line in numbered if line != PAUSE]
        self.end = next((place for place, (_, line) in enumerate(numbered) if line == PAUSE), len(self.lines))
        self.moves = [place for place, line in enumerate(self.lines) if line.is_move]

    def commands(self, end: int | None = None) -> list[list[str]]:
        """The words of the lines before `end`, in small letters."""
        return [[word.lower() for word in line.words] for line in self.lines[:end] if line.words]

    def count_moves(self, end: int) -> int:
        """The number of moves before the line at `end`."""
        return sum(place < end for place in self.moves)

    def end_of(self, count: int) -> int:
        """Where a text ends that has this many moves. The comments before a move belong to it."""
        if count >= len(self.moves):
            return len(self.lines)
        end = self.moves[count]
        while end and not self.lines[end - 1].words:
            end -= 1
        return end

    def up_to(self, end: int) -> str:
        """The text without the lines from `end` on."""
        return _joined(self.lines[:end])

    def paused_after(self, count: int) -> str:
        """The whole text, paused after this many moves unless those are all."""
        end = self.end_of(count)
        later = _joined(self.lines[end:])
        return self.up_to(end) + (f"{PAUSE}\n{later}" if later else "")

    def comment_on(self, start: int, end: int) -> str:
        """The comments in these lines, as one paragraph."""
        return " ".join(line.comment for line in self.lines[start:end] if line.comment).replace("`", "")


def _joined(lines: list[Line]) -> str:
    return "".join(f"{line.text}\n" for line in lines)
