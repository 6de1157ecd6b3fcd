"""The encoding of client requests in log entries."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tfraft.store.envelope import CommandEnvelope, EnvelopeError, Registration

NUMBERS = st.integers(0, 2**64 - 1)
PLAIN = st.builds(CommandEnvelope, NUMBERS, st.binary(max_size=20))
IN_SESSION = st.builds(
    CommandEnvelope, NUMBERS, st.binary(max_size=20), st.integers(1, 2**64 - 1), NUMBERS, NUMBERS, st.booleans()
)
REGISTRATIONS = st.builds(Registration, NUMBERS, NUMBERS, NUMBERS)


@given(PLAIN | IN_SESSION)
def test_a_command_envelope_survives_encoding_and_decoding(command: CommandEnvelope) -> None:
    assert CommandEnvelope.decode(command.encode()) == command


@given(REGISTRATIONS)
def test_a_registration_survives_encoding_and_decoding(registration: Registration) -> None:
    assert Registration.decode(registration.encode()) == registration


def test_the_encoding_of_envelopes_is_stable() -> None:
    """Every server stores these bytes in its log, so a change needs a new version of the log format."""
    assert CommandEnvelope(0x0102, b"SET").encode() == bytes.fromhex("00 0201000000000000") + b"SET"
    assert (
        CommandEnvelope(1, b"SET", 2, 3, 4).encode()
        == bytes.fromhex("01 0100000000000000 0200000000000000 0300000000000000 0400000000000000") + b"SET"
    )
    assert (
        CommandEnvelope(1, b"SET", 2, 3, 4, True).encode() == b"\3" + CommandEnvelope(1, b"SET", 2, 3, 4).encode()[1:]
    )
    assert Registration(1, 2, 3).encode() == bytes.fromhex("02 0100000000000000 0200000000000000 0300000000000000")


def test_a_command_without_a_session_is_encoded_without_sequence_numbers() -> None:
    assert CommandEnvelope(1, b"x", 0, 7, 7).encode() == CommandEnvelope(1, b"x").encode()


COMMAND = CommandEnvelope(1, b"", 2, 3, 4).encode()
REGISTRATION = Registration(1, 2, 3).encode()


@pytest.mark.parametrize(
    "data",
    [
        b"",
        b"\0" * 8,
        COMMAND[:-1],
        CommandEnvelope(1, b"long enough to be in a session, but for the length of its header").encode()[:8],
        b"\x01" + bytes(32),
        b"\x04" + COMMAND[1:],
        REGISTRATION,
    ],
    ids=["nothing", "short plain", "short session", "cut", "client 0", "unknown form", "registration"],
)
def test_invalid_bytes_are_not_decoded_as_a_command(data: bytes) -> None:
    with pytest.raises(EnvelopeError, match=r"expected a command.*found \d+ bytes"):
        CommandEnvelope.decode(data)


@pytest.mark.parametrize(
    "data",
    [b"", REGISTRATION[:-1], REGISTRATION + b"\0", b"\x03" + REGISTRATION[1:], CommandEnvelope(1, bytes(16)).encode()],
    ids=["nothing", "short", "long", "unknown form", "command"],
)
def test_invalid_bytes_are_not_decoded_as_a_registration(data: bytes) -> None:
    with pytest.raises(EnvelopeError, match=r"expected a registration, found \d+ bytes"):
        Registration.decode(data)


@given(st.binary(max_size=60))
def test_each_value_has_exactly_one_encoding(data: bytes) -> None:
    for form in (CommandEnvelope, Registration):
        try:
            value = form.decode(data)
        except EnvelopeError:
            continue
        assert value.encode() == data
