"""Files of Redis commands: in RESP, as for `redis-cli --pipe` and in our exports, or one per line as typed."""

from collections.abc import Iterable, Iterator
from itertools import takewhile
from os import SEEK_CUR
from typing import Final, NamedTuple, NoReturn

from tfraft.errors import CommandError, DataError
from tfraft.resp.limits import RespLimits
from tfraft.resp.protocol.framing import split_inline
from tfraft.resp.protocol.reading import RequestReader
from tfraft.store import registry
from tfraft.store.command import Command
from tfraft.store.selection import DATABASES
from tfraft.support.terminal.escapes import quoted
from tfraft.tools.import_export.endpoint import Endpoint
from tfraft.tools.import_export.export_marks import MarkChecker
from tfraft.tools.import_export.local_files import InputFile
from tfraft.tools.import_export.parts import Words, in_resp
from tfraft.tools.import_export.transfer import BATCH_COMMANDS, MoveObserver, batches_of, exchange

_MAX_LINE_BYTES: Final = 4 * registry.MAX_COMMAND_BYTES
"""In a typed line, one byte can take four characters: a backslash, an x and two digits."""
_PIECE_BYTES: Final = 256 * 1024
_WITHOUT_EFFECT: Final = frozenset(b"MULTI EXEC PING ECHO AUTH HELLO QUIT EXIT SAVE BGSAVE".split())
"""Commands that a file may contain, but that an import skips."""
_NOT_FOR_REPLACE: Final = ("FLUSHALL", "FLUSHDB", "SWAPDB", "MOVE", "COPY")
"""Commands that can change keys which their arguments do not name."""
_ONLY_CHANGING: Final = frozenset(
    {"LPUSHX", "RPUSHX", "LINSERT", "LSET", "XSETID", "XGROUP CREATECONSUMER"}
    | {"HEXPIRE", "HPEXPIRE", "HEXPIREAT", "HPEXPIREAT"}
)
"""Commands that add data, but never create a key."""
_IF_IT_EXISTS: Final = frozenset([b"XX", b"FXX", b"IFEQ", b"IFDEQ", b"NOMKSTREAM"])
"""Options that make a command change a key only if it already exists."""


class _FileWrite(NamedTuple):
    """A write in the file, with the number of its line and the database that is selected there."""

    line: int
    database: int
    words: Words

    @property
    def size_bytes(self) -> int:
        return sum(map(len, self.words))


class CommandFile:
    """The commands in a file, which can be read repeatedly. Methods raise DataError, naming the line, if it is invalid.

    Errors never quote arguments, which may be passwords."""

    def __init__(self, source: InputFile) -> None:
        self._source = source
        self._file = source.file
        self._version = source.version()
        self._line = 0
        self.has_end_mark = False
        """Set by `check`: whether the file has the end mark of an export. Without it, the file may be cut off."""
        self.writes_keys = False
        """Set by `check`: whether the file writes keys, and not only function libraries and scripts."""

    def check(self, observer: MoveObserver, *, replaces: bool) -> int:
        """Read the whole file, and return the number of its writes."""
        count = 0
        for write, command in self._writes(self._check_complete(self._commands())):
            if replaces and command.name in _NOT_FOR_REPLACE:
                self._refuse(write.line, f"{command.name} can change other keys, so it cannot be used with --replace")
            try:
                registry.check_limits(write.words)
            except CommandError as error:
                self._refuse(write.line, str(error))
            count += 1
            if not command.name.startswith(("FUNCTION ", "SCRIPT ")):
                self.writes_keys = True
            if count % BATCH_COMMANDS == 0:
                observer.progress("commands checked", count, None)
        if not count and not self.has_end_mark:
            raise DataError(f"{self._source.name} has no commands that write")
        return count

    @property
    def ends_its_line(self) -> bool:
        """After `check`, whether the last line is known to be complete."""
        return self.has_end_mark or self._source.end(1) in b"\r\n"

    def commands(self) -> Iterator[Words]:
        """All commands, supported or not."""
        return (words for _, words in self._commands())

    def delete_keys(self, target: Endpoint) -> None:
        """Delete the keys that the file creates, so that commands such as RPUSH have the same result each time."""
        deletions = (
            _FileWrite(write.line, write.database, [b"DEL", key])
            for write, command in self._writes(self._commands())
            for key in _created_by(command, write.words)
        )
        for _ in exchange(target, batches_of(deletions, lambda write: [write.words]), writes=True):
            pass

    def execute(self, target: Endpoint, total: int, observer: MoveObserver) -> int:
        """Execute the writes in order, and report each one that fails. Returns the number of successful writes."""
        done = 0
        writes = (write for write, _ in self._writes(self._commands()))
        for batch, replies in exchange(target, batches_of(writes, lambda write: [write.words]), writes=True):
            for write, reply in zip(batch, replies, strict=True):
                if isinstance(reply, CommandError):
                    observer.not_carried(f"line {write.line}", str(reply))
                else:
                    done += 1
            observer.progress("commands executed", done, total)
        return done

    def _check_complete(self, commands: Iterable[tuple[int, Words]]) -> Iterator[tuple[int, Words]]:
        """Yield `commands` unchanged, and raise DataError at any sign that some are missing."""
        marks = MarkChecker()
        multi_line = 0  # The line of the MULTI that is open; 0 outside a transaction.
        for line, words in commands:
            try:
                marks.add(words)
            except DataError as error:
                self._refuse(line, error.reason, error.remedy)
            name = words[0].upper() if len(words) == 1 else None
            if name == b"MULTI":
                if multi_line:
                    break  # The earlier MULTI has no EXEC, which is reported below.
                multi_line = line
            elif name == b"EXEC":
                if not multi_line:
                    self._refuse(line, "EXEC has no MULTI, so the start of the transaction is missing")
                multi_line = 0
            yield line, words
        if multi_line:
            self._refuse(multi_line, "MULTI has no EXEC, so the transaction is cut off")
        try:
            marks.finish()
        except DataError as error:
            self._refuse(self._line, str(error))
        self.has_end_mark = marks.has_just_ended
        # Editors often leave out the last line ending. But in a pipe, it is a sign that the writing program has failed.
        if self._source.is_from_pipe and not self.ends_its_line:
            self._refuse(self._line, "the pipe ends within this line", "if it is whole, add a line ending")

    def _writes(self, commands: Iterable[tuple[int, Words]]) -> Iterator[tuple[_FileWrite, Command]]:
        """The writes among `commands`, each with its declaration. Follows SELECT, and refuses unknown commands."""
        database = 0
        for line, words in commands:
            command = registry.resolve(words)
            if isinstance(command, Command) and not command.internal:
                if command.is_write(words):
                    yield _FileWrite(line, database, words), command
            elif (name := words[0].upper()) == b"SELECT":
                if len(words) != 2 or words[1] not in [b"%d" % number for number in range(DATABASES)]:
                    self._refuse(line, f"SELECT needs a database from 0 to {DATABASES - 1}")
                database = int(words[1])
            elif name not in _WITHOUT_EFFECT:
                found = registry.find(words)
                if found is None or found.internal:
                    self._refuse(line, f"{quoted(words[0][:20])} is not a command for data that tf-raft supports")
                self._refuse(line, f"wrong number of arguments: {found.usage}")

    def _commands(self) -> Iterator[tuple[int, Words]]:
        """All commands, each with the number of its first line."""
        self._file.seek(0)
        self._line = 0
        while self._file.read(1):
            start = self._file.seek(-1, SEEK_CUR)
            yield from self._regular_commands(start)
            if self._file.tell() == start:
                yield from self._any_commands(start + _PIECE_BYTES)
        if self._source.version() != self._version:
            raise DataError(f"{self._source.name} was written to while it was read")

    def _regular_commands(self, start: int) -> Iterator[tuple[int, Words]]:
        """The fast path: yield the commands of the next piece if all are in standard RESP, and otherwise nothing.

        It is three times faster than `_any_commands`."""
        piece = self._file.read(_PIECE_BYTES)
        commands = RequestReader(RespLimits()).feed(piece) if piece.startswith(b"*") else []
        texts = list(map(in_resp, commands))
        if not piece.startswith(b"".join(texts)):
            commands = []
            texts = []
        self._file.seek(start + sum(map(len, texts)))
        for words, text in zip(commands, texts, strict=True):
            yield self._line + 1, words
            self._line += text.count(b"\n")

    def _any_commands(self, end: int) -> Iterator[tuple[int, Words]]:
        """The slow path: the commands in any form that start before the position `end`."""
        while self._file.tell() < end:
            text = self._file.readline(_MAX_LINE_BYTES)
            if not text:
                return
            if text.startswith(b"*"):
                self._line += 1
                line = self._line
                words = self._array(text)
                if words:
                    yield line, words
                continue
            if len(text) == _MAX_LINE_BYTES:
                self._refuse(self._line + 1, f"a line may have at most {_MAX_LINE_BYTES:,} bytes")
            for typed in text.splitlines():  # Lines can also end with CR alone.
                self._line += 1
                if b"\0" in typed:  # The parser would stop there. A crash can leave zeros at the end of a file.
                    self._refuse(self._line, "a zero byte, so the file is damaged", 'in an argument, write "\\x00"')
                found = [] if typed.lstrip().startswith(b"#") else split_inline(typed)
                if found is None:
                    self._refuse(self._line, "a quote is not closed, or not followed by a space")
                if found:
                    yield self._line, found

    def _array(self, header: bytes) -> Words:
        """The words of a command in RESP. If its first line ends with LF instead of CR LF, all lines must."""
        ending = b"\r\n" if header.endswith(b"\r\n") else b"\n"
        file = self._file
        words = []
        left_bytes = registry.MAX_COMMAND_BYTES
        if not header[1:20].rstrip().isdigit():
            self._refuse(self._line, "expected the number of arguments after *")
        for _ in range(int(header[1:20])):
            text = file.readline(32)
            if not text.startswith(b"$") or not text[1:].rstrip().isdigit():
                self._refuse(self._line + 1, "expected $ and a length" if text else "the file ends within a command")
            size = int(text[1:])
            left_bytes -= size
            if left_bytes < 0:
                self._refuse(self._line + 1, f"a command may have at most {registry.MAX_COMMAND_BYTES:,} bytes")
            word = file.read(size)
            end = file.read(len(ending))
            if len(word) < size:
                self._refuse(self._line + 2, "the file ends within a command")
            if end and end != ending:
                self._refuse(self._line + 2, f"the argument does not have the announced {size:,} bytes")
            self._line += 2 + word.count(b"\n")
            words.append(word)
        return words

    def _refuse(self, line: int, problem: str, remedy: str = "") -> NoReturn:
        raise DataError(f"{self._source.name}, line {line}: {problem}", remedy=remedy)


def _created_by(command: Command, words: Words) -> list[bytes]:
    """The keys that a command creates if they are missing. What a script does with its keys is not known."""
    # "denyoom" is the flag of Redis for commands that can add data.
    adds = "denyoom" in command.flags or command.name in ("SMOVE", "RENAME", "RENAMENX")
    if not adds or command.name in _ONLY_CHANGING or _needs_its_key(command.name, words):
        return []
    return [key for key, access in command.keys_with_access(words) if "insert" in access or "update" in access]


def _needs_its_key(name: str, words: Words) -> bool:
    """Whether the options of a command keep it from creating its key."""
    match name:
        case "SET":
            return any(word.upper() in _IF_IT_EXISTS for word in words[3:])
        case "ZADD" | "GEOADD" | "HSETEX" | "XADD":
            options = takewhile(bytes.isalpha, words[2:])
            return any(option.upper() in _IF_IT_EXISTS for option in options)
        case "XGROUP CREATE":
            return not any(word.upper() == b"MKSTREAM" for word in words[5:])
        case _:
            return False
