"""Recognizes the files that Redis writes, and refuses those that are only a part of its data.

    an RDB file           one state, with a checksum
    an append-only file   commands in RESP, possibly after the data of an RDB file; written until Redis 6.2
    appendonlydir         a base file of either kind, files with later commands, and a manifest that lists them

An append-only file must not be executed like other commands. Redis lets nothing expire while it loads one, because a
later command may renew a deadline that has passed by now.
"""

import mmap
import os
import re
import shutil
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

from tfraft.errors import DataError, SettingError
from tfraft.resp.protocol.framing import split_inline
from tfraft.support.record import record
from tfraft.tools.import_export.command_file import CommandFile
from tfraft.tools.import_export.export_marks import is_mark
from tfraft.tools.import_export.local_files import InputFile
from tfraft.tools.import_export.parts import Words

_RDB_STARTS: Final = (b"REDIS0", b"VALKEY0")
_LAST_BYTES: Final = rb"\xff.{8}(?:[0-9a-f]{40})?"
"""The last opcode and the checksum. `redis-cli --rdb -` adds the 40 characters that have ended the transfer."""
_RDB_END: Final = re.compile(_LAST_BYTES + rb"\Z", re.S)
_NEXT_RDB: Final = re.compile(_LAST_BYTES + rb"(?:REDIS|VALKEY)0[0-9]{2}", re.S)
_SAVED_AT: Final = re.compile(rb"\xfa\x05ctime\xc2(.{4})", re.S)
"""The field `ctime` in an RDB header: the time of the save, in seconds since 1970."""
_SLOT_INFO: Final = re.compile(rb"\xfe\x00\xfb(?:[\x00-\x3f]|[\x40-\x7f].|\x80.{4}){2}(?:\xf4|\xfa\x09slot-info)", re.S)
"""What the nodes of a cluster write after the size of database 0, since Redis 7.4 and Valkey 8."""
_HEADER_BYTES: Final = 512
_BASE_FIELD: Final = b"\xfa\x08aof-base\xc0\x01"
_PREAMBLE_FIELD: Final = b"\xfa\x0caof-preamble\xc0\x01"
"""The header fields that mark RDB data as the start of an append-only file: since Redis 7.0, and before it."""
_PART_NAME: Final = re.compile(r"\.[0-9]+\.(?:base|incr)\.(?:rdb|aof)(?:\.gz)?$")
_DEADLINE_OPTIONS: Final = (b"PXAT", b"ABSTTL")
"""The options with which Redis logs deadlines."""
_BUILDING_COMMANDS: Final = frozenset(
    b"RPUSH SADD ZADD HSET HPEXPIREAT XADD XCLAIM XGROUP XSETID XTRIM PEXPIREAT".split()
)
"""The commands with which an export builds a key. They read no other key."""
_MANIFEST: Final = ".manifest"
_ONLY_THIS_PART: Final = "if it is all that you have, move it to another directory, and name it data.aof"


@record
class RedisFiles:
    """The files that a redis-server has to load, and the `settings` that it needs for them.

    `files` maps each name in the server's directory to the path of the original. `name` is for messages."""

    name: str
    files: dict[str, str]
    settings: dict[str, str]
    is_of_valkey: bool
    warnings: list[str]
    """Signs that the user may have meant more data, or other data."""
    rdb_beside: Path | None
    """The dump.rdb of the Redis that wrote this append-only file. If Redis last ran with `appendonly no`, dump.rdb has
    the newer data. Modification times do not show which is newer: Redis also saves dump.rdb when it stops, and copied
    files have new times."""

    def provide(self, directory: Path) -> None:
        """Put the files into `directory`. Redis writes to append-only files, so it gets copies of them."""
        for name, path in self.files.items():
            (directory / name).parent.mkdir(exist_ok=True)
            if "appendonly" in self.settings:
                try:
                    shutil.copyfile(path, directory / name)
                except FileNotFoundError:
                    raise DataError(f"{path} was just replaced by a running Redis: stop or pause that") from None
            else:
                (directory / name).symlink_to(os.path.realpath(path))


# --- Directories ---


def in_directory(source: str) -> RedisFiles | None:
    """The files of an appendonlydir, given the directory or its manifest. None for any other file."""
    path = Path(source)
    try:
        if source == "-" or not (path.is_dir() or path.suffix == _MANIFEST):
            return None
        manifest = _manifest_in(path) if path.is_dir() else path
        parts = _parts_of(manifest)
        starts = [_start_of(part) for part in parts]
    except OSError as error:
        raise SettingError(f"{error.filename} cannot be read: {error.strerror}") from None
    files = {f"parts/{part.name}": str(part) for part in parts}
    files[f"parts/appendonly.aof{_MANIFEST}"] = str(manifest)
    # Redis 6.2 refuses `appenddirname`, as it should: it would otherwise find no file, and start empty.
    settings = {"appendonly": "yes", "appenddirname": "parts"}
    data_directory = manifest.parent.resolve().parent
    return RedisFiles(
        name=source,
        files=files,
        settings=settings,
        is_of_valkey=starts[0].startswith(b"VALKEY"),
        warnings=_warnings(starts[0], data_directory),
        rdb_beside=_rdb_file_in(data_directory),
    )


def _manifest_in(directory: Path) -> Path:
    # Redis writes the next manifest under a name with this prefix.
    found = [path for path in directory.iterdir() if path.suffix == _MANIFEST and not path.name.startswith("temp-")]
    if len(found) == 1:
        return found[0]
    if not found:  # Look for other sources to suggest.
        found = [path.parent for path in directory.glob(f"*/*{_MANIFEST}")]
        for path in directory.iterdir():
            if path.suffix in (".rdb", ".aof") and not _PART_NAME.search(path.name):
                found.append(path)
    if found:
        sources = " or ".join(str(path) for path in sorted(found))
        raise SettingError(f"{directory} is a directory: name the source in it, {sources}")
    raise DataError(f"{directory} is a directory without the manifest of an append-only file")


def _parts_of(manifest: Path) -> list[Path]:
    """The files that Redis would load. Redis itself would not detect an empty base or an incomplete manifest."""
    listed = _listed_in(manifest)
    parts = [manifest.parent / name for name, kind in listed.items() if kind != b"h"]  # History is never loaded.
    for part in parts:
        if not part.exists():
            raise DataError(f"{part} is missing, although the manifest lists it")
        if part.suffix == ".rdb" and not part.stat().st_size:
            raise DataError(f"{part} is empty")
    incremental_name = re.compile(re.escape(manifest.stem) + r"\.([0-9]+)\.incr\.aof")
    last_listed = 0
    for name in listed:
        if found := incremental_name.fullmatch(name):
            last_listed = max(last_listed, int(found[1]))
    for path in manifest.parent.iterdir():
        found = incremental_name.fullmatch(path.name)
        if found and int(found[1]) > last_listed and path.stat().st_size > 0:
            raise DataError(f"{manifest} is cut off or outdated: it does not list the later writes in {path.name}")
    if not parts:
        raise DataError(f"{manifest} lists no files")
    return parts


def _listed_in(manifest: Path) -> dict[str, bytes]:
    """The name and the type of each file, from lines such as `file appendonly.aof.1.incr.aof seq 1 type i`."""
    listed = {}
    for number, line in enumerate(manifest.read_bytes().splitlines(), 1):
        if line.strip() and not line.startswith(b"#"):
            words = split_inline(line) or []
            fields = dict(zip(words[::2], words[1::2], strict=False))
            name = os.fsdecode(fields.get(b"file", b""))
            is_plain_name = name != "" and name == Path(name).name and "\0" not in name
            if b"type" not in fields or not is_plain_name:
                raise DataError(f"{manifest} is cut off or damaged in line {number}")
            listed[name] = fields[b"type"]
    return listed


def _start_of(path: Path) -> bytes:
    with path.open("rb") as file:
        return file.read(_HEADER_BYTES)


# --- Single files ---


def in_file(source: InputFile) -> RedisFiles | None:
    """The RDB file or the append-only file. None for an ordinary file of commands."""
    start = source.start(_HEADER_BYTES)
    path = source.path
    is_named_aof = False
    if path is not None:
        is_named_aof = any(suffix.lower() == ".aof" for suffix in path.suffixes)
        _refuse_part(path)

    if start.startswith(_RDB_STARTS):
        is_rdb = not is_named_aof and _is_single_rdb_file(source, start)
    elif start.startswith((b"*", b"#TS:")) and _is_append_only(CommandFile(source).commands(), is_named_aof):
        is_rdb = False
    else:
        return None

    if is_rdb:
        name = "dump.rdb"
        settings = {}
    else:
        name = "appendonly.aof"
        settings = {"appendonly": "yes"}
    directory = None
    rdb_beside = None
    if path is not None:
        directory = path.parent
        if path.name == "appendonly.aof":
            rdb_beside = _rdb_file_in(directory)
    return RedisFiles(
        name=source.name,
        files={name: source.file.name},
        settings=settings,
        is_of_valkey=start.startswith(b"VALKEY"),
        warnings=_warnings(start, directory),
        rdb_beside=rdb_beside,
    )


def _is_single_rdb_file(source: InputFile, start: bytes) -> bool:
    """Whether nothing follows the RDB data at the start. Raises DataError if the latest writes are in another file."""
    if _PREAMBLE_FIELD in start or not _RDB_END.search(source.end(64)):
        return False
    if _BASE_FIELD in start:
        raise DataError(
            f"{source.name} is the base of an append-only file, without the later writes: import the whole "
            "appendonlydir",
            remedy=_ONLY_THIS_PART,
        )
    if source.path is not None:
        _refuse_outdated(source.path, start)
    # Redis ignores any data after the checksum of an RDB file. So a file with a second RDB is loaded as an append-only
    # file, in which Redis does not ignore them.
    with mmap.mmap(source.file.fileno(), 0, access=mmap.ACCESS_READ) as data:
        return _NEXT_RDB.search(data) is None


def _warnings(start: bytes, directory: Path | None) -> list[str]:
    """The warnings for a file that begins with `start`. `directory` is the data directory of the Redis."""
    has_cluster_file = directory is not None and os.path.exists(directory / "nodes.conf")
    if _SLOT_INFO.search(start) or has_cluster_file:
        return [
            "these are the data of only one node of a Redis Cluster: import those of the other masters with --replace"
        ]
    return []


def _rdb_file_in(directory: Path) -> Path | None:
    return directory / "dump.rdb" if os.path.exists(directory / "dump.rdb") else None


def _refuse_part(path: Path) -> None:
    for manifest in path.parent.glob(f"*{_MANIFEST}"):
        with suppress(OSError):
            if os.fsencode(path.name) in manifest.read_bytes().split():
                raise DataError(f"{path} is only one part of an append-only file: import the directory {path.parent}")
    if _PART_NAME.search(path.name):
        raise DataError(
            f"{path} is only one part of an append-only file: import the whole appendonlydir", remedy=_ONLY_THIS_PART
        )


def _refuse_outdated(path: Path, start: bytes) -> None:
    """Refuse a dump.rdb that is older than the append-only file beside it. Redis would load only the append-only file.

    Copied files have new modification times, in any order. So this also uses the time of the save in the RDB header."""
    if path.name != "dump.rdb":
        return
    saved_at = path.stat().st_mtime
    if found := _SAVED_AT.search(start):
        saved_at = min(saved_at, int.from_bytes(found[1], "little") + 1)
    for other in [*path.parent.glob("appendonly.aof"), *path.parent.glob("appendonlydir/appendonly.aof*")]:
        with suppress(OSError):
            if other.stat().st_size and other.stat().st_mtime > saved_at:
                newer = other if other.parent == path.parent else other.parent
                hint = "if you want the RDB file, give it another name"
                raise DataError(f"{path} is older than the append-only file beside it: import {newer}", remedy=hint)


def _is_append_only(commands: Iterator[Words], is_named_aof: bool) -> bool:
    """Whether these commands in RESP are an append-only file, which a redis-server has to load.

    Apart from its name, only its start distinguishes an append-only file from a file for `redis-cli --pipe`: Redis
    always selects a database first. Other programs do so, too. So we require a redis-server only if executing the
    commands could give different data, because of deadlines that have passed."""
    try:
        for words in commands:
            if is_mark(words):
                return False
            if is_named_aof:
                return True
            if words[0] not in (b"MULTI", b"FUNCTION"):
                return words[0] == b"SELECT" and _may_renew_deadlines(commands)
    except DataError:
        return is_named_aof  # Otherwise the check of the commands reports this.
    return False


def _may_renew_deadlines(commands: Iterable[Words]) -> bool:
    """Whether a command may depend on a key whose deadline has passed by now.

    False if there are no absolute deadlines, or if each key is written from scratch and gets its deadline last, as in
    the exports without marks."""
    has_deadlines = False
    builds_on_earlier = False
    current_key = None  # The key that is being written from scratch, as a list of at most one key.
    expiring_fields: set[bytes] = set()  # The fields of the current key that have a deadline.
    for words in commands:
        name = words[0].upper()
        if name.endswith(b"PEXPIREAT") or any(word[:7].upper() in _DEADLINE_OPTIONS for word in words[3:]):
            has_deadlines = True
        key = words[2:3] if name == b"XGROUP" else words[1:2]
        is_plain_set = name == b"SET" and len(words) == 3
        is_set_with_deadline = name == b"SET" and words[3:-1] == [b"PXAT"]
        if name == b"DEL" or is_plain_set:
            current_key = key
            expiring_fields = set()
        elif name in (b"SELECT", b"FUNCTION", b"MSET") or is_set_with_deadline:
            current_key = None
        else:
            if key != current_key or name not in _BUILDING_COMMANDS:
                builds_on_earlier = True
            if name == b"PEXPIREAT":
                current_key = None
            elif name == b"HPEXPIREAT":
                has_condition = words[3:4] != [b"FIELDS"]
                fields = words[5:]
                if has_condition or not expiring_fields.isdisjoint(fields):
                    builds_on_earlier = True
                expiring_fields.update(fields)
        if has_deadlines and builds_on_earlier:
            return True
    return False
