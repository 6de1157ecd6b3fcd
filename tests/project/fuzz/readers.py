"""All readers of files and messages from others, with the errors that they may raise.

Valid checksums are computed for the fuzzed data, since an attacker can do that, too.
"""

import zlib
from collections.abc import Callable
from functools import partial
from struct import pack
from typing import Any, Final

from google.protobuf.message import DecodeError, Message

from tfraft.adapters.checksum import crc32c
from tfraft.adapters.network import raft_pb2 as pb
from tfraft.adapters.network.wire import protobuf, protobuf_requests
from tfraft.adapters.network.wire.entries import pack_entries
from tfraft.adapters.network.wire.messages import MalformedMessage
from tfraft.adapters.network.wire.protobuf_requests import UnfitRequest
from tfraft.adapters.state import backup_file, json_format, sealed_file, snapshot_file
from tfraft.adapters.state.wal import metadata
from tfraft.clusters import cluster_file
from tfraft.core.base import Base, Snapshot
from tfraft.core.configuration import Configuration
from tfraft.core.effects import Save
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.core.messages import PreVote, RequestVote, TimeoutNow
from tfraft.errors import DataError, SettingError
from tfraft.store import Store, codec
from tfraft.support.record import record
from tfraft.testing.judge import jepsen, json_lines
from tfraft.testing.judge.history import Operation


@record
class Reader:
    """A reader. `sample` is valid input, and `sealed` adds a valid checksum to any bytes."""

    read: Callable[[bytes], object]
    refusals: tuple[type[Exception], ...]
    sample: bytes
    sealed: Callable[[bytes], bytes] = bytes

    def try_on(self, data: bytes) -> None:
        """Read `data` with a valid checksum. Any exception except a refusal is a bug."""
        reason = "none"
        try:
            self.read(self.sealed(data))
        except self.refusals as refusal:
            reason = str(refusal)
        assert reason, "a refusal says why"


CONFIGURATION: Final = Configuration.of({"n1": "h:1", "n2": "h:2"}, ["n3"], removed=["n0"])
BASE: Final = Base(7, 2, CONFIGURATION, 3)
ENTRIES: Final = Entries.from_rows([Entry(2, EntryKind.NO_OP, b""), Entry(3, EntryKind.COMMAND, b"hello")])


def state_text() -> bytes:
    """The state of a server as JSON, without its last line."""
    state = json_format.Document("c" * 8, "n1")
    state.apply(Save(3, "n1", 8, ENTRIES, BASE))
    return state.encode().rpartition(b'"checksum"')[0]


def store_rows() -> bytes:
    """The body of the rows of a snapshot."""
    store = Store()
    for command in ([b"SET", b"a", b"1"], [b"HSET", b"h", b"f", b"2"], [b"SADD", b"s", b"m"]):
        store.apply(codec.encode(command))
    rows = list(store.snapshot())[1]
    return rows[8 : 8 + int.from_bytes(rows[:4], "little")]


def framed(body: bytes) -> bytes:
    """A part of a snapshot of the store."""
    return pack("<II", len(body), zlib.crc32(body)) + body


def checked_by(checksum: Callable[[bytes], int], name: bytes) -> Callable[[bytes], bytes]:
    """A function that appends the last line of a JSON file, with the checksum, to its text."""
    return lambda text: text + b'"checksum": "%b:%08x"\n}\n' % (name, checksum(text))


def read_snapshot_file(data: bytes) -> None:
    head = data[: sealed_file.HEAD_BYTES]
    length = snapshot_file.header_bytes(head, "s")
    snapshot_file.decode_file(data[:length], data[-sealed_file.FOOTER_BYTES :], len(data), "s")


def read_backup(data: bytes) -> None:
    for _ in backup_file.BackupReader([data], "b").data():
        pass


def read_message(kind: type[Message], read: Callable[[Any], object], data: bytes) -> None:
    read(kind.FromString(data))


def of_grpc(message: Message, read: Callable[[Any], object]) -> Reader:
    refusals = (DecodeError, MalformedMessage, UnfitRequest)
    return Reader(partial(read_message, type(message), read), refusals, message.SerializeToString())


def of_requests(*messages: Message) -> dict[str, Reader]:
    return {type(message).__name__: of_grpc(message, protobuf_requests.read_request) for message in messages}


SNAPSHOT: Final = Snapshot(BASE, 5, 7)
BACKUP: Final = backup_file.Backup("c" * 8, "n1", 1, "1.0.0", Snapshot(BASE, 4, crc32c(b"data")))
HISTORY: Final = Operation("c", ((b"SET", b"a", b"1"), (b"GET", b"a")), 1.0, 2.0, (b"OK", b"1"))
EVENTS: Final = b"{:type :invoke, :process 0, :f :cas, :value [1 2]} {:type :ok, :process 0, :f :cas, :value [1 2]}"

READERS: Final = {
    "state as JSON": Reader(
        partial(json_format.decode, name="s"), (DataError,), state_text(), checked_by(zlib.crc32, b"crc32")
    ),
    "metadata of a log": Reader(
        partial(metadata.decode, name="m"),
        (DataError,),
        metadata.Metadata("c", "n1", bytes(8), base=BASE).encode().rpartition(b'"checksum"')[0],
        checked_by(crc32c, b"crc32c"),
    ),
    "cluster file": Reader(
        partial(cluster_file.decode, name="c"),
        (DataError,),
        cluster_file.ClusterFile(
            "c", cluster_file.ClusterKind.TCP, cluster_file.StateKind.WAL, (cluster_file.NodeRecord("n1", "h:1"),)
        ).encode(),
    ),
    "header of a snapshot": Reader(
        read_snapshot_file,
        (DataError,),
        snapshot_file.encode_header(BASE)[sealed_file.HEAD_BYTES : -4],
        lambda text: sealed_file.encode_header(b"tf-raft snap 1\n\0", text) + sealed_file.encode_footer(0, 0),
    ),
    "header of a backup": Reader(
        read_backup,
        (DataError,),
        backup_file.encode_header(BACKUP)[sealed_file.HEAD_BYTES : -4],
        lambda text: (
            sealed_file.encode_header(b"tf-raft backup\n\0", text) + b"data" + backup_file.encode_footer(BACKUP)
        ),
    ),
    "rows of the store": Reader(
        lambda data: Store().restore([next(Store().snapshot()), data]),
        (DataError,),
        store_rows(),
        lambda body: framed(body) + framed(b"\x03"),
    ),
    "history": Reader(
        lambda data: list(json_lines.operations_in(data.splitlines())),
        (SettingError,),
        b"".join(json_lines.lines_of([HISTORY], "test", "")),
    ),
    "history of Jepsen": Reader(
        lambda data: jepsen.recording_in(data.decode(errors="replace")), (SettingError,), EVENTS
    ),
    "RequestVote": of_grpc(pb.RequestVote(term=1, candidate_id="n1"), partial(protobuf.read, RequestVote)),
    "PreVote": of_grpc(pb.PreVote(term=1, candidate_id="n1"), partial(protobuf.read, PreVote)),
    "AppendEntries": of_grpc(
        pb.AppendEntries(term=3, leader_id="n1", entries=pack_entries(ENTRIES)), protobuf.read_append_entries
    ),
    "InstallSnapshot": of_grpc(
        pb.InstallSnapshot(term=3, leader_id="n1", snapshot=protobuf.write_snapshot(SNAPSHOT), data=b"hello"),
        protobuf.read_install_snapshot,
    ),
    "TimeoutNow": of_grpc(pb.TimeoutNow(term=3, leader_id="n1"), partial(protobuf.read, TimeoutNow)),
    **of_requests(
        pb.AddServer(new_server="n1", address="h:1"),
        pb.ChangeServers(voters=[pb.Member(server_id="n1", address="h:1")]),
        pb.ClientQuery(query=b"q", max_staleness_s=0.5),
        pb.ClientBatch(requests=[pb.ClientCall(request=pb.ClientRequest(command=b"c", client_id=1))]),
    ),
}
