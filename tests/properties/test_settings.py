"""Property: any settings are accepted, or refused with a short error message."""

from pathlib import Path
from tempfile import TemporaryDirectory

from hypothesis import given
from hypothesis import strategies as st

from tfraft.errors import DataError, SettingError
from tfraft.server.config.setting_sources import read_settings
from tfraft.server.config.settings import SETTINGS, ServeSettings
from tfraft.server.server_directory import ServerFile, decode

KEYS = st.sampled_from(list(SETTINGS))
WORDS = st.text(max_size=40) | st.sampled_from(["n1", "127.0.0.1:1", "true", "1", "0.2", "json", "info"])


def assert_accepted_or_refused(options: dict[str, object], environ: dict[str, str], file: bytes) -> None:
    """Check that these settings are accepted, or raise a SettingError with one printable line."""
    with TemporaryDirectory() as directory:
        path = Path(directory) / "serve.toml"
        path.write_bytes(file)
        told = ""
        try:
            assert isinstance(read_settings(options, environ, config=str(path)), ServeSettings)
        except SettingError as error:
            told = str(error)
        assert told.isprintable()
        assert len(told) < 1_000


@given(st.dictionaries(KEYS, WORDS))
def test_any_options_are_accepted_or_refused(options: dict[str, object]) -> None:
    assert_accepted_or_refused(options, {}, b"")


@given(st.dictionaries(KEYS.map(lambda key: SETTINGS[key].variable) | WORDS.map("TFRAFT_".__add__), WORDS))
def test_any_environment_variables_are_accepted_or_refused(environ: dict[str, str]) -> None:
    assert_accepted_or_refused({"id": "n1", "data_dir": "d"}, environ, b"")


@given(
    st.binary(max_size=200)
    | st.dictionaries(KEYS | WORDS, WORDS | st.integers() | st.floats()).map(repr).map(str.encode)
)
def test_any_bytes_in_a_settings_file_are_accepted_or_refused(file: bytes) -> None:
    assert_accepted_or_refused({"id": "n1", "data_dir": "d"}, {}, file)


@given(
    st.lists(st.tuples(KEYS, st.sampled_from(["1", "-1", "1.5", "true", "'x'", "[]", "{}", "['a:1']", "1979-05-27"])))
)
def test_any_toml_values_are_accepted_or_refused(lines: list[tuple[str, str]]) -> None:
    file = "".join(f"{key} = {value}\n" for key, value in dict(lines).items())
    assert_accepted_or_refused({"id": "n1", "data_dir": "d"}, {}, file.encode())


@given(st.binary(max_size=200))
def test_any_bytes_in_the_settings_file_of_a_server_are_accepted_or_refused(text: bytes) -> None:
    told = "server.toml"
    try:
        assert isinstance(decode(text, "server.toml"), ServerFile)
    except DataError as error:
        told = str(error)
    assert "server.toml" in told
