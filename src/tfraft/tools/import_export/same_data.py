"""Compares two Redis servers that have loaded different files of one Redis."""

from tfraft.tools.import_export.redis_endpoint import RedisSide
from tfraft.tools.import_export.redis_source import RedisSource
from tfraft.tools.import_export.transfer import DataTransfer, MoveObserver


class _Differs(Exception):
    """Ends the comparison at the first difference."""


class _Comparison:
    """A `MoveObserver` that shows only the progress."""

    def __init__(self, observer: MoveObserver, total: int) -> None:
        self._observer = observer
        self._total = total

    def begin_writing(self) -> None:
        """A comparison writes nothing."""

    def progress(self, phase: str, done: int, total: int | None) -> None:
        self._observer.progress("keys compared", done, self._total)

    def not_carried(self, what: str, reason: str) -> None:
        """Ignored: the import itself reports such keys."""

    def differs(self, what: str) -> None:
        raise _Differs


def has_same_data(first: RedisSide, second: RedisSide, observer: MoveObserver) -> bool:
    """Whether both have the same keys and function libraries, apart from those that cannot be moved.

    We verify each server against the other. Comparing the numbers of keys is not enough: they include expired keys."""
    try:
        for source, target in ((first, second), (second, first)):
            total = source.key_count().keys
            transfer = DataTransfer(total, target, _Comparison(observer, total))
            transfer.verify(RedisSource(source).parts(), may_have_others=True)
    except _Differs:
        return False
    return True
