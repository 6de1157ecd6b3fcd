"""Slows down the guessing of passwords.

The logins from one address are checked in the order of their arrival, and each new wrong password makes the next login
wait. Three rules keep this from being bypassed:

* A correct password waits like any other, even if it is cached. Otherwise a guesser would not wait for the reply: each
  password that is not accepted at once would be wrong.
* A correct password does not end the delays, because a guesser may have an account, or share a proxy with others.
* A login is counted even if its client has gone.

All clients behind a proxy have one address, and one of them may retry an outdated password forever. So a wrong password
counts only once: its repetitions are refused at once, and delay nothing.
"""

import asyncio
import ipaddress
import logging
from collections.abc import Awaitable, Callable
from functools import lru_cache
from typing import Final

from tfraft.errors import Overloaded

logger = logging.getLogger(__name__)

FREE_ATTEMPTS: Final = 3
"""Number of passwords that are checked without a delay, since people mistype."""
FIRST_DELAY_S: Final = 0.1
LONGEST_DELAY_S: Final = 5.0
"""After `FREE_ATTEMPTS`, each wrong password doubles the delay, from the first to the longest value."""
LONGEST_WAIT_S: Final = 12.0
"""A login that would have to wait longer is refused. The limit leaves time for one other login's delay."""
RESET_AFTER_S: Final = 600.0
"""After this time without a new wrong password, the count starts again."""
MAX_WAITING: Final = 100
"""Maximum number of different logins from one address that wait for their turn."""
MAX_WRONG: Final = 64
"""Number of wrong passwords that are remembered for an address."""
MAX_ADDRESSES: Final = 10_000
"""Maximum number of addresses tracked; the least recently active are dropped."""

_TOO_MANY: Final = "too many wrong passwords from this address: try again later"


class LoginQueue[T]:
    """The logins from one address. Each is identified by a `fingerprint`: a keyed hash of its name and password."""

    def __init__(self) -> None:
        self._failures = 0
        self._next_turn_s = float("-inf")
        self._turn_lock = asyncio.Lock()
        self._waiting: dict[bytes, asyncio.Task[T | None]] = {}
        self._failed_logins: dict[bytes, int] = {}
        """For the fingerprint of each failed login, the version of the users' file with which it failed."""

    @property
    def is_free(self) -> bool:
        """Whether a new login would be checked without waiting."""
        return not self._waiting and self._next_turn_s <= asyncio.get_running_loop().time()

    def is_wrong(self, fingerprint: bytes, version: int) -> bool:
        """Whether this login has failed before, with the same `version` of the users."""
        return self._failed_logins.get(fingerprint) == version

    def add(
        self, fingerprint: bytes, version: int, check: Callable[[], Awaitable[T | None]], address: str
    ) -> asyncio.Task[T | None]:
        """Queue `check`, which returns None for a wrong password. Equal logins share a task, so do not cancel it.

        If too many logins are waiting, this call or the task raises `Overloaded`."""
        # A full queue also refuses a repetition of a queued login. Otherwise a guesser could find out which logins are
        # queued.
        if len(self._waiting) >= MAX_WAITING or len(self._waiting) * self._delay_s() > LONGEST_WAIT_S:
            raise Overloaded(_TOO_MANY)
        if fingerprint not in self._waiting:
            task = asyncio.create_task(self._take_turn(fingerprint, version, check, address), name="login")
            task.add_done_callback(_retrieve_error)
            self._waiting[fingerprint] = task
        return self._waiting[fingerprint]

    async def _take_turn(
        self, fingerprint: bytes, version: int, check: Callable[[], Awaitable[T | None]], address: str
    ) -> T | None:
        clock = asyncio.get_running_loop().time
        deadline_s = clock() + LONGEST_WAIT_S
        try:
            async with self._turn_lock:
                if self._next_turn_s > max(deadline_s, clock()):
                    raise Overloaded(_TOO_MANY)
                await asyncio.sleep(max(0.0, self._next_turn_s - clock()))
                result = await check()
                if result is None:
                    if fingerprint not in self._failed_logins:
                        logger.warning("wrong user or password from %s", address)
                        self._count_failure(clock())
                    self._failed_logins[fingerprint] = version
                    if len(self._failed_logins) > MAX_WRONG:
                        del self._failed_logins[next(iter(self._failed_logins))]
                return result
        finally:
            del self._waiting[fingerprint]

    def _count_failure(self, now_s: float) -> None:
        self._failures = 1 if now_s - self._next_turn_s > RESET_AFTER_S else self._failures + 1
        self._next_turn_s = now_s + self._delay_s()

    def _delay_s(self) -> float:
        if self._failures < FREE_ATTEMPTS:
            return 0.0
        # The exponent is capped, because the power would eventually overflow.
        return min(LONGEST_DELAY_S, FIRST_DELAY_S * 2.0 ** min(self._failures - FREE_ATTEMPTS, 10))


def _retrieve_error(task: asyncio.Task[object]) -> None:
    """Keep asyncio from logging the error of a task whose clients have all disconnected."""
    if not task.cancelled():
        task.exception()


class LoginQueues[T]:
    """A queue for each address that was recently active."""

    def __init__(self) -> None:
        self._by_origin: dict[str, LoginQueue[T]] = {}

    def of(self, address: str) -> LoginQueue[T]:
        """The queue of this address, which has no port."""
        origin = _origin_of(address)
        queue = self._by_origin.pop(origin) if origin in self._by_origin else LoginQueue[T]()
        self._by_origin[origin] = queue  # Moves it to the end, as the most recently used.
        if len(self._by_origin) > MAX_ADDRESSES:
            del self._by_origin[next(iter(self._by_origin))]
        return queue


@lru_cache(maxsize=1024)
def _origin_of(address: str) -> str:
    """The key of an address's queue. Addresses that one machine can choose from share a key: loopback, or an IPv6
    /64."""
    try:
        ip = ipaddress.ip_address(address.strip("[]"))
    except ValueError:
        return address
    if isinstance(ip, ipaddress.IPv6Address) and ip.ipv4_mapped is not None:
        ip = ip.ipv4_mapped
    return "loopback" if ip.is_loopback else ip.packed[:8].hex()  # 8 bytes: a whole IPv4 address, or the /64 of IPv6.
