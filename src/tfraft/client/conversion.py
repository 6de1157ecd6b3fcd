"""Converts Python values to the words of a command (its name and arguments, as bytes), and RESP3 replies to values."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any, Final

from tfraft.client.retry import WriteOutcome, verdict_of_error
from tfraft.errors import CommandError, ResultUnknown

type Text = str | bytes
"""A key or a name; str is encoded as UTF-8."""
type Word = str | bytes | int | float | memoryview
"""A value; numbers are sent as digits."""
type Several = Text | Iterable[Word]
"""One word, or several as a list: redis-py accepts f("a", "b") as well as f(["a", "b"])."""
type Pairs = Mapping[Any, Word]
"""A mapping from names to values. The names are `Text`, but type checkers would then reject a dict that mixes types."""

SPLIT_ADVICE: Final = "If the commands need not be atomic, use pipeline(transaction=False)."
"""Ends the errors for a transaction that is too large."""
_ALLOWED_TYPES: Final = "str, bytes, int or float"
_FORMAT_BYTES: Final = len(b"txt:")
"""The length of the format prefix of a RESP3 verbatim string."""


class LostReply(ResultUnknown, CommandError):
    """Replaces a result that cannot be returned. It is a `CommandError`, like all errors of a transaction."""


def words_of(words: Iterable[Word]) -> list[bytes]:
    """Encode the words. Raises CommandError for other types, such as None, and for bool, which Redis does not have."""
    return [word if type(word) is bytes else _bytes_of(word) for word in words]


def pairs_of(pairs: Pairs) -> list[Word]:
    """Names and values as an alternating list."""
    return [word for pair in pairs.items() for word in pair]


def each_of(first: Several | Word, rest: Iterable[Word] = ()) -> list[Word]:
    """The words of f("a", "b") or f(["a", "b"])."""
    is_one = isinstance(first, str | bytes | memoryview) or not isinstance(first, Iterable)
    several: Any = [first] if is_one else first
    return [*several, *rest]


def decode_bytes(value: Any) -> Any:
    """Decode all bytes in `value`, also in nested values. Raises UnicodeDecodeError if they are not UTF-8."""
    match value:
        case bytes():
            return value.decode()
        case dict():
            return {decode_bytes(name): decode_bytes(item) for name, item in value.items()}
        case list() | tuple() | set():
            return type(value)(map(decode_bytes, value))
        case _:
            return value


def _bytes_of(word: Word | bytearray) -> bytes:
    match word:
        case str():
            try:
                return word.encode()
            except UnicodeEncodeError as error:
                raise CommandError(f"an argument of a command must be Unicode text or bytes: {error}") from None
        case bytes():
            return word
        case bool():
            raise CommandError(
                f"an argument of a command must be {_ALLOWED_TYPES}, not {word}: use 1 and 0, or your own strings"
            )
        case int():
            return b"%d" % word
        case float():
            return repr(word).encode()
        case memoryview() | bytearray():
            return bytes(word)
        case _:
            raise CommandError(f"an argument of a command must be {_ALLOWED_TYPES}, not {type(word).__name__}")


def value_of(reply: bytes) -> Any:
    """The Python value of one complete RESP3 reply: None, bytes, int, float, bool, list, dict, set or CommandError.

    A set with members that are not bytes becomes a list."""
    kind = reply[:1]
    if kind == b"$":  # Fast path: parsing the most frequent replies here is cheaper than creating a reader.
        return reply[reply.index(b"\n") + 1 : -2]
    if kind == b"+":
        return reply[1:-2]
    if kind == b":":
        return int(reply[1:])
    value = _read(reply)
    if kind == b"~" and all(isinstance(member, bytes) for member in value):
        return set(value)
    return value


def result_in(reply: bytes) -> Any:
    """Like `value_of`, but raises an error reply as CommandError."""
    return or_raise(value_of(reply))


def or_raise(value: Any) -> Any:
    """Return `value`, or raise it if it is an error."""
    if isinstance(value, CommandError):
        raise value
    return value


def of_transaction(values: list[Any]) -> list[Any]:
    """The results of a transaction, with `LostReply` for those that were too large."""
    results = []
    for value in values:
        if isinstance(value, CommandError) and verdict_of_error(value, is_atomic=True) is WriteOutcome.EXECUTED:
            cause = f"the results are too large. {SPLIT_ADVICE}"
            results.append(LostReply(f"the transaction was executed, but this result is lost: {cause}"))
        else:
            results.append(value)
    return results


def value_of_reply(reply: bytes) -> Any:
    """The value of one complete reply, parsed in Python. A set becomes a list, as with hiredis."""
    value, _ = _value_at(reply, 0)
    return value


def _value_at(reply: bytes, start: int) -> tuple[Any, int]:
    """The value that begins at `start`, and where it ends."""
    line_end = reply.index(b"\r\n", start)
    line = reply[start + 1 : line_end]
    end = line_end + 2
    match chr(reply[start]):
        case "$" | "=" as kind:  # Bulk string or verbatim string.
            begin = end + (_FORMAT_BYTES if kind == "=" else 0)
            end += int(line)
            return reply[begin:end], end + 2
        case "*" | "~" | ">":  # Array, set or push.
            return _values_at(reply, end, int(line))
        case "%":  # Map.
            values, end = _values_at(reply, end, 2 * int(line))
            return dict(zip(values[::2], values[1::2], strict=True)), end
        case ":":
            return int(line), end
        case ",":
            return float(line), end
        case "#":
            return line == b"t", end
        case "_":
            return None, end
        case "-":
            return CommandError(line.decode(errors="replace")), end
        case _:  # Simple string or big number.
            return line, end


def _values_at(reply: bytes, start: int, count: int) -> tuple[list[Any], int]:
    values = []
    for _ in range(count):
        value, start = _value_at(reply, start)
        values.append(value)
    return values, start


def _fastest_reader() -> Callable[[bytes], Any]:
    """A function that parses a reply with hiredis, or in Python if hiredis is not available, as in web browsers."""
    try:
        import hiredis
    except ModuleNotFoundError:
        return value_of_reply

    def read(reply: bytes) -> Any:
        reader = hiredis.Reader(replyError=CommandError)
        reader.feed(reply)
        return reader.gets()

    return read


_read: Final = _fastest_reader()
