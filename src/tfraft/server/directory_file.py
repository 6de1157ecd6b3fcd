"""The TOML file that identifies a data directory: `cluster.toml` for a cluster, `server.toml` for one server."""

import json
import re
import tomllib
from collections.abc import Mapping
from pathlib import Path
from typing import Final

import msgspec

from tfraft.adapters.state.files import as_data_error, temporary_of
from tfraft.adapters.state.json_format import refuse_damaged
from tfraft.adapters.state.lock import LOCK_NAME
from tfraft.errors import DataError, ForeignData
from tfraft.support.user_text import text_of

_SYSTEM_FILES: Final = re.compile(
    r"lost\+found|\.snapshots?|\.snap|\.zfs|a?quota\.(?:user|group)|\.nfs[0-9a-f]+"  # File systems.
    r"|\.DS_Store|\._.*|\.apdisk|\.fseventsd|\.Spotlight-V100|\.TemporaryItems|\.Trashes|\.VolumeIcon\.icns"  # macOS.
    r"|\.Trash(?:-[0-9]+)?|\.directory|Thumbs\.db|desktop\.ini|\$RECYCLE\.BIN|System Volume Information"
    r"|@eaDir|#recycle|#snapshot"  # Network storage devices.
    r"|\.gitkeep|\.keep"
)
"""Names that file systems and desktops create. A directory with nothing else counts as empty."""


def toml_table(values: Mapping[str, object]) -> str:
    """A TOML table. JSON has the same syntax for numbers, booleans, printable strings and lists of them."""
    return "".join(f"{key} = {json.dumps(value, ensure_ascii=False)}\n" for key, value in values.items())


def parse_fields[T](text: bytes, name: str, type_: type[T], newest_format: int) -> T:
    """The contents of the file as `type_`. `name` is the file's name, for messages.

    Raises `CorruptState`, which names the line or the field, and `ForeignData` for a newer format."""
    try:
        fields = tomllib.loads(text_of(text))
    except ValueError as error:  # UTF-8 and TOML errors.
        refuse_damaged(name, str(error))
    stored_format = fields.get("format")
    if isinstance(stored_format, int) and stored_format > newest_format:
        raise ForeignData(
            f"{name} has format {stored_format} of a newer tf-raft; this version reads format {newest_format}"
        )
    try:
        return msgspec.convert(fields, type_)
    except msgspec.ValidationError as error:
        refuse_damaged(name, str(error))


def used_names(directory: Path) -> list[str]:
    """The names in `directory`, sorted, without those that file systems and desktops create. Raises OSError."""
    return sorted(entry.name for entry in directory.iterdir() if not _SYSTEM_FILES.fullmatch(entry.name))


def refuse_foreign_files(directory: Path, name: str) -> None:
    """Raise a DataError if `directory` is a file, or contains other files but not the one named `name`."""
    with as_data_error(directory, "read"):
        if not directory.exists():
            return
        if not directory.is_dir():
            raise DataError(f"{directory} is a file, not a directory. A missing directory is created")
        names = used_names(directory)
    if name not in names:
        # A crash before the file was first written can leave the lock file and a temporary file.
        others = [other for other in names if other not in (LOCK_NAME, temporary_of(directory / name).name)]
        if any(directory.glob("*/*.wal")) or any(directory.glob("*.wal")):
            raise ForeignData(
                f"{directory} has a log, but no {name}: nothing was changed. Keep the directory: restore {name} from "
                "a copy, or check that this is the right directory for this command"
            )
        if others:
            examples = ", ".join(others[:3])
            if len(others) > 3:
                examples += ", …"
            raise ForeignData(
                f"{directory} has no {name}, but other files ({examples}): "
                "nothing was changed; choose an empty or a new directory"
            )
