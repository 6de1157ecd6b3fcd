"""Authenticates the connections of a server that has users.

Until a connection has logged in, it may run only a few commands."""

import asyncio
from collections.abc import Callable
from typing import Final

from tfraft.adapters.security.login import Login
from tfraft.adapters.security.rank import Rank
from tfraft.adapters.security.users import User, Users
from tfraft.errors import Overloaded
from tfraft.resp.reply_queue import ReplyQueue
from tfraft.store.failures import CommandFailed

DEFAULT_USER: Final = "default"
"""The user for AUTH with only a password, and for all connections if the server has no users."""

WRONG_PASSWORD: Final = b"WRONGPASS invalid username-password pair or user is disabled."


class Authentication:
    """The login state of the connection from `address`. `user` is None until the connection has logged in.

    When a password check ends, `queue.on_change` is called, and then `on_checked`."""

    __slots__ = ("_address", "_attempt", "_login", "_queue", "_users", "on_checked", "user")

    def __init__(self, users: Users, address: str, queue: ReplyQueue) -> None:
        self.user: User | None = None
        self.on_checked: Callable[[], None] = lambda: None
        self._users = users
        self._address = address
        self._queue = queue
        self._login: Login | None = None
        self._attempt: asyncio.Future[User | None] | None = None

    @property
    def rank(self) -> Rank:
        """The rank of the user, which decides what the connection may do."""
        return Rank.UNAUTHENTICATED if self.user is None else self.user.rank

    @property
    def is_current(self) -> bool:
        """Whether the user still exists, with the same role and password as at the login."""
        return self.user is None or self._users.is_current(self.user)

    def is_checked(self, login: Login) -> bool:
        """Start to check the password of `login`, unless that has begun. Returns whether the check has ended.

        If it has not, `queue.on_change` is called when it ends."""
        if self._attempt is None or self._login != login:
            self._login = login
            self._attempt = self._users.start_login(login.name, login.password, self._address)
            if self._attempt.done():
                self._attempt.exception()  # Marks it as retrieved, since the command may fail before it logs in.
            else:
                self._attempt.add_done_callback(self._on_check_done)
        return self._attempt.done()

    def log_in(self, login: Login) -> None:
        """Log the connection in, or raise CommandFailed if the password is wrong.

        `is_checked` must have returned True for this login."""
        attempt = self._attempt
        self._attempt = None
        try:
            user = attempt.result() if attempt is not None and login == self._login else None
        except Overloaded as error:
            raise CommandFailed(b"BUSY " + str(error).encode()) from None
        if user is None or not self._users.is_current(user):
            raise CommandFailed(WRONG_PASSWORD)
        self.user = user

    def log_out(self) -> None:
        """Log the connection out."""
        self.user = None

    def _on_check_done(self, attempt: asyncio.Future[User | None]) -> None:
        if not attempt.cancelled():
            self._queue.on_change()
            attempt.get_loop().call_soon(lambda: self.on_checked())
