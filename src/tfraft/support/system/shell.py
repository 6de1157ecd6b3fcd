"""Programs and command lines, as the shell of this system finds and reads them.

Windows has two shells. A command that we print puts double quotes around each word with a special character, which both
cmd and PowerShell accept. No common form exists for a quoted program name, or for a word in which one of the shells
would still expand something. Only in those cases do we look up which shell has started this process.
"""

import os
import re
import shlex
import shutil
import sys
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from tfraft.support.system.platforms import IS_WINDOWS

PROGRAM_SUFFIX: Final = ".exe" if IS_WINDOWS else ""
"""The ending that the name of a compiled program needs."""

_BATCH_SUFFIXES: Final = (".bat", ".cmd")
_PROGRAM_SUFFIXES: Final = (".com", ".exe", *_BATCH_SUFFIXES)
"""The files that Windows can start. PATHEXT also lists documents, such as .js."""
_PLAIN: Final = re.compile(r"(?!-[^-]*[.:])[\w./\\:+~-]+")
"""A word that needs no quotes. The lookahead excludes words such as -a.b, which PowerShell splits in two."""
_SPECIAL_IN_QUOTES: Final = re.compile(r'["“”„$`]|%.*%')
"""What PowerShell or cmd would still interpret inside double quotes."""
# A part of a word: text in single quotes, text in double quotes, a quote that is never closed, or unquoted text.
_WORD_PART: Final = re.compile(
    r"""(?<!\S)'(?P<single>[^']*)' | "(?P<double>[^"]*)" | (?P<open>"|(?<!\S)') | (?P<bare>[^\s"]+)""", re.VERBOSE
)
_INTERACTIVE_SHELLS: Final = frozenset(
    {"bash", "zsh", "fish", "pwsh", "powershell", "cmd", "csh", "tcsh", "ksh", "nu", "elvish", "xonsh"}
)
"""Without sh and dash, which usually run a script or a Makefile for the user's own shell."""


class Shell(NamedTuple):
    """A shell: its name, such as bash or pwsh, and the program that starts it."""

    name: str
    program: str


def which(program: str) -> str | None:
    """The path of a program. On Windows, `shutil.which` is not used: it searches the current directory, where it could
    take a student's file node.js or node.exe for the program `node`."""
    if not IS_WINDOWS:
        return shutil.which(program)
    names = [program + suffix for suffix in _PROGRAM_SUFFIXES]
    if program.lower().endswith(_PROGRAM_SUFFIXES):
        names = [program]
    if os.path.dirname(program):
        folders = [os.curdir]
    else:
        entries = (entry.strip('"') for entry in os.get_exec_path())
        folders = [entry for entry in entries if os.path.isabs(entry)]
    paths = (os.path.join(folder, name) for folder in folders for name in names)
    return next((os.path.abspath(path) for path in paths if os.path.isfile(path)), None)


def process_arguments(words: Sequence[str]) -> Sequence[str]:
    """What `subprocess` needs to start the program that `which` finds, with exactly these arguments."""
    if not IS_WINDOWS:
        return words
    found = [which(words[0]) or words[0], *words[1:]]
    if not found[0].lower().endswith(_BATCH_SUFFIXES):
        return found
    # cmd runs such a file, and `subprocess` would not protect a character such as & from it.
    line = " ".join(map(_for_cmd, found))
    return f'"{os.environ["COMSPEC"]}" /d /s /c "{line}"'


def split_command(command: str) -> list[str]:
    """The words of a command that is the value of an option. Raises ValueError if a quote is not closed."""
    return split_on_windows(command) if IS_WINDOWS else shlex.split(command)


def split_on_windows(command: str) -> list[str]:
    """Split `command` into words. A backslash is an ordinary character, and so is an apostrophe inside a word, as in
    C:\\Users\\O'Brien."""
    words: list[str] = []
    end = -1
    for part in _WORD_PART.finditer(command):
        if part.lastgroup == "open":
            raise ValueError("No closing quotation")
        if part.start() != end:
            words.append("")
        words[-1] += part[part.lastgroup or 0]
        end = part.end()
    return words


def nested_command(command: str) -> str:
    """The same command for `split_command`, in the form that best survives as one word of another command."""
    if IS_WINDOWS and '"' in command and "'" not in command:
        words = split_on_windows(command)
        return " ".join(word if re.fullmatch(r'[^\s"]+', word) else f"'{word}'" for word in words)
    return command


def quoted(word: str) -> str:
    """An argument as the user has to type it."""
    if not IS_WINDOWS:
        return shlex.quote(word)
    if _SPECIAL_IN_QUOTES.search(word) and _is_in_powershell():
        return _for_powershell(word)
    return _for_cmd(word)


def command_line(words: Sequence[str]) -> str:
    """A program and its arguments, as the user has to type them."""
    if not IS_WINDOWS:
        return shlex.join(words)
    program = words[0].replace("/", "\\")  # To cmd, a slash begins an option.
    line = " ".join(map(quoted, (program, *words[1:])))
    if not _PLAIN.fullmatch(program) and _is_in_powershell():
        return f"& {line}"  # Without this operator, a word in quotes is only a string.
    return line


def with_input_from(file: str, words: Sequence[str]) -> str:
    """The command line for a program that reads this file as its standard input. PowerShell has no `<`."""
    if IS_WINDOWS:
        return f"type {quoted(os.path.normpath(file))} | {command_line(words)}"
    return f"{command_line(words)} < {quoted(file)}"


def _for_cmd(word: str) -> str:
    if _PLAIN.fullmatch(word):
        return word
    if word.count("%") > 1:  # Quotes do not protect %NAME%. A caret does, but only outside of them.
        return "^%".join(_in_double_quotes(part) if part else "" for part in word.split("%"))
    return _in_double_quotes(word)


def _in_double_quotes(text: str) -> str:
    """Backslashes are doubled before a quote, as in "Parsing C command-line arguments" of Microsoft's manual."""
    escaped = re.sub(r'(\\+)(?="|\Z)', r"\1\1", text).replace('"', '""')
    return f'"{escaped}"'


def _for_powershell(word: str) -> str:
    escaped = re.sub("['\u2018-\u201b]", r"\g<0>\g<0>", word)  # Typographic quotes count, too.
    return f"'{escaped}'"


def _is_in_powershell() -> bool:
    """Whether the nearest shell among the parents is PowerShell. A cmd that only runs a batch file does not count."""
    import psutil

    with suppress(psutil.Error, OSError):
        for parent in psutil.Process().parents():
            name = parent.name().lower()
            if name in ("powershell.exe", "pwsh.exe"):
                return True
            if name == "cmd.exe" and "/c" not in map(str.lower, parent.cmdline()):
                return False
    return False


def current_shell() -> Shell | None:
    """The nearest shell among the parents of this process, or else the one in SHELL; None if there is neither.

    SHELL alone is not enough: it names the login shell, also after the user has started another one."""
    import psutil

    with suppress(psutil.Error, OSError):
        for parent in psutil.Process().parents():
            name = parent.name().lower().removesuffix(".exe")
            if name in _INTERACTIVE_SHELLS:
                return Shell(name, parent.exe() or name)
    program = os.environ.get("SHELL")
    return Shell(Path(program).stem, program) if program else None


def bash_version(program: str) -> tuple[int, int] | None:
    """The major and the minor version of this bash; None if it does not run, or does not report them."""
    import subprocess

    try:
        printed = subprocess.run([program, "--version"], capture_output=True, check=False).stdout
    except OSError:
        return None
    found = re.search(rb"([0-9]+)\.([0-9]+)\.[0-9]+", printed)
    return (int(found[1]), int(found[2])) if found else None


def activation_command() -> str:
    """The command that gives a new terminal the programs of this virtual environment; empty without one."""
    if IS_WINDOWS:
        script = Path(sys.prefix, "Scripts", "activate.bat")
        command = f'cmd /k call "{script}"'  # This also works in PowerShell, which may refuse Activate.ps1.
    else:
        script = Path(sys.prefix, "bin", "activate")
        command = f". {quoted(str(script))}"
    return command if script.exists() else ""
