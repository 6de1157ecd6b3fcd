"""All typed methods in one class."""

from typing import Any

from tfraft.client.typed.bits import BitCommands
from tfraft.client.typed.blocking_pops import BlockingPopCommands
from tfraft.client.typed.hash_fields import HashFieldCommands
from tfraft.client.typed.hashes import HashCommands
from tfraft.client.typed.hyperloglogs import HyperLogLogCommands
from tfraft.client.typed.keys import KeyCommands
from tfraft.client.typed.lists import ListCommands
from tfraft.client.typed.sets import SetCommands
from tfraft.client.typed.sorted_sets import SortedSetCommands
from tfraft.client.typed.strings import StringCommands


class Commands[String = Any](
    StringCommands[String],
    BitCommands,
    HashCommands[String],
    HashFieldCommands[String],
    SetCommands[String],
    ListCommands[String],
    SortedSetCommands[String],
    BlockingPopCommands[String],
    HyperLogLogCommands,
    KeyCommands[String],
):
    """The typed methods; subclasses define how they are sent."""
