"""Splits a line into words, which are separated by blanks and quoted much as in a shell.

    SET greeting "hello world"      double quotes keep blanks; inside, \\n \\r \\t \\\\ \\" and \\xHH are escapes
    SET greeting 'hello "world"'    single quotes keep everything
    HSET user name:"Ada Lovelace"   quotes may begin and end within a word
    SET user {"name":"Ada"}         between the brackets or braces of one word, quotes stay as typed
    SSET names O'Brien O'Neil       an apostrophe between two letters is no quote

Any other backslash is literal. Bytes that are not UTF-8 come in as surrogate escapes and are restored.
The dashboard has the same rules in `model/words.js`, and one table of cases tests both.
"""

import re
import unicodedata
from collections.abc import Iterable, Iterator
from itertools import chain, pairwise

import msgspec

from tfraft.errors import CommandError
from tfraft.terminal.escapes import quoted

BLANKS = " \t\r\n\v\f"

_Piece = re.Match[str]
"""A part of a line. Its `lastgroup` is its kind."""

# Possessive quantifiers: a word may have millions of escapes, and would otherwise keep a backtracking point for each.
_PIECE = re.compile(
    rf"(?P<blank>[{BLANKS}]+)"
    r'|"(?P<double>(?:[^"\\]++|\\.)*+)"'
    r"|'(?P<single>[^']*+)'"
    rf"""|(?P<plain>[^{BLANKS}"']+)""",
    re.DOTALL,
)
_AS_TYPED = re.compile(r"(?P<plain>.+)", re.DOTALL)
_BRACKET = re.compile(r"[\[\]{}]")
_LIKE_A_COMMENT = re.compile(r"#(?![0-9A-Fa-f]{3,8}$)")  # A colour such as #fff needs no note.
_ESCAPE = re.compile(rb"\\(?:x([0-9A-Fa-f]{2})|([nrt\\\"]))")
_ESCAPED = {b"n": b"\n", b"r": b"\r", b"t": b"\t", b"\\": b"\\", b'"': b'"'}
_SHOWN_CHARACTERS = 24
_SHOWN_JSON_CHARACTERS = 200
_QUOTES_NOTE = """Quotes inside a word were removed. To keep them, quote the whole word: 'a="b"' or "80's"."""
_COMMENT_NOTE = "# was read as an argument, and so was the rest of the line. A comment needs a line of its own."


def split(line: str) -> list[bytes]:
    """The words of `line` as bytes. Raises CommandError for an unclosed quote, and for JSON that would fall apart."""
    return split_with_notes(line)[0]


def split_with_notes(line: str) -> tuple[list[bytes], list[str]]:
    """Like `split`, and also says how the line was read wherever that may be a surprise."""
    words = _words(line)
    _refuse_json_with_blanks(line, words)
    words = [_keep_bracketed_quotes(word) for word in words]
    is_call = bool(words) and words[0][0].group().upper() == "CALL"
    separator = "=" if is_call else ":"
    notes = []
    if any(_loses_inner_quotes(word, separator) for word in words):
        notes.append(_QUOTES_NOTE)
    if any(_LIKE_A_COMMENT.match(word[0].group()) for word in words[1:]):
        notes.append(_COMMENT_NOTE)
    return [b"".join(map(_content, word)) for word in words], notes


def word_at_end(line: str) -> str:
    """The incomplete last word of `line`, as typed; empty after a blank."""
    start = 0
    for piece in _pieces(line):
        if piece.lastgroup == "blank":
            start = piece.end()
    return line[start:]


def _words(line: str) -> list[list[_Piece]]:
    words: list[list[_Piece]] = [[]]
    end = 0
    for piece in _pieces(line):
        end = piece.end()
        if piece.lastgroup == "blank":
            words.append([])
        else:
            words[-1].append(piece)
    if end < len(line):
        raise CommandError(_unbalanced(line, end))
    return [word for word in words if word]


def _pieces(line: str) -> Iterator[_Piece]:
    """The blanks, quoted parts and plain parts of `line` in order, up to an unclosed quote."""
    position = 0
    while piece := _apostrophe_at(line, position) or _PIECE.match(line, position):
        position = piece.end()
        yield piece


def _apostrophe_at(line: str, position: int) -> _Piece | None:
    if not 0 < position < len(line) - 1 or line[position] != "'":
        return None
    neighbours = (line[position - 1], line[position + 1])
    # Letters, and the marks that combine with them, such as accents.
    if all(unicodedata.category(character)[0] in "LM" for character in neighbours):
        return _AS_TYPED.match(line, position, position + 1)
    return None


def _bracketed(pieces: Iterable[_Piece]) -> list[range]:
    """The positions that the outermost pairs of brackets cover, in order. Brackets in quotes do not count."""
    unclosed = []
    spans: list[range] = []
    for piece in pieces:
        if piece.lastgroup != "plain":
            continue
        for bracket in _BRACKET.finditer(piece.string, piece.start(), piece.end()):
            if bracket.group() in "[{":
                unclosed.append(bracket.start())
            elif unclosed:
                start = unclosed.pop()
                while spans and spans[-1].start > start:
                    spans.pop()
                spans.append(range(start, bracket.end()))
    return spans


def _keep_bracketed_quotes(word: list[_Piece]) -> list[_Piece]:
    """A bracket that is not closed keeps no quotes: it may begin a range, as in `ZRANGEBYLEX z ["a b" +`."""
    if len(word) == 1:
        return word
    spans = _bracketed(word)[::-1]
    pieces: list[_Piece] = []
    for piece in word:
        while spans and spans[-1].stop <= piece.start():
            spans.pop()
        if spans and piece.start() in spans[-1]:
            pieces.extend(_AS_TYPED.finditer(piece.string, piece.start(), piece.end()))
        else:
            pieces.append(piece)
    return pieces


def _refuse_json_with_blanks(line: str, words: list[list[_Piece]]) -> None:
    """Without a comma or a string, as in `SADD brackets [ ]`, the words are taken as they are."""
    for span in _bracketed(chain.from_iterable(words)):
        text = line[span.start : span.stop]
        if len(_words(text)) == 1 or not re.search('[,"]', text) or not _is_json(text):
            continue
        in_quotes = quoted(text.encode()) if "'" in text else f"'{text}'"
        shown = _shortened(in_quotes, _SHOWN_JSON_CHARACTERS)
        raise CommandError(f"JSON with spaces between its parts needs quotes around it: {shown}")


def _is_json(text: str) -> bool:
    try:
        msgspec.json.decode(text, type=msgspec.Raw)
    except (msgspec.DecodeError, UnicodeError, RecursionError):
        return False
    return True


def _loses_inner_quotes(word: list[_Piece], separator: str) -> bool:
    """Quotes are deliberate after `separator`, as in field:"a value", and where their kind changes: 'it'"'"'s'."""
    for first, second in pairwise(word):
        kinds = {first.lastgroup, second.lastgroup}
        if kinds not in ({"plain"}, {"single", "double"}) and not first.group().endswith(separator):
            return True
    return False


def _content(piece: _Piece) -> bytes:
    kind = piece.lastgroup
    assert kind is not None, "every alternative of the pattern has a name"
    content = piece[kind].encode("utf-8", "surrogateescape")
    return _ESCAPE.sub(_unescaped, content) if kind == "double" else content


def _unescaped(escape: re.Match[bytes]) -> bytes:
    return bytes.fromhex(escape[1].decode()) if escape[1] else _ESCAPED[escape[2]]


def _unbalanced(line: str, position: int) -> str:
    """The error for the unclosed quote at `position`."""
    hint = """ For an apostrophe, use double quotes: "it's".""" if line[position] == "'" else ""
    return f"the quote at column {position + 1} is not closed: {_shortened(line[position:], _SHOWN_CHARACTERS)}{hint}"


def _shortened(text: str, length: int) -> str:
    return text if len(text) <= length else f"{text[:length]}…"
