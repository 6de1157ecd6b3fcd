"""Decodes text from users in the encodings that common programs write, and quotes it without secrets.

On Windows, Notepad and PowerShell write UTF-16, or UTF-8 with a byte order mark, and end lines with CR LF. Otherwise,
parsers would complain about a character that no editor shows.

Users put secrets in the wrong place: a URL with a password instead of an address, or a key instead of the name of its
file. The error then goes to a log that many can read. So a message passes such input through `without_secrets` or
`quote`, and does so before the input is split or shortened: half of a URL no longer looks like one.

A secret can be anywhere in a URL, under any name, and can contain any delimiter. So no attempt is made to find it: of
a URL that may have one, only the scheme is shown.
"""

import codecs
import re
from typing import Final

import webencodings

from tfraft.errors import SettingError
from tfraft.support.sentences import shortened

UTF16_MARKS: Final = (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)

_KEEP_BYTES: Final = "surrogateescape"
_SHOWN_CHARACTERS: Final = 200
_MAY_HAVE_SECRET: Final = re.compile(
    r"""
      \w\w:/.*[@?\#;,=&]                  # A URL with more than a host and a path, also with a slash too few.
    | ://[^/\[:]*:(?!\d*(?:/|$))          # A password without a host after it.
    | https?://[^/]*/.                    # On the web, the path itself can be the token.
    | ^(?![./~]|\w:[\\/]).*:.*@           # A login without a scheme, unless the text starts like a path.
    | [?&,;][\w-]*(?:password|token|sig|signature)=  # As in host:6379,password=…
    """,
    re.VERBOSE | re.DOTALL | re.IGNORECASE,
)
_SCHEME: Final = re.compile(r"(?:[\w+]+::)*[\w+]+://")
"""The start of a URL. In fsspec, caches come before the scheme, as in simplecache::s3://."""
_BASE64: Final = re.compile(r"[A-Za-z0-9+/]{60,}")
"""A line of PEM has 64 such characters, and so has the shortest key."""


def text_of(data: bytes, errors: str = "strict") -> str:
    """The text in `data`, with LF as line ending. It is in UTF-8, unless a byte order mark says UTF-16.

    Raises ValueError, which names the line, for other encodings. `errors` is as in `bytes.decode`."""
    try:
        text: str = webencodings.decode(data, "utf-8", errors)[0]
    except UnicodeDecodeError as error:
        line = error.object.count(b"\n", 0, error.start) + 1
        found = f"{error.encoding.upper()} (byte 0x{error.object[error.start]:02x})"
        raise ValueError(f"line {line} is not in {found}: save the file in that encoding") from None
    return text.replace("\r\n", "\n").replace("\r", "\n")


def as_utf8(data: bytes) -> bytes:
    """`data` in UTF-8 without a byte order mark. Data without a mark are returned unchanged, even if they are no text.

    Raises SettingError if they are not valid in the encoding of their mark."""
    return Utf8Stream().feed(data, is_end=True)


class Utf8Stream:
    """`as_utf8` for data that arrive in pieces."""

    def __init__(self) -> None:
        self._decoder = webencodings.IncrementalDecoder("utf-8", _KEEP_BYTES)
        self._has_begun = False

    def feed(self, data: bytes, *, is_end: bool) -> bytes:
        """The next part of the text in UTF-8."""
        if data and not self._has_begun:
            self._has_begun = True
            if data[:1].isascii():  # Without a mark, the decoder would wait for three bytes, and hold back an Enter.
                data = codecs.BOM_UTF8 + data
        try:
            text: str = self._decoder.decode(data, is_end)
        except UnicodeDecodeError as error:
            raise SettingError(f"the input starts as UTF-16, but is cut off or damaged: {error.reason}") from None
        return text.encode("utf-8", _KEEP_BYTES)


def items_in(text: str) -> list[str]:
    """The items of a comma-separated list. A trailing comma, as left by scripts, is ignored. Other missing items become
    empty strings."""
    items = [part.strip() for part in text.split(",")]
    if len(items) > 1 and not items[-1]:
        items.pop()
    return items


def is_file_contents(text: str) -> bool:
    """Whether `text` looks like a key, a certificate or a file of users, either plain or in base64."""
    if "-----BEGIN" in text or "scrypt$" in text:
        return True
    # A long path or URL can consist of the same characters. But base64 has no file extension, and about 40 % of it are
    # capital letters.
    runs = [] if re.search(r"://|\.\w+\W*$", text) else _BASE64.findall(text)
    return any(len(run) / 4 < sum(map(str.isupper, run)) < len(run) * 3 / 4 for run in runs)


def without_secrets(text: str, given: str | None = None) -> str:
    """`text`, or only the scheme of its URL and an ellipsis, if it may have a secret or is the contents of a file.

    If `text` is a message that may quote the input `given`, pass that, too. Only that input is then hidden."""
    given = text if given is None else given
    if given.startswith("file://") or not (is_file_contents(given) or _MAY_HAVE_SECRET.search(given)):
        return text
    scheme = _SCHEME.match(given)
    secret = given[scheme.end() :] if scheme else given
    # A message may have it as it is, from `!r`, or as a path, which has no repeated or final slashes.
    for form in (secret, repr(secret)[1:-1], re.sub("/+", "/", secret).removesuffix("/")):
        for spelling in (form, form.lower(), form.upper()):  # The case changes where a keyword was expected.
            text = text.replace(spelling, "…")
    return text


def quote(given: object) -> str:
    """The `repr` of input from a user, for a message: without secrets, and shortened."""
    text = repr(without_secrets(given)) if isinstance(given, str) else without_secrets(repr(given))
    return shortened(text, _SHOWN_CHARACTERS)
