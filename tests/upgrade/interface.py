"""The released interface: all names that programs and scripts rely on, as plain data.

`python -m tests.upgrade.interface COMMIT` writes COMMIT.interface.json before a release. test_interface.py checks
that each later version still offers all of it. A Python name is recorded only if it is public: see public_names.py.
"""

import inspect
import json
import re
import sys
from enum import EnumType
from importlib import import_module

import typer

from tests.upgrade.public_names import public_names
from tests.upgrade.releases import HERE
from tfraft.cli.app import app
from tfraft.dashboard.metrics import METRICS
from tfraft.dashboard.openapi import description
from tfraft.resp.commands.registry import CONNECTION_COMMANDS
from tfraft.server.config.settings import ServeSettings
from tfraft.store.registry import COMMANDS

DOCUMENTED_MODULES = (
    "tfraft",
    "tfraft.adapters.state.backup_places",
    "tfraft.client.transaction",
    "tfraft.clusters.backup",
    "tfraft.clusters.restoring",
)


def interface():
    """All public names, sorted, so that two versions can be compared."""
    commands = [name.decode().upper() for name in (*CONNECTION_COMMANDS, *COMMANDS)]
    return {
        "python": {name: public_members_of(import_module(name)) for name in DOCUMENTED_MODULES},
        "command line": options_of(typer.main.get_command(app), "tf-raft"),
        "settings": sorted(inspect.signature(ServeSettings).parameters),
        "routes": {path: sorted(methods) for path, methods in sorted(description()["paths"].items())},
        "metrics": {name: kind for name, (kind, _) in sorted(METRICS.items())},
        "Redis commands": sorted({word for name in commands for word in (name, name.partition(" ")[0])}),
    }


def public_members_of(module):
    """Those of `members_of` that have been released, or are listed for the next release."""
    members = members_of(module)
    return {name: members[name] for name in members if f"{module.__name__}.{name}" in public_names()}


def members_of(module):
    """The functions and classes of a module with their parameters, and the members of the classes, without `_` ones."""
    own = [name for name, value in vars(module).items() if getattr(value, "__module__", None) == module.__name__]
    found = {}
    for name in sorted(getattr(module, "__all__", [name for name in own if not name.startswith("_")])):
        value = getattr(module, name)
        found[name] = parameters_of(value)
        if inspect.isclass(value):
            members = {
                member for base in value.__mro__[:-1] if base.__module__.startswith("tfraft") for member in vars(base)
            }
            for member in sorted(members):
                if not member.startswith("_"):
                    found[f"{name}.{member}"] = parameters_of(getattr(value, member, None))
    return found


def parameters_of(value):
    """For callables: [name, kind, whether it is optional] for each parameter."""
    if not callable(value) or isinstance(value, EnumType):  # Those of an enum depend on the version of Python.
        return None
    try:
        parameters = inspect.signature(value).parameters.values()
    except (TypeError, ValueError):
        return None
    return [[one.name, one.kind.name, one.default is not one.empty] for one in parameters]


def options_of(command, path):
    """The options and arguments of a command and of all its subcommands."""
    words = sorted(word for one in command.params for word in (*one.opts, *one.secondary_opts))
    found = {path: words}
    for name, below in sorted(getattr(command, "commands", {}).items()):
        found |= options_of(below, f"{path} {name}")
    return found


if __name__ == "__main__":
    text = re.sub(r"\n( {4,}| {3}(?=\]))", "", json.dumps(interface(), indent=1))  # One line for each name.
    HERE.joinpath(f"{sys.argv[1]}.interface.json").write_text(text + "\n")
