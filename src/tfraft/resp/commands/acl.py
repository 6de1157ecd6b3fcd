"""ACL: shows the users of this server. They are created and changed with `tf-raft user`."""

from tfraft.resp.authentication import DEFAULT_USER
from tfraft.resp.commands.declaration import ConnectionCommand, container
from tfraft.resp.state import ClientState, ServerState
from tfraft.store import replies


def names_of_users(server: ServerState) -> list[str]:
    """The names of the users that may log in, in order. Without users, only `default`."""
    return [DEFAULT_USER] if server.users is None else server.users.names()


def whoami(client: ClientState, args: list[bytes]) -> bytes:
    """ACL WHOAMI: return the user of this connection."""
    return replies.bulk(client.user_name.encode())


def users(client: ClientState, args: list[bytes]) -> bytes:
    """ACL USERS: return the names of all users."""
    return replies.array([replies.bulk(name.encode()) for name in names_of_users(client.server)])


COMMANDS = (
    container(
        "ACL",
        "A container for commands about users.",
        "server",
        (
            ConnectionCommand("ACL|WHOAMI", "ACL WHOAMI", "Return the user of this connection.", "server", whoami),
            ConnectionCommand("ACL|USERS", "ACL USERS", "Return the names of all users.", "server", users),
        ),
    ),
)
