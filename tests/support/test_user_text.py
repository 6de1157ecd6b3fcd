"""Text files with the encodings and line ends of common editors and shells: they have the same meaning, or the error
names the cause."""

import asyncio
import codecs
import io
import os
import sys

import msgspec
import pytest

from tfraft.adapters.security.passwords import hash_password
from tfraft.adapters.security.rank import Rank
from tfraft.adapters.security.users import User, read_users, write_users
from tfraft.cli.main import main
from tfraft.cli.passwords import new_password, password_of
from tfraft.cli.prompt.batch import lines
from tfraft.errors import SettingError
from tfraft.server.config.setting_sources import from_file
from tfraft.support.user_text import Utf8Stream
from tfraft.testing.judge.history_files import read_history
from tfraft.testing.simulator.plan import draw_plan
from tfraft.testing.simulator.replays import FORMAT, SavedFailure, read_replay
from tfraft.trace.step import read_header

FORMS = {
    "with a byte order mark": lambda text: codecs.BOM_UTF8 + text.encode(),
    "from PowerShell": lambda text: codecs.BOM_UTF16_LE + text.replace("\n", "\r\n").encode("utf-16-le"),
    "in big-endian UTF-16": lambda text: codecs.BOM_UTF16_BE + text.encode("utf-16-be"),
    "from Windows": lambda text: text.replace("\n", "\r\n").encode(),
    "with blank lines at the end": lambda text: text.encode() + b"\n \n\n",
}

HISTORY = """{"history": "tf-raft", "version": 1}
{"client": "c", "command": ["GET", "ä"], "invoked_at": 1, "returned_at": 2, "outcome": "ok", "reply": "1"}
"""


def lines_of(path):
    async def read():
        file = os.open(path, os.O_RDONLY)
        try:
            return [line.strip() async for line in lines(file) if line.strip()]
        finally:
            os.close(file)

    return asyncio.run(read())


def typed_password(path):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(path.read_bytes())))
        return new_password("ada")


READERS = {
    "settings": ('id = "n1"  # größer\njoin = ["a:1"]\n', from_file),
    "a history": (HISTORY, read_history),
    "a history of Jepsen": (
        "{:process 0, :type :invoke, :f :read}\n{:process 0, :type :ok, :f :read}\n",
        read_history,
    ),
    "a script": ("SET a ä\nGET a\n", lines_of),
    "a password in a file": ("gehe1m-ä\n", lambda path: password_of("ada", str(path))),
    "a password on standard input": ("gehe1m-ä\n", typed_password),
    "users": (write_users([User("ada", Rank.WRITE, hash_password(b"secret"))]).decode(), read_users),
    "a run to replay": (msgspec.json.encode(SavedFailure(FORMAT, "a rule", draw_plan(1))).decode(), read_replay),
}


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("kind", READERS)
def test_a_file_has_the_same_meaning_with_any_line_ends(kind, form, tmp_path):
    text, read = READERS[kind]
    clean, other = tmp_path / "clean", tmp_path / "other"
    clean.write_bytes(text.encode())
    other.write_bytes(FORMS[form](text))
    for path in (clean, other):
        path.chmod(0o600)
    assert read(other) == read(clean)


def test_the_error_for_another_encoding_names_the_line(tmp_path):
    path = tmp_path / "n1.toml"
    path.write_bytes('id = "n1"\n# größer\n'.encode("latin-1"))
    with pytest.raises(SettingError, match=r"line 2 is not in UTF-8 \(byte 0xf6\): save the file in that encoding"):
        from_file(path)


def test_a_history_may_have_the_line_ends_of_old_macs(tmp_path):
    (tmp_path / "h.jsonl").write_text(HISTORY.replace("\n", "\r"), encoding="utf-8")
    assert len(read_history(tmp_path / "h.jsonl").operations) == 1


@pytest.mark.parametrize(
    ("character", "name"), [("\N{NO-BREAK SPACE}", "NO-BREAK SPACE"), ("“", "LEFT DOUBLE QUOTATION")]
)
def test_an_invisible_or_similar_character_is_named_in_the_error(character, name, tmp_path):
    """For example from text that was copied from a web page."""
    (tmp_path / "n1.toml").write_text(f'id ={character}"n1"\n', encoding="utf-8")
    with pytest.raises(SettingError, match=name):
        from_file(tmp_path / "n1.toml")


def test_the_error_for_a_history_as_json_array_names_the_expected_format(tmp_path):
    (tmp_path / "h.json").write_text("[" + HISTORY.strip().replace("\n", ",\n") + "]", encoding="utf-8")
    with pytest.raises(SettingError, match="one object per line"):
        read_history(tmp_path / "h.json")


def test_the_error_for_a_trace_in_utf_16_names_the_encoding(tmp_path):
    (tmp_path / "t.trace").write_text('{"trace": "tf-raft"}\n', encoding="utf-16")
    with pytest.raises(SettingError, match="is in UTF-16: save it in UTF-8"):
        read_header(tmp_path / "t.trace")


@pytest.mark.parametrize(
    "text", ["", "\n\n", '{"history": "tf-raft", "version": 1}\n', "{:process :nemesis, :type :info}"]
)
def test_check_refuses_a_history_without_operations(text, tmp_path, capsys):
    (tmp_path / "h").write_text(text)
    assert main(["check", str(tmp_path / "h")]) == 2
    assert "Linearizable" not in capsys.readouterr().out


def test_a_campaign_without_a_finished_seed_is_not_a_success(capsys):
    assert main(["simulate", "--at-most", "0.000001ms", "--workers", "1"]) == 2
    assert "Everything held" not in capsys.readouterr().out


def test_a_first_line_that_is_shorter_than_a_mark_is_not_held_back():
    assert Utf8Stream().feed(b"\n", is_end=False) == b"\n"
