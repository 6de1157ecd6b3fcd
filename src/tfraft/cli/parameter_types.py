"""The types of options and arguments that click lacks: paths that may begin with `~`, and keywords in any case."""

from typing import TYPE_CHECKING, Final

import click

from tfraft.server.config.user_paths import with_home

if TYPE_CHECKING:
    from click.shell_completion import CompletionItem


class _Path(click.ParamType[str]):
    """Unlike `click.Path`, it checks nothing: the value may be a URL, and the commands explain unusable files."""

    name = "path"

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> str:
        return with_home(value)

    def shell_complete(self, ctx: click.Context, param: click.Parameter, incomplete: str) -> "list[CompletionItem]":
        return click.Path().shell_complete(ctx, param, incomplete)


class _Keyword(click.ParamType[str]):
    """Unlike `click.Choice`, it checks nothing: the value may be a list, and the commands explain unknown words."""

    name = "keyword"

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> str:
        return value.lower()


PATH: Final = _Path()
"""Text in which a leading `~` is the home directory. TAB offers the names of files.

A value that only begins with a file name, such as FILE:CLASS, takes `shell_complete=PATH.shell_complete` instead."""

KEYWORD: Final = _Keyword()
"""Text that the command gets in lower case."""
