"""All typed methods in one class."""

from tfraft.client.bits import BitCommands
from tfraft.client.blocking_pops import BlockingPopCommands
from tfraft.client.hash_fields import HashFieldCommands
from tfraft.client.hashes import HashCommands
from tfraft.client.keys import KeyCommands
from tfraft.client.lists import ListCommands
from tfraft.client.sets import SetCommands
from tfraft.client.sorted_sets import SortedSetCommands
from tfraft.client.strings import StringCommands


class Commands(
    StringCommands,
    BitCommands,
    HashCommands,
    HashFieldCommands,
    SetCommands,
    ListCommands,
    SortedSetCommands,
    BlockingPopCommands,
    KeyCommands,
):
    """The typed methods; subclasses define how they are sent."""
