"""Reads passwords from the terminal or a file, never from arguments, which every user of the machine can see."""

import os
import signal
import sys
from getpass import getpass
from pathlib import Path

from tfraft.adapters.security.secret_files import read_secret
from tfraft.errors import SettingError
from tfraft.support.system.console import can_ask_for_password, is_terminal
from tfraft.support.user_text import Utf8Stream, as_utf8


def password_of(user: str, file: str | None) -> bytes:
    """The password of `user`: the first line of `file`, or typed. Raises SettingError if there is neither."""
    if file is not None:
        try:
            os.stat(file)
        except OSError as error:  # The message must not have the name: it may be the password itself.
            problem = f"the file with the password of {user} cannot be read: {error.strerror}"
            raise SettingError(problem, remedy="give the name of a file, not the password") from None
        return _first_line(file, read_secret(Path(file)))
    if not can_ask_for_password():
        raise SettingError(
            f"{user} needs a password, and there is no terminal to enter it", remedy="--password-file FILE"
        )
    return _prompt(f"password of {user}: ")


def new_password(user: str) -> bytes:
    """A new password for `user`: typed twice, or the first line of standard input if that is no terminal.

    Raises SettingError for an empty one, or two that differ."""
    if is_terminal(sys.stdin):
        password = _prompt(f"new password of {user}: ")
        if password != _prompt("repeat the password: "):
            raise SettingError("the passwords differ; nothing was changed")
    else:
        password = _first_line_of_input()
    if not password:
        raise SettingError("the password is empty; nothing was changed")
    return password


def _first_line(file: str, data: bytes) -> bytes:
    try:
        return as_utf8(data).split(b"\n", 1)[0].rstrip(b"\r")
    except SettingError as error:
        raise SettingError(f"{file} does not contain a password: {error}") from None


def _first_line_of_input() -> bytes:
    """Reads only one line, since the writer may keep the pipe open."""
    text = Utf8Stream()
    line = b""
    while b"\n" not in line:
        data = sys.stdin.buffer.readline()
        line += text.feed(data, is_end=not data)
        if not data:
            break
    return line.split(b"\n", 1)[0].rstrip(b"\r")


def _prompt(question: str) -> bytes:
    """Let Ctrl-C raise an exception: if it ended the process at once, the terminal would remain without echo."""
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        return os.fsencode(getpass(question))
    finally:
        signal.signal(signal.SIGINT, before)
