"""The JSON state file: readable by people, and every damage is detected."""

import json
import stat
import zlib
from pathlib import Path

import pytest

from tests.support.state_runs import SMALL, STORED, contents, entry, loaded, saves
from tests.support.systems import needs_unix, takes_long
from tfraft.adapters.state.json import LocalStateManager
from tfraft.adapters.state.json_format import Codec
from tfraft.core.base import Base
from tfraft.core.configuration import Configuration
from tfraft.core.effects import Save, Saved
from tfraft.core.entry import Entries, EntryKind
from tfraft.errors import CorruptState, DataError, DataLocked, ForeignData, SettingError
from tfraft.store import codec as store_codec

COMMANDS = Codec(
    lambda data: [word.decode() for word in store_codec.decode(data)],
    lambda words: store_codec.encode([word.encode() for word in words]),
)


@pytest.fixture
def path(tmp_path: Path) -> Path:
    """A small file of server n1 in cluster c1."""
    assert saves(LocalStateManager("n1", tmp_path, cluster_id="c1"), SMALL) == [None]
    return tmp_path / "n1.json"


# --- Readability ---


def test_json_file_has_one_line_for_each_entry(tmp_path: Path) -> None:
    entries = Entries.of(
        entry(b"", kind=EntryKind.NO_OP),
        entry(Configuration.of({"n1": "h:1"}).encode(), kind=EntryKind.CONFIGURATION),
        entry(store_codec.encode([b"SET", "größe".encode(), b'two "words"'])),
        entry(store_codec.encode([b"SET", b"\xff", b""])),
        entry(b"just text", term=2),
        entry(b"two\nlines", term=2),
    )
    saves(LocalStateManager("n1", tmp_path, cluster_id="c1", codec=COMMANDS), Save(2, "n2", 1, entries))
    text = (tmp_path / "n1.json").read_text("utf-8")
    assert text.splitlines() == [
        "{",
        '"format": 2,',
        '"cluster_id": "c1",',
        '"server_id": "n1",',
        '"current_term": 2,',
        '"voted_for": "n2",',
        '"base": {"index":0,"term":0,"configuration":{"voters":{}},"configuration_index":0},',
        '"log": [',
        '{"index": 1, "term": 1, "kind": "no-op"},',
        '{"index": 2, "term": 1, "kind": "configuration", "json": {"voters":{"n1":"h:1"}}},',
        '{"index": 3, "term": 1, "kind": "command", "json": ["SET","größe","two \\"words\\""]},',
        '{"index": 4, "term": 1, "kind": "command", "base64": "k8QDU0VUxAH/xAA="},',
        '{"index": 5, "term": 2, "kind": "command", "text": "just text"},',
        '{"index": 6, "term": 2, "kind": "command", "base64": "dHdvCmxpbmVz"}',
        "],",
        text.splitlines()[-2],
        "}",
    ]
    assert json.loads(text)["checksum"].startswith("crc32:")
    found = loaded(LocalStateManager("n1", tmp_path, codec=COMMANDS))
    assert found is not None
    assert found.entries == entries


@pytest.mark.parametrize(
    "bad",
    [
        Codec(lambda data: {"not": "invertible"}, lambda shown: b"something else"),
        Codec(lambda data: 1 / 0, lambda shown: b""),
        Codec(lambda data: data, lambda shown: b""),
        Codec(lambda data: float("nan"), lambda shown: b""),
    ],
    ids=["other bytes", "raises", "no JSON", "nothing"],
)
def test_codec_that_does_not_round_trip_is_not_used(tmp_path: Path, bad: Codec) -> None:
    entries = Entries.of(entry(b"text"), entry(b"\x00\xff"))
    assert saves(LocalStateManager("n1", tmp_path, codec=bad), Save(1, None, 1, entries)) == [None]
    assert loaded(LocalStateManager("n1", tmp_path)) == Saved(1, None, entries=entries)


def test_json_file_with_readable_commands_requires_its_codec(tmp_path: Path) -> None:
    data = store_codec.encode([b"SET", b"a", b"1"])
    saves(LocalStateManager("n1", tmp_path, codec=COMMANDS), Save(1, None, 1, Entries.of(entry(data))))
    with pytest.raises(CorruptState, match=r"n1\.json .* entry 1 .* codec that wrote it"):
        loaded(LocalStateManager("n1", tmp_path))


def test_edited_json_file_is_refused_with_the_checksum_that_would_match(path: Path) -> None:
    text = path.read_text("utf-8").replace('"hello"', '"HELLO"')
    path.write_text(text)
    with pytest.raises(CorruptState, match=r"n1\.json is damaged: the checksum at line 12, column 1") as refusal:
        loaded(LocalStateManager("n1", path.parent))
    fits = next(word for word in str(refusal.value).split() if word.startswith('"crc32:'))
    # A user corrects the checksum as the message says, with an editor that adds no newline at the end.
    path.write_text(text.replace('"' + json.loads(text)["checksum"] + '"', fits).rstrip())
    assert loaded(LocalStateManager("n1", path.parent)) == Saved(
        1, "n1", STORED.base, Entries.of(STORED.entries[0], entry(b"HELLO"))
    )


@needs_unix("Windows has no modes of files")
def test_directories_and_files_are_private_to_their_owner(tmp_path: Path) -> None:
    directory = tmp_path / "new" / "deeper"
    saves(LocalStateManager("n1", directory), SMALL)
    modes = {
        path.name: stat.S_IMODE(path.stat().st_mode) for path in (directory.parent, directory, *directory.iterdir())
    }
    assert modes == {"new": 0o700, "deeper": 0o700, "n1.json": 0o600, "n1.lock": 0o600}


@pytest.mark.parametrize(
    "server_id", ["", ".", "..", "../n1", "a/b", "a\x00", "-n1", ".n1", "n 1", "n1\n", "ñ", "x" * 64]
)
def test_server_id_that_is_not_a_valid_file_name_is_refused(tmp_path: Path, server_id: str) -> None:
    with pytest.raises(SettingError, match="needs an id"):
        LocalStateManager(server_id, tmp_path)


@pytest.mark.parametrize(
    "server_id", ["n1", "NODE", pytest.param("NODE0:55000", marks=needs_unix("a colon")), "a.b_c-d", "x" * 63]
)
def test_valid_server_id_is_the_name_of_the_file(tmp_path: Path, server_id: str) -> None:
    assert loaded(LocalStateManager(server_id, tmp_path)) is None
    assert (tmp_path / f"{server_id}.json").exists()


# --- Damage ---


def refusal_of(path: Path, text: bytes) -> str | None:
    """Load a file with this text.

    Returns the error message, after which nothing is changed, or None if the state is intact."""
    path.write_bytes(text)
    before = contents(path.parent)
    try:
        assert loaded(LocalStateManager("n1", path.parent, cluster_id="c1")) == STORED
    except DataError as error:
        assert contents(path.parent) == before
        return str(error)
    return None


@pytest.mark.ci
@pytest.mark.parametrize("flip", [0x01, 0x04, 0x10, 0x20, 0x80, 0xFF])
def test_any_flipped_byte_in_a_json_file_is_detected_or_harmless(path: Path, flip: int) -> None:
    text = path.read_bytes()
    harmless = []
    for position in range(len(text)):
        damaged = bytearray(text)
        damaged[position] ^= flip
        message = refusal_of(path, bytes(damaged))
        if message is None:
            harmless.append(position)
        else:
            assert str(path) in message
            assert "line" in message or "newer" in message, message
    # Only white space around the last brace may change undetected.
    assert all(text[position : position + 1].isspace() for position in harmless)
    assert len(harmless) <= 3


def test_json_file_truncated_at_any_length_is_refused(path: Path) -> None:
    text = path.read_bytes()
    for length in range(len(text) - 1):
        message = refusal_of(path, text[:length])
        assert message is not None
        assert f"{path} is damaged" in message
    assert refusal_of(path, text[:-1]) is None


@pytest.mark.parametrize("filler", [b"\x00", b"{", b"\n", b"["])
def test_json_file_with_foreign_content_is_refused(path: Path, filler: bytes) -> None:
    """A power cut may leave a file of the right length that contains only zeros."""
    message = refusal_of(path, filler * len(path.read_bytes()))
    assert message is not None
    assert "not JSON at line" in message


def with_checksum(text: str) -> bytes:
    """The text with a matching checksum, as after a correction by hand."""
    body = text[: text.rindex('"checksum"')].encode()
    return body + b'"checksum": "crc32:%08x"\n}\n' % zlib.crc32(body)


@pytest.mark.parametrize(
    ("old", "new", "place"),
    [
        ('"format": 2', '"format": 0', "the format in line 2 must be a number of at least 1, not 0"),
        ('"format": 2', '"format": "1"', "the format in line 2 must be a number of at least 1, not '1'"),
        ('"format": 2,', "", "the format in line 2 must be a number of at least 1, not None"),
        ('"current_term": 1', '"current_term": -1', r"\$\.current_term"),
        ('"current_term": 1', '"current_term": true', r"\$\.current_term"),
        ('"voted_for": "n1",', "", "voted_for"),
        ('"voted_for": "n1"', '"voted_for": 1', r"\$\.voted_for"),
        ('"voted_for"', '"extra": 1, "voted_for"', "extra"),
        ('{"voters":{"n1":":1"}}', "{}", "missing required field `voters`"),
        ('{"voters":{"n1":":1"}}', '{"voters":{"n1":1}}', r"\$\.base\.configuration"),
        ('"log": [', '"log": [7,', "entry 1 of the log"),
        ('"index": 2', '"index": 3', "entry 2 of the log is wrong: its index is 3"),
        ('"current_term": 1', '"current_term": 0', "entry 1 .* with current_term 0"),
        ('"index": 1, "term": 1', '"index": 1, "term": 2', "entry 1 of the log is wrong: its term is 2"),
        ('"kind": "command"', '"kind": "comand"', "entry 2 .*comand"),
        ('"text": "hello"', '"base64": "aGVs*bG8="', "entry 2 of the log"),
        ('"text": "hello"', '"base64": "aGVsbG8=", "text": "hello"', "entry 2 .* more than one"),
        ('"text": "hello"', '"json": "hello"', "entry 2 .* codec that wrote it"),
        ('"text": "hello"', '"txt": "hello"', "entry 2 .*txt"),
    ],
)
def test_error_for_a_wrong_field_with_a_matching_checksum_names_the_field(
    path: Path, old: str, new: str, place: str
) -> None:
    text = path.read_text("utf-8")
    assert old in text
    path.write_bytes(with_checksum(text.replace(old, new)))
    with pytest.raises(CorruptState, match=place) as refusal:
        loaded(LocalStateManager("n1", path.parent))
    assert str(path) in str(refusal.value)
    assert "\n" not in str(refusal.value)


@takes_long
@pytest.mark.parametrize("filler", [b"", b"\0"], ids=["missing", "zeros"])
def test_json_file_without_its_end_is_refused(path, filler):
    text = path.read_bytes()
    for size in range(len(text) - 1):
        path.write_bytes(text[:size].ljust(size + len(filler) * (len(text) - size), filler or b" "))
        with pytest.raises(CorruptState):
            loaded(LocalStateManager("n1", path.parent))


def test_command_that_the_codec_cannot_encode_is_damage(tmp_path: Path) -> None:
    data = store_codec.encode([b"SET", b"a", b"1"])
    saves(LocalStateManager("n1", tmp_path, codec=COMMANDS), Save(1, None, 1, Entries.of(entry(data))))
    path = tmp_path / "n1.json"
    path.write_bytes(with_checksum(path.read_text("utf-8").replace('["SET","a","1"]', "[7]")))
    with pytest.raises(CorruptState, match="entry 1 of the log is wrong: its json is not valid for the codec"):
        loaded(LocalStateManager("n1", tmp_path, codec=COMMANDS))


def test_decreasing_terms_are_damage(tmp_path: Path) -> None:
    saves(LocalStateManager("n1", tmp_path), Save(3, None, 1, Entries.of(entry(b"a"), entry(b"b", term=2))))
    path = tmp_path / "n1.json"
    path.write_bytes(with_checksum(path.read_text("utf-8").replace('"index": 1, "term": 1', '"index": 1, "term": 3')))
    with pytest.raises(CorruptState, match=r"entry 2 .* its term is 2, after 3"):
        loaded(LocalStateManager("n1", tmp_path))


@pytest.mark.parametrize("text", [b"[]", b"1", b'"x"'])
def test_json_that_is_not_an_object_is_damage(path: Path, text: bytes) -> None:
    assert "not a JSON object" in (refusal_of(path, text) or "")


def test_error_for_a_damaged_json_file_has_line_and_column(path: Path) -> None:
    text = path.read_bytes()
    message = refusal_of(path, text.replace(b'"voted_for": "n1"', b'"voted_for": n1'))
    assert message is not None
    assert "not JSON at line 6, column 14" in message
    message = refusal_of(path, text.replace(b'"hello"', b'"he\xffllo"'))
    assert message is not None
    assert "not UTF-8 at line 10, column 55" in message


# --- Files of other servers, clusters and versions ---


def test_json_file_of_another_server_is_refused(path: Path) -> None:
    path.rename(path.with_name("n2.json"))
    with pytest.raises(ForeignData, match=r"n2\.json is the state of server n1, not of n2"):
        loaded(LocalStateManager("n2", path.parent, cluster_id="c1"))


def test_json_file_of_another_cluster_is_refused(path: Path) -> None:
    with pytest.raises(ForeignData, match=r"n1\.json belongs to cluster c1, not to c2"):
        loaded(LocalStateManager("n1", path.parent, cluster_id="c2"))


def test_json_file_without_a_cluster_id_is_refused_by_a_cluster(tmp_path: Path) -> None:
    saves(LocalStateManager("n1", tmp_path), SMALL)
    with pytest.raises(ForeignData, match="belongs to cluster without an id, not to c1"):
        loaded(LocalStateManager("n1", tmp_path, cluster_id="c1"))


def test_manager_without_a_cluster_id_accepts_any_file_and_keeps_its_cluster_id(path: Path) -> None:
    assert saves(LocalStateManager("n1", path.parent), Save(2, None)) == [None]
    found = loaded(LocalStateManager("n1", path.parent, cluster_id="c1"))
    assert found == Saved(2, None, STORED.base, STORED.entries)


def test_json_file_of_a_newer_format_is_refused(path: Path) -> None:
    path.write_text(path.read_text("utf-8").replace('"format": 2', '"format": 4'))
    before = contents(path.parent)
    with pytest.raises(ForeignData, match=r"n1\.json has format 4 of a newer tf-raft; this version reads format 3"):
        loaded(LocalStateManager("n1", path.parent))
    assert contents(path.parent) == before


def test_second_manager_of_a_server_is_refused_until_the_first_is_closed(path: Path) -> None:
    first, second = (LocalStateManager("n1", path.parent) for _ in range(2))
    first.load()
    with pytest.raises(DataLocked, match=r"in use by this same process \d+"):
        second.load()
    assert loaded(LocalStateManager("n2", path.parent)) is None
    first.close()
    assert second.load() == STORED
    second.close()


def test_manager_that_refused_its_file_has_released_the_lock(path: Path) -> None:
    with pytest.raises(ForeignData):
        LocalStateManager("n1", path.parent, cluster_id="c2").load()
    assert loaded(LocalStateManager("n1", path.parent)) == STORED


def test_json_file_of_format_1_is_read_and_rewritten_in_the_current_format(path: Path) -> None:
    text = path.read_text("utf-8").replace('"format": 2', '"format": 1')
    base = '"base": {"index":0,"term":0,"configuration":{"voters":{"n1":":1"}},"configuration_index":0}'
    assert base in text
    path.write_bytes(with_checksum(text.replace(base, '"configuration": {"voters":{"n1":":1"}}')))
    assert loaded(LocalStateManager("n1", path.parent)) == STORED
    assert path.read_text("utf-8").startswith('{\n"format": 2,\n')


def test_json_file_of_a_compacted_log_starts_after_its_base(path: Path) -> None:
    save = Save(2, "n2", 5, Entries.of(entry(b"fifth", term=2)), Base(4, 2, STORED.base.configuration, 3))
    saves(LocalStateManager("n1", path.parent), save)
    lines = path.read_text("utf-8").splitlines()
    assert lines[6:9] == [
        '"base": {"index":4,"term":2,"configuration":{"voters":{"n1":":1"}},"configuration_index":3},',
        '"log": [',
        '{"index": 5, "term": 2, "kind": "command", "text": "fifth"}',
    ]
    path.write_bytes(with_checksum(path.read_text("utf-8").replace('"index": 5', '"index": 4')))
    with pytest.raises(CorruptState, match="entry 5 of the log is wrong: its index is 4"):
        loaded(LocalStateManager("n1", path.parent))
