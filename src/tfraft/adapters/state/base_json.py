"""The JSON format of a base, which is used in the JSON state file, the log and its metadata, and snapshots; no I/O.

The base is the point after which a log begins, because a snapshot covers the entries up to it (`core/base.py`).

For example: {"index":7,"term":2,"configuration":{"voters":{"n1":"127.0.0.1:50051"}},"configuration_index":3}
"""

from typing import Annotated

import msgspec

from tfraft.core.base import Base
from tfraft.core.configuration import Configuration
from tfraft.support.record import prepare_decoding

Count = Annotated[int, msgspec.Meta(ge=0)]


def encode_base(base: Base) -> bytes:
    """Encode `base`; equal values give equal bytes."""
    return msgspec.json.encode(
        {
            "index": base.index,
            "term": base.term,
            "configuration": msgspec.Raw(base.configuration.encode()),
            "configuration_index": base.configuration_index,
        }
    )


def decode_base(data: bytes) -> Base:
    """The inverse of `encode_base`. Raises ValueError, and nothing else, for any other bytes."""
    try:
        return msgspec.json.decode(data, type=BaseFields).to_base()
    except msgspec.MsgspecError as error:
        raise ValueError(f"invalid base: {error}") from error


class ConfigurationFields(msgspec.Struct, forbid_unknown_fields=True):
    """A configuration as part of a JSON object, as written by `Configuration.encode`."""

    voters: dict[str, str]
    learners: dict[str, str] = {}
    old_voters: dict[str, str] = {}
    removed: list[str] = []
    incarnations: dict[str, Count] = {}


@prepare_decoding
class BaseFields(msgspec.Struct, forbid_unknown_fields=True):
    """A base as part of a JSON object."""

    index: Count
    term: Count
    configuration: ConfigurationFields
    configuration_index: Count

    def to_base(self) -> Base:
        """The base with these values."""
        parts = self.configuration
        configuration = Configuration.of(
            parts.voters, parts.learners, parts.old_voters, parts.removed, parts.incarnations
        )
        return Base(self.index, self.term, configuration, self.configuration_index)
