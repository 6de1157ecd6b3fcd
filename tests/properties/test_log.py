"""Property: the log, which is stored in columns, behaves like a list of entries whose beginning may be compacted."""

from hypothesis import given
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, invariant, precondition, rule

from tests.support.servers import joined
from tests.support.systems import takes_long
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.core.log import Log

Row = Entry

kinds = st.sampled_from(EntryKind)
data = st.binary(max_size=5)


@st.composite
def runs(draw: st.DrawFn, least_term: int = 1, max_size: int = 8) -> list[Row]:
    """Entries whose terms never decrease."""
    terms = sorted(draw(st.lists(st.integers(least_term, least_term + 4), max_size=max_size)))
    return [Entry(term, draw(kinds), draw(data)) for term in terms]


@st.composite
def places(draw: st.DrawFn) -> tuple[list[Row], int]:
    """Entries, and the number of compacted ones."""
    rows = draw(runs())
    return rows, draw(st.integers(0, len(rows)))


def log_of(rows: list[Row], base: int = 0) -> Log:
    """The log with `rows`, compacted up to `base`."""
    log = Log(Entries.from_rows(rows))
    if base:
        log.compact(base)
    return log


class LogAgainstList(RuleBasedStateMachine):
    """Apply the same operations to a log and to a list, and compare them."""

    def __init__(self) -> None:
        super().__init__()
        self.log = Log()
        self.rows: list[Row] = []
        self.base = 0

    @property
    def last_term(self) -> int:
        """The term of the last row."""
        return self.rows[-1].term if self.rows else 0

    @rule(step=st.integers(0, 2), kind=kinds, command=data)
    def append(self, step: int, kind: EntryKind, command: bytes) -> None:
        """Append an entry."""
        self.rows.append(Entry(self.last_term + step, kind, command))
        assert self.log.append(self.rows[-1].term, kind, command) == len(self.rows)

    @rule(rows=runs())
    def extend(self, rows: list[Row]) -> None:
        """Append several entries."""
        later = [Entry(row.term + self.last_term, row.kind, row.data) for row in rows]
        self.rows.extend(later)
        self.log.extend(Entries.from_rows(later))

    def start_of_suffix(self, max_entries: int, max_bytes: int) -> int:
        """The expected result, computed entry by entry."""
        start = len(self.rows)
        while start > self.base and max_entries > 0 and len(self.rows[start - 1].data) <= max_bytes:
            max_entries, max_bytes, start = max_entries - 1, max_bytes - len(self.rows[start - 1].data), start - 1
        return start

    @precondition(lambda self: len(self.rows) > self.base)
    @rule(part=st.floats(0, 1))
    def truncate(self, part: float) -> None:
        """Truncate the end."""
        index = self.base + 1 + round(part * (len(self.rows) - self.base - 1))
        del self.rows[index - 1 :]
        self.log.truncate(index)

    @precondition(lambda self: len(self.rows) > self.base)
    @rule(part=st.floats(0, 1))
    def compact(self, part: float) -> None:
        """Compact the beginning."""
        self.base += 1 + round(part * (len(self.rows) - self.base - 1))
        self.log.compact(self.base)

    @rule(steps=st.integers(0, 5), term_steps=st.integers(0, 2))
    def reset(self, steps: int, term_steps: int) -> None:
        """Replace the log by a later snapshot of a leader."""
        entry = Entry(self.last_term + term_steps, EntryKind.NO_OP)
        self.rows.extend([entry] * steps)
        self.base = len(self.rows)
        self.log.reset(self.base, self.last_term)

    @invariant()
    def last_index_and_term_match_the_list(self) -> None:
        """lastLogIndex and lastLogTerm."""
        assert self.log.last_index == len(self.rows)
        assert self.log.last_term == self.last_term

    @invariant()
    def entries_match_the_list(self) -> None:
        """All entries, and the terms before and after them."""
        for index, row in enumerate(self.rows[self.base :], self.base + 1):
            assert self.log.entry(index) == row
            assert self.log.term_at(index) == row.term
            assert self.log.kind_at(index) == row.kind
        assert self.log.term_at(self.base) == self.log.base_term
        assert self.log.term_at(self.base - 1) == self.log.term_at(len(self.rows) + 1) == 0
        assert self.log.start_of_suffix(len(self.rows), 3, 7) == self.start_of_suffix(3, 7)
        assert self.log.size_bytes(self.base + 1, len(self.rows)) == sum(
            len(row.data) for row in self.rows[self.base :]
        )


TestLogAgainstList = takes_long(LogAgainstList.TestCase)


@given(place=places(), first=st.integers(1, 10), last=st.integers(-1, 12))
def test_read_returns_a_slice(place: tuple[list[Row], int], first: int, last: int) -> None:
    """Both ends are included if they are in the log."""
    rows, base = place
    expected = [row for index, row in enumerate(rows, 1) if first <= index <= last and index > base]
    assert list(log_of(rows, base).read(first, last)) == expected


@given(place=places(), offset=st.integers(1, 10), max_entries=st.integers(0, 5), max_bytes=st.integers(1, 12))
def test_a_batch_is_the_longest_run_within_both_limits(
    place: tuple[list[Row], int], offset: int, max_entries: int, max_bytes: int
) -> None:
    """It has at least one entry: a command over the size limit is sent alone."""
    rows, base = place
    first = base + offset
    expected: list[Row] = []
    for row in rows[first - 1 :]:
        too_large = sum(len(other.data) for other in [*expected, row]) > max_bytes
        if len(expected) == max_entries or (expected and too_large):
            break
        expected.append(row)
    assert list(log_of(rows, base).batch(first, max_entries, max_bytes)) == expected


@given(place=places(), term=st.integers(0, 7))
def test_the_log_finds_the_first_and_last_index_of_a_term(place: tuple[list[Row], int], term: int) -> None:
    """§3.5: they are needed to skip the conflicting entries of a term."""
    rows, base = place
    log = log_of(rows, base)
    at_least = [index for index, row in enumerate(rows, 1) if row.term >= term and index > base]
    exactly = [index for index, row in enumerate(rows, 1) if row.term == term and index >= base]
    assert log.first_index_of(term) == (at_least[0] if at_least else len(rows) + 1)
    assert log.last_index_of(term) == (exactly[-1] if exactly else 0)


@given(place=places(), index=st.integers(0, 10), term=st.integers(0, 7))
def test_holds_performs_the_consistency_check(place: tuple[list[Row], int], index: int, term: int) -> None:
    """§3.5: the log has an entry with this index and term. Index 0 and compacted entries always match."""
    rows, base = place
    there = {(0, 0)} | {(index, row.term) for index, row in enumerate(rows, 1)}
    assert log_of(rows, base).has_entry(index, term) == (index < base or (index, term) in there)


@given(rows=runs(), index=st.integers(0, 10), term=st.integers(0, 7))
def test_up_to_date_compares_the_last_terms_and_then_the_lengths(rows: list[Row], index: int, term: int) -> None:
    """§3.6.1: the expected result follows its text literally."""
    last_term = rows[-1].term if rows else 0
    if term != last_term:
        expected = term > last_term
    else:
        expected = index >= len(rows)
    assert log_of(rows).is_up_to_date(index, term) == expected


@given(place=places(), others=runs(), part=st.floats(0, 1))
def test_matching_counts_the_leading_entries_with_equal_terms(
    place: tuple[list[Row], int], others: list[Row], part: float
) -> None:
    """§3.5: the entries that the log already has, up to the first conflict. Compacted entries match."""
    rows, base = place
    prev_log_index = round(part * len(rows))
    theirs = rows[prev_log_index:base] + others
    expected = 0
    for ours, entry in zip(rows[prev_log_index:], theirs, strict=False):
        if ours.term != entry.term:
            break
        expected += 1
    assert log_of(rows, base).count_matching(prev_log_index, Entries.from_rows(theirs)) == expected


@given(rows=runs(), more=runs(least_term=9))
def test_a_log_does_not_share_data_with_its_source_or_its_results(rows: list[Row], more: list[Row]) -> None:
    """Entries are immutable, so the log copies their columns."""
    source = Entries.from_rows(rows)
    log = Log(source)
    read = log.read(1, len(rows))
    log.extend(Entries.from_rows(more))
    log.truncate(1)
    assert list(source) == list(read) == rows
    assert joined(source, read) == Entries.from_rows([*rows, *rows])
