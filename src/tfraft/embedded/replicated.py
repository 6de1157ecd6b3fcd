"""Replicated: the base class of replicated objects, and the ways to get an instance (see `tfraft.objects`)."""

import os
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, Self, cast
from uuid import UUID

from tfraft.client.asynchronous import AsyncClient
from tfraft.client.blocking import Client
from tfraft.client.locking.leases import BaseLease
from tfraft.client.settings import CallSettings
from tfraft.clusters.typed_commands import StoreCommands
from tfraft.embedded.clients import FencedClient, GivenClient, LazyClients
from tfraft.embedded.node import EmbeddedNode
from tfraft.errors import SettingError
from tfraft.objects.calls import CommandChannel, RemoteBacking
from tfraft.objects.definition import ReplicatedBase, type_of
from tfraft.server.config.addresses import addresses_in


class Replicated(ReplicatedBase):
    """The base class of objects whose annotated fields are stored in a cluster, and used by `@command` and `@query`
    methods.

        class Counter(Replicated):
            total: int = 0

            @command
            def add(self, amount: int) -> int:
                self.total += amount
                return self.total

    To get the object, call `node`, `connect`, `using` or `in_memory` on its class.

    A class may have options, as in `class Counter(Replicated, name="counter", schema=2)`. `name` identifies its data,
    and is by default that of the class. `schema` is their version; see `migrate`."""

    @classmethod
    def node(
        cls, server_id: str, members: Mapping[str, str] | str, *, data: str | os.PathLike[str], **settings: Any
    ) -> ObjectContext[Self]:
        """For `with`, `async with` or `.start()`: the object, with a server of its cluster in this process.

            async with Counter.node("n1", "n1=127.0.0.1:7001", data="n1") as counter:
                await counter.add(1)

        `server_id` names this server among the `members`, which are all ids with their addresses. `data` is its
        directory. `settings` are the further arguments of `EmbeddedNode`."""
        node = EmbeddedNode(server_id, members, data=data, objects=[cls, *settings.pop("objects", ())], **settings)
        return ObjectContext(cls, node.clients, node)

    @classmethod
    def connect(cls, addresses: str | Sequence[str] | Mapping[str, str], **options: Any) -> ObjectContext[Self]:
        """Like `node`, but only as a client of a running cluster, whose servers have the class.

            async with Counter.connect("127.0.0.1:7001") as counter:
                await counter.add(1)

        `addresses` are those of one or more servers. `options` are the further arguments of `tfraft.connect`."""
        return ObjectContext(cls, LazyClients(",".join(addresses_in(addresses)), options))

    @classmethod
    def using(cls, source: Client | AsyncClient | EmbeddedNode | StoreCommands) -> Self:
        """The object, reached through `source`: a cluster, a node or a client.

            counter = Counter.using(client)

        Its calls have the client's timeout and consistency of reads."""
        if isinstance(source, StoreCommands):
            source = source.as_client()
        if isinstance(source, EmbeddedNode):
            return _instance(cls, source.clients)
        return _instance(cls, GivenClient(source), expects_blocking=isinstance(source, Client))

    @classmethod
    def in_memory(cls, *, upgrade_from: Replicated | None = None, once_ttl_s: float | None = None) -> Self:
        """A new object without a cluster, for tests. Its values are checked and encoded as usual.

            assert Counter.in_memory().add.blocking(1) == 1

        To test a migration, pass the in-memory object of an earlier version of the class as `upgrade_from`: both have
        the same data. Idempotency keys are kept for `once_ttl_s`; by default, for 24 hours.
        A method or a migration that a server would stop with its default settings gets a RuntimeWarning."""
        from tfraft.node.settings import NodeSettings  # Callers need neither a node nor the store.
        from tfraft.objects.in_memory import PrivateStore, ServerLimits

        older_backing = getattr(upgrade_from, "_backing", None)
        older = getattr(older_backing, "channel", None)
        if upgrade_from is not None and not isinstance(older, PrivateStore):
            raise SettingError(f"upgrade_from must be a result of in_memory(), not {upgrade_from!r:.100}")
        if upgrade_from is not None and upgrade_from._name != cls._name:
            raise SettingError(f"{cls._name} would not find the data: add name={upgrade_from._name!r} to its class")
        defaults = NodeSettings()
        limits = ServerLimits(
            method_s=defaults.script_time_limit_s,
            migration_s=defaults.migration_time_limit_s,
            effect_bytes=defaults.script_effect_bytes,
        )
        settings = CallSettings(once_ttl_s=once_ttl_s)  # Checks the value.
        store = PrivateStore(cls, older, settings.once_ttl_s, limits)
        declared = type_of(cls)
        return cast(Self, declared.instance(RemoteBacking(declared, store, has_both_styles=True)))

    def once(self, key: str | bytes | int | UUID) -> Self:
        """The same object, with an idempotency key for its commands. For 24 hours (`once_ttl_s`), a repeated call
        returns the first result and changes nothing, even in another process. A command that raises does not use up its
        key."""
        caller = _caller_of(self, "once")
        if key in ("", b"") or not isinstance(key, str | bytes | int | UUID):
            raise TypeError(f"the key of once() must be a str, bytes, int or UUID, and not empty: got {key!r:.100}")
        caller = replace(caller, idempotency_key=key if isinstance(key, bytes) else str(key).encode())
        return cast(Self, caller.declared.instance(caller))

    def with_lease(self, lease: BaseLease) -> Self:
        """The same object, whose commands take effect only while `lease` holds its lock. Otherwise they raise
        `LeaseLost`. The lock must be in the same cluster."""
        caller = _caller_of(self, "with_lease")
        if caller.fenced is not None:
            raise TypeError("this object has a lease already, and a command can have only one")
        if not isinstance(lease, BaseLease):
            raise TypeError(f"with_lease() needs the lease that acquiring a lock returns: got {lease!r:.100}")
        caller = replace(caller, fenced=FencedClient(caller.channel, lease))
        return cast(Self, caller.declared.instance(caller))


def _caller_of(instance: Replicated, method: str) -> RemoteBacking:
    if not isinstance(instance._backing, RemoteBacking):
        raise TypeError(f"{method}() is for callers: inside a method, everything is part of the same call")
    return instance._backing


def _instance[R: ReplicatedBase](cls: type[R], channel: CommandChannel, *, expects_blocking: bool = False) -> R:
    declared = type_of(cls)
    caller = RemoteBacking(declared, channel, expects_blocking=expects_blocking)
    return cast(R, declared.instance(caller))


class ObjectContext[R: ReplicatedBase]:
    """Gives an object to a `with` or an `async with` block. Runs its `node`, if any, and closes its connections."""

    def __init__(self, cls: type[R], clients: LazyClients, node: EmbeddedNode | None = None) -> None:
        self._cls = cls
        self._clients = clients
        self.node = node

    def start(self) -> R:
        """Like the beginning of a `with` block, which lasts until `stop` or the end of the process."""
        instance = self._open(expects_blocking=True)
        if self.node is not None:
            self.node.start()
        return instance

    def stop(self) -> None:
        """Like the end of the block."""
        if self.node is not None:
            self.node.stop()
        self._clients.close()

    def __enter__(self) -> R:
        return self.start()

    def __exit__(self, *error: object) -> None:
        self.stop()

    async def __aenter__(self) -> R:
        instance = self._open(expects_blocking=False)
        if self.node is not None:
            await self.node.__aenter__()
        return instance

    async def __aexit__(self, *error: object) -> None:
        if self.node is not None:
            await self.node.__aexit__()  # It closes the clients, too.
        else:
            await self._clients.aclose()

    def _open(self, *, expects_blocking: bool) -> R:
        if self.node is None and self._clients.is_closed:  # A node has its own error.
            raise RuntimeError(f"this connection is closed: call {self._cls.__name__}.connect(…) for each block")
        return _instance(self._cls, self._clients, expects_blocking=expects_blocking)
