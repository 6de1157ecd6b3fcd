"""Runs the methods of an object on a private store, without a cluster, for the tests of an application."""

import threading
from typing import Any

from tfraft.errors import CommandError
from tfraft.objects.definition import ReplicatedBase
from tfraft.objects.runner import MethodRunner
from tfraft.store import replies
from tfraft.store.database import Database


class PrivateStore:
    """A `CommandChannel` to a new, empty store."""

    timeout_s = 0.0

    def __init__(self, cls: type[ReplicatedBase]) -> None:
        self._database, self._lock = Database(), threading.Lock()
        self._runner = MethodRunner(effect_bytes=1 << 62)
        self._runner.load(cls)

    def execute(self, words: list[bytes]) -> Any:
        with self._lock:
            reply = replies.parse(self._runner.run(self._database, words).reply)
        if isinstance(reply, replies.ErrorReply):
            raise CommandError(f"{reply.code} {reply.message}")
        return reply

    async def start(self, words: list[bytes]) -> Any:
        return self.execute(words)
