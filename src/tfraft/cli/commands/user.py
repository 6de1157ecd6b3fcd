"""The command `user`: manages the file of users that `tf-raft serve --users` reads."""

from pathlib import Path
from typing import Annotated, Final

import typer

from tfraft.cli.commands.verbs import AsJson
from tfraft.errors import SettingError

_USERS: Final = "users.toml"

File = Annotated[str, typer.Option("--users", metavar="FILE", envvar="TFRAFT_USERS", help="The file of users.")]
Name = Annotated[str, typer.Argument(metavar="NAME")]

_EPILOG = """
\b
Examples:
  tf-raft user add ada --role admin                 asks for the password
  tf-raft user add web --role write < web.secret    reads it from the first line of standard input
  tf-raft serve --users users.toml …

\b
Running servers reload the file when it changes. Each server needs its own copy: copy it to every machine.
"""


def add_users(app: typer.Typer) -> None:
    """Add the command and its subcommands to `app`."""
    group = typer.Typer(rich_markup_mode=None, no_args_is_help=True, help="Manage the users who may log in.")
    group.command(name="add", epilog=_EPILOG)(add_command)
    group.command(name="remove")(remove_command)
    group.command(name="list")(list_command)
    app.add_typer(group, name="user")


def add_command(
    name: Name,
    role: Annotated[
        str,
        typer.Option(
            "--role",
            metavar="read|write|admin",
            help="read: read the store and the status. write: also write to the store. admin: everything.",
        ),
    ],
    users: File = _USERS,
) -> int:
    """Add a user, or change the role and password of one."""
    from tfraft.cli.passwords import new_password
    from tfraft.clusters.server.user_file import edit_users
    from tfraft.security.passwords import hash_password
    from tfraft.security.rank import ROLES
    from tfraft.security.users import User, checked_name

    checked_name(name)
    if role not in ROLES:
        raise SettingError(f"{role!r} is not a role. Choose {', '.join(ROLES)}")
    with edit_users(Path(users)) as all_users:
        all_users[name] = User(name, ROLES[role], hash_password(new_password(name)))
    return _print(f"{name} may {role}: {users}")


def remove_command(name: Name, users: File = _USERS) -> int:
    """Remove a user; existing logins end within seconds."""
    from tfraft.clusters.server.user_file import edit_users

    with edit_users(Path(users)) as all_users:
        if all_users.pop(name, None) is None:
            raise SettingError(f"there is no user {name!r} in {users}")
    return _print(f"{name} was removed from {users}")


def list_command(users: File = _USERS, as_json: AsJson = False) -> int:
    """List all users with their roles."""
    from tfraft.cli.output.results import print_result
    from tfraft.security.users import read_users

    roles = {name: user.rank.name.lower() for name, user in sorted(read_users(Path(users)).items())}
    print_result(roles, [f"{name:<20} {role}" for name, role in roles.items()], as_json=as_json)
    return 0


def _print(line: str) -> int:
    from tfraft.cli.output.results import print_line

    print_line(line)
    return 0
