"""TAB completion of `tf-raft` in a shell. That of our own prompt is in `prompt/completion.py`.

The shell loads a script, which click writes. At each TAB, that script runs `tf-raft` with the variable `REQUEST`, and
offers the words that it prints.
"""

import os
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any, Final

import click

from tfraft.errors import SettingError
from tfraft.support.system.shell import Shell, bash_version, current_shell

REQUEST: Final = "_TF_RAFT_COMPLETE"

_SHELLS: Final = ("bash", "zsh", "fish")
_OLDEST_BASH: Final = (4, 4)
"""Click's script uses `complete -o nosort`. An older bash would print an error in each new terminal."""

_BASH_SCRIPT: Final = ".bash_completions/tf-raft.sh"

_FILE_COMPLETION: Final = {
    "bash": "compopt -o default tf-raft\n",
    "fish": """
complete --command tf-raft --force-files --condition "string match -qr '^~|=' -- (commandline -ct)"
""",
}
"""Lets the shell itself complete words such as ~/demo and --data=demo, for which click's script finds no files."""


def answer(command: click.Command, request: str) -> int:
    """Print the completions that a shell asks for; returns the exit code.

    Prints nothing for a request in an unknown form, since the script that has sent it may execute our output."""
    from click.shell_completion import shell_complete

    return shell_complete(command, {}, "tf-raft", REQUEST, request)


def completion_options[F: Callable[..., Any]](function: F) -> F:
    """Add `--install-completion` and `--show-completion` to the main command."""
    action = partial(click.option, is_flag=True, expose_value=False)
    install_option = action(
        "--install-completion", callback=_install_and_exit, help="Install completion for the current shell."
    )
    show_option = action(
        "--show-completion",
        callback=_show_and_exit,
        help="Show completion for the current shell, to copy it or customize the installation.",
    )
    return install_option(show_option(function))


def _show_and_exit(context: click.Context, option: click.Parameter, is_given: bool) -> None:
    if is_given and not context.resilient_parsing:
        click.echo(_script(context.command, _supported_shell()), nl=False)
        context.exit()


def _install_and_exit(context: click.Context, option: click.Parameter, is_given: bool) -> None:
    if is_given and not context.resilient_parsing:
        shell = _supported_shell()
        try:
            path = _install(shell, _script(context.command, shell))
        except OSError as error:
            raise SettingError(
                f"{error.filename or 'the script'} cannot be written: {error.strerror}",
                remedy="tf-raft --show-completion prints the script",
            ) from None
        click.echo(f"{shell.name} completion installed in {path}")
        click.echo("Completion will take effect once you restart the terminal")
        context.exit()


def _supported_shell() -> Shell:
    """The user's shell. Raises SettingError if we have no completion for it."""
    shell = current_shell()
    if shell is None:
        raise SettingError("TAB completion is only for bash, zsh and fish: run this command in one of them")
    if shell.name not in _SHELLS:
        raise SettingError(f"TAB completion is only for bash, zsh and fish, not for {shell.name}")
    if shell.name == "bash":
        version = bash_version(shell.program)
        if version is not None and version < _OLDEST_BASH:
            major, minor = version
            raise SettingError(
                f"TAB completion needs bash 4.4 or later, and {shell.program} is {major}.{minor}: "
                "use a newer bash, zsh or fish"
            )
    return shell


def _script(command: click.Command, shell: Shell) -> str:
    from click.shell_completion import get_completion_class

    completion_class = get_completion_class(shell.name)
    assert completion_class is not None
    script = completion_class(command, {}, "tf-raft", REQUEST).source()
    return script + _FILE_COMPLETION.get(shell.name, "")


def _install(shell: Shell, script: str) -> Path:
    """Write the script, replacing an earlier one, and make the shell load it. Returns the path of the script."""
    home = Path.home()
    if shell.name == "bash":
        path = home / _BASH_SCRIPT
        _write(path, script)
        _add_line(home / ".bashrc", f"source ~/{_BASH_SCRIPT}", unless_present=_BASH_SCRIPT)
    elif shell.name == "zsh":
        path = home / ".zfunc/_tf-raft"
        _write(path, script)
        line = "fpath+=~/.zfunc; autoload -Uz compinit; compinit"
        _add_line(Path(os.environ.get("ZDOTDIR") or home, ".zshrc"), line, unless_present=line)
    else:
        path = Path(os.environ.get("XDG_CONFIG_HOME") or home / ".config", "fish/completions/tf-raft.fish")
        _write(path, script)  # Fish looks there without being configured.
    return path


def _write(path: Path, script: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(script, "utf-8", newline="\n")


def _add_line(startup_file: Path, line: str, *, unless_present: str) -> None:
    """Append `line`, unless the file has the text `unless_present` outside of comments.

    The file is never decoded or rewritten: it may have any encoding, and may be a link into the user's dotfiles."""
    lines = startup_file.read_bytes().splitlines() if startup_file.exists() else []
    commands = [one for one in lines if not one.lstrip().startswith(b"#")]
    if not any(unless_present.encode() in command for command in commands):
        with startup_file.open("ab") as file:
            file.write(f"\n{line}\n".encode())  # The last line may lack its newline.
