"""Patroni's distributed configuration store (DCS) on tf-raft, instead of etcd, Consul or ZooKeeper.

Patroni loads such modules only from its own package, by the name of their section in its configuration. So install
tf-raft beside Patroni, copy this file to `patroni/dcs/tfraft.py` there, and add this to `patroni.yml`:

    tfraft:
      addresses: 10.0.0.1:7001,10.0.0.2:7001,10.0.0.3:7001

`user`, `password`, `tls_ca`, `tls_cert` and `tls_key` are passed to `tfraft.connect`. Citus is not supported.
Patroni usually runs as `postgres`. Servers without TLS on the same machine refuse that account, unless it logs in as a
user or they have `--insecure`.

The leader and each member have a key that expires unless it is renewed. The version of a key is its value, which
`SET IFEQ` compares. A watch wakes the replicas as soon as the leader's key changes or expires.
"""

# Patroni need not be installed where the examples are type-checked.
# mypy: allow-subclassing-any, disable-error-code="import-not-found"
# pyright: reportMissingImports=false

import json
import threading
from collections.abc import Callable
from typing import Any

from patroni import dcs
from patroni.exceptions import DCSError
from patroni.postgresql.mpp import AbstractMPP

import tfraft

CREDENTIALS = ("user", "password", "tls_ca", "tls_cert", "tls_key")


class TfRaft(dcs.AbstractDCS):
    def __init__(self, config: dict[str, Any], mpp: AbstractMPP) -> None:
        super().__init__(config, mpp)
        credentials = {name: config[name] for name in CREDENTIALS if name in config}
        self._client = tfraft.connect(config["addresses"], decode_responses=True, **credentials)
        self._ttl = int(config.get("ttl") or 30)
        if not self._ctl:
            threading.Thread(target=self._follow, args=[self._client.watch(key=self.leader_path)], daemon=True).start()

    @property
    def ttl(self) -> int:
        return self._ttl

    def set_ttl(self, ttl: int) -> None:
        self._ttl = ttl

    def set_retry_timeout(self, retry_timeout: int) -> None:
        self._client = self._client.with_timeout(retry_timeout)

    # --- Reading ---

    def _follow(self, changes: tfraft.Watcher) -> None:
        leader = None
        for change in changes:
            if change.value != leader or change.kind == "reset":  # Not for each renewal.
                leader = change.value
                self.event.set()

    def watch(self, leader_version: Any, timeout: float) -> bool:
        try:
            return bool(super().watch(leader_version, timeout))
        finally:
            self.event.clear()

    def _load_cluster(self, path: str, loader: Callable[[str], Any]) -> Any:
        try:
            return loader(path)
        except tfraft.TfRaftError as error:
            raise DCSError(f"tf-raft: {error}") from error

    def _postgresql_cluster_loader(self, path: str) -> dcs.Cluster:
        with self._client.watch(prefix=path, initial=True) as changes:  # A reset has all keys at one moment.
            reset = changes.get(self.loop_wait)
        if reset is None:
            raise DCSError("tf-raft does not answer")
        values = {key.removeprefix(path): value for key, value in reset.contents.items()}

        def parsed(name: str, kind: Any) -> Any:
            return kind.from_node(values[name], values[name]) if name in values else None

        members = {
            name: dcs.Member.from_node(value, name, None, value)
            for key, value in values.items()
            if (name := key.removeprefix(self._MEMBERS)) != key
        }
        name = values.get(self._LEADER)
        return dcs.Cluster(
            values.get(self._INITIALIZE),
            parsed(self._CONFIG, dcs.ClusterConfig),
            dcs.Leader(name, None, members.get(name) or dcs.Member(-1, name, None, {})) if name else None,
            dcs.Status.from_node(values.get(self._STATUS) or values.get(self._LEADER_OPTIME)),
            list(members.values()),
            parsed(self._FAILOVER, dcs.Failover),
            parsed(self._SYNC, dcs.SyncState) or dcs.SyncState.empty(),
            parsed(self._HISTORY, dcs.TimelineHistory),
            json.loads(values.get(self._FAILSAFE, "null")),
        )

    def _mpp_cluster_loader(self, path: str) -> dict[int, dcs.Cluster]:
        raise DCSError("this module does not support Citus")

    # --- Writing ---

    def _write(self, *words: str | int) -> bool:
        """Whether the write has taken effect. Raises DCSError if that is unknown, which Patroni handles."""
        try:
            return bool(self._client.execute(*words))
        except tfraft.TfRaftError as error:
            raise DCSError(f"tf-raft: {error}") from error

    def _try(self, command: str, key: str, *words: str | int, version: str | None = None) -> bool:
        """For the writes of which Patroni expects no exception. With a `version`, the key must have this value."""
        try:
            return self._write(command, key, *words, *(() if version is None else ("IFEQ", version)))
        except DCSError:
            return False

    def attempt_to_acquire_leader(self) -> bool:
        return self._write("SET", self.leader_path, self._name, "EX", self._ttl, "NX")

    def _update_leader(self, leader: dcs.Leader) -> bool:
        is_renewed = self._write("SET", self.leader_path, self._name, "EX", self._ttl, "IFEQ", self._name)
        return is_renewed or self.attempt_to_acquire_leader()

    def take_leader(self) -> bool:
        return self._try("SET", self.leader_path, self._name, "EX", self._ttl)

    def _delete_leader(self, leader: dcs.Leader) -> bool:
        return self._try("DELEX", self.leader_path, version=self._name)

    def touch_member(self, data: dict[str, Any]) -> bool:
        return self._try("SET", self.member_path, json.dumps(data), "EX", self._ttl)

    def initialize(self, create_new: bool = True, sysid: str = "") -> bool:
        return self._try("SET", self.initialize_path, sysid, "NX" if create_new else "XX")

    def cancel_initialization(self) -> bool:
        return self._try("DEL", self.initialize_path)

    def delete_cluster(self) -> bool:
        keys = [key for key in map(str, self._client.scan_iter()) if key.startswith(self.client_path(""))]
        return not keys or self._try("DEL", *keys)

    def set_config_value(self, value: str, version: str | None = None) -> bool:
        return self._try("SET", self.config_path, value, version=version)

    def set_failover_value(self, value: str, version: str | None = None) -> bool:
        return self._try("SET", self.failover_path, value, version=version)

    def set_sync_state_value(self, value: str, version: str | None = None) -> str | bool:
        return self._try("SET", self.sync_path, value, version=version) and value

    def delete_sync_state(self, version: str | None = None) -> bool:
        return self._try("DELEX", self.sync_path, version=version)

    def set_history_value(self, value: str) -> bool:
        return self._try("SET", self.history_path, value)

    def _write_status(self, value: str) -> bool:
        return self._try("SET", self.status_path, value)

    def _write_leader_optime(self, last_lsn: str) -> bool:
        return self._try("SET", self.leader_optime_path, last_lsn)

    def _write_failsafe(self, value: str) -> bool:
        return self._try("SET", self.failsafe_path, value)
