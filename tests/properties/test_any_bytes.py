"""Property: every parser of untrusted bytes accepts them, or raises its documented error."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.project.fuzz.readers import READERS
from tests.support.systems import TAKES_SECONDS

pytestmark = TAKES_SECONDS

WORDS = [
    b"null",
    b"true",
    b"-1",
    b"0",
    b"1e999",
    b"99999999999999999999",
    b'""',
    b'"\\ud800"',
    b"[]",
    b"{}",
    b"nan",
    b"'",
]


@st.composite
def damaged(draw: st.DrawFn, sample: bytes) -> bytes:
    """`sample`, with some of its bytes replaced."""
    for _ in range(draw(st.integers(0, 3))):
        start, length = draw(st.integers(0, len(sample))), draw(st.integers(0, 12))
        other = draw(st.sampled_from(WORDS) | st.binary(max_size=6))
        sample = sample[:start] + other + sample[start + length :]
    return sample


@pytest.mark.parametrize("name", READERS)
def test_every_parser_accepts_its_sample(name: str) -> None:
    reader = READERS[name]
    reader.read(reader.sealed(reader.sample))


@pytest.mark.parametrize("name", READERS)
@given(data=st.data())
def test_every_parser_accepts_any_bytes_or_raises_its_error(name: str, data: st.DataObject) -> None:
    READERS[name].try_on(data.draw(damaged(READERS[name].sample) | st.binary(max_size=60)))
