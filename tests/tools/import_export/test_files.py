"""Imports from files of commands, and exports to them."""

import gzip
import lzma
import re
import signal
import zlib
from pathlib import Path

import pytest

from tests.support.systems import needs_linux
from tfraft.cli.moving import MoveDisplay

pytestmark = pytest.mark.process

TYPED = r"""# Jobs
set greeting "grüß \"dich\"\x00"

  RPUSH jobs a 'b c'
GET greeting
SELECT 2
INCR n
select 0
incr n"""
RESP = (
    b"*1\r\n$5\r\nMULTI\r\n*3\r\n$3\r\nSET\r\n$8\r\ngreeting\r\n$14\r\n%b\r\n*1\r\n$4\r\nEXEC\r\n#TS:1700000000\r\n"
    b"*4\r\n$5\r\nrpush\r\n$4\r\njobs\r\n$1\r\na\r\n$3\r\nb c\r\nINCR n\r\n"
) % 'grüß "dich"\0'.encode()
EXPECTED = ['grüß "dich"\0'.encode(), [b"a", b"b c"], b"1"]
FILES = {
    "typed": TYPED.encode(),
    "CR LF": TYPED.replace("\n", "\r\n").encode(),
    "CR": TYPED.replace("\n", "\r").encode(),
    "byte order mark": TYPED.encode("utf-8-sig"),
    "UTF-16": TYPED.replace("\n", "\r\n").encode("utf-16"),
    "RESP": RESP,
    "RESP with LF": RESP.replace(b"\r\n", b"\n"),
    "gzip": gzip.compress(TYPED.encode("utf-16")),
}
START = b"*2\r\n$4\r\nECHO\r\n$31\r\ntf-raft export: start, format 1\r\n"
BODY = b"*3\r\n$4\r\nMSET\r\n$1\r\na\r\n$1\r\n1\r\n"
END = b"*2\r\n$4\r\nECHO\r\n$35\r\ntf-raft export: end, crc32 %08x\r\n" % zlib.crc32(BODY)
EXPORT = START + BODY + END


def contents(cluster):
    return [cluster.get("greeting"), cluster.execute("LRANGE", "jobs", 0, -1), cluster.get("n")]


@pytest.mark.parametrize("name", FILES)
def test_files_are_read_as_people_save_them(move, cluster, name):
    Path("data").write_bytes(FILES[name])
    assert move("import", "data") == 0
    assert contents(cluster) == EXPECTED


def test_commands_that_the_leader_leaves_for_later_are_executed_once_and_in_order(move, cluster):
    lines = ["SADD large " + " ".join(map(str, range(80_000)))]
    for number in range(3):
        lines += ["SUNIONSTORE copy large", f"RPUSH order {number}"]
    Path("data").write_text("\n".join(lines) + "\n", encoding="utf-8")
    assert move("import", "data") == 0
    assert cluster.execute("LRANGE", "order", 0, -1) == [b"0", b"1", b"2"]


def test_the_output_says_that_the_data_of_a_file_were_not_verified(move):
    Path("data").write_bytes(RESP)
    assert move("import", "data") == 0
    assert "each reply was checked, but the data were not verified" in move.out


def test_a_pipe_can_be_imported(move, cluster):
    assert move.import_pipe(RESP) == 0
    assert contents(cluster) == EXPECTED


def test_a_file_has_the_same_result_when_it_is_repeated_with_replace(move, cluster):
    Path("data").write_text(TYPED)
    cluster.set("own", 1)
    assert [move("import", "data", "--replace") for _ in range(2)] == [0, 0]
    assert (contents(cluster), cluster.get("own")) == (EXPECTED, b"1")


def test_replace_does_not_delete_keys_that_a_file_only_changes(move, cluster):
    Path("before").write_text("MSET a 1 b 1 c 1 d 1\nHSET h f 1 g 2\nRPUSH l x\nZADD z 1 x 2 y\nXADD s 1-1 f v\n")
    changes = "EXPIRE a 1000\nPERSIST b\nSET c 2 XX\nEVAL 'return 1' 1 d\nHDEL h f\nRPUSHX l y\nZADD z xx 3 x\n"
    Path("data").write_text(changes + "XGROUP CREATE s g 0\n")
    assert (move("import", "before"), move("import", "data", "--replace"), cluster.dbsize()) == (0, 0, 8)
    assert [cluster.execute(*read.split()) for read in ("GET c", "HLEN h", "LLEN l", "ZCARD z")] == [b"2", 1, 2, 2]


@pytest.mark.parametrize(
    ("second", "problem"),
    [
        (b"JSON.SET a . 1", 'line 2: "JSON.SET" is not a command for data that tf-raft supports'),
        (b"TF.EACH a", 'line 2: "TF.EACH" is not a command'),
        (b"SET a", "line 2: wrong number of arguments: SET key value"),
        (b'AUTH "s3cr', "line 2: a quote is not closed"),
        (b"SELECT 16", "line 2: SELECT needs a database from 0 to 15"),
        (b"FLUSHALL", "line 2: FLUSHALL can change other keys"),
        (b"SET " + b"k" * 70_000 + b" 1", "line 2: a key may have at most 65,536 bytes"),
        (b"*x\r\n", "line 2: expected the number of arguments"),
        (b"*2\r\n$3\r\nDEL\r\n", "line 5: the file ends within a command"),
        (b"*2\r\n$3\r\nDEL\r\n$5\r\nab", "line 6: the file ends within a command"),
        (b"*2\r\n$3\r\nDEL\r\n$2\r\na\r\n", "line 6: the argument does not have the announced 2 bytes"),
        (b"*2\r\n$3\r\nDEL\r\n$99999999999\r\n", "line 5: a command may have at most"),
    ],
    ids=lambda each: each[:20] if isinstance(each, str) else "",
)
def test_an_invalid_file_changes_nothing(move, cluster, second, problem):
    Path("data").write_bytes(b"SET a 1\n" + second)
    assert move("import", "data", "--replace") == 7
    assert f"error: data, {problem}" in move.err
    assert ("s3cr" in move.err, cluster.dbsize()) == (False, 0)


@pytest.mark.parametrize(("mode", "own"), [("--replace", b"1"), ("--flush", None)])
def test_an_interrupted_import_is_repeated_in_the_same_mode(move, cluster, monkeypatch, mode, own):
    def interrupt(*_):
        if cluster.exists("jobs"):
            signal.raise_signal(signal.SIGINT)

    cluster.set("own", 1)
    Path("data").write_text("RPUSH jobs a\n")
    with monkeypatch.context() as patch:
        patch.setattr(MoveDisplay, "progress", interrupt)
        assert move("import", "data", mode) == 130
    assert move.err == "interrupted; the target is incomplete: run the command again with the same options\n"
    assert (move("import", "data", mode), cluster.llen("jobs"), cluster.get("own")) == (0, 1, own)


INCOMPLETE = {
    "nothing": (b"", "is empty"),
    "only a byte order mark": (b"\xef\xbb\xbf", "is empty"),
    "an empty gzip file": (gzip.compress(b""), "is empty"),
    "no writes": (b"# Jobs\n\nSELECT 0\nGET a\n", "has no commands that write"),
    "a cut gzip file": (gzip.compress(b"SET a 1\n")[:-4], "is cut off or damaged"),
    "half a character": ("SET a 12".encode("utf-16")[:-1], "UTF-16, but is cut off"),
    "half a surrogate pair": ("SET a \ud800b".encode("utf-16", "surrogatepass"), "UTF-16, but is cut off or damaged"),
    "zeros after a crash": (BODY + bytes(100), "line 8: a zero byte"),
    "a torn transaction": (b"SET a 1\nmulti\nINCR a\n", "line 2: MULTI has no EXEC"),
    "a torn transaction and a whole one": (b"MULTI\nINCR a\nMULTI\nINCR a\nEXEC\n", "line 1: MULTI has no EXEC"),
    "the end of a transaction": (b"INCR a\nEXEC\n", "line 2: EXEC has no MULTI"),
    "an export without its end": (START + BODY, "the export is cut off"),
    "an export without its start": (BODY + END, "the start of this export is missing"),
    "an export without its middle": (START + END, "does not match its checksum"),
    "a changed export": (EXPORT.replace(b"\na\r", b"\nb\r"), "does not match its checksum"),
    "a cut export and a whole one": (START + BODY + EXPORT, "the export is cut off"),
    "a later format": (EXPORT.replace(b"format 1", b"format 2"), "import it with a newer tf-raft"),
}


@pytest.mark.parametrize("name", INCOMPLETE)
def test_an_incomplete_file_does_not_flush_the_cluster(move, cluster, name):
    data, problem = INCOMPLETE[name]
    Path("data").write_bytes(data)
    cluster.set("kept", 1)
    assert (move("import", "data", "--flush"), cluster.keys("*")) == (7, [b"kept"])
    assert problem in move.err


@pytest.mark.parametrize(("data", "problem"), [(b"", "has the program before"), (b"SET a 12", "ends within this line")])
def test_a_pipe_whose_writer_has_failed_does_not_flush_the_cluster(move, cluster, data, problem):
    cluster.set("kept", 1)
    assert (move.import_pipe(data, "--flush"), cluster.keys("*")) == (7, [b"kept"])
    assert problem in move.err


def test_a_file_that_is_still_being_written_changes_nothing(move, cluster, monkeypatch):
    def append_once(self, phase, done, total):
        monkeypatch.setattr(MoveDisplay, "progress", lambda *arguments: None)
        with Path("data").open("ab") as file:
            file.write(BODY)

    Path("data").write_bytes(BODY * 5000)
    monkeypatch.setattr(MoveDisplay, "progress", append_once)
    assert (move("import", "data"), cluster.dbsize()) == (7, 0)
    assert "data was written to while it was read" in move.err


@pytest.mark.parametrize(("data", "may_be_cut"), [(EXPORT, False), (BODY, True), (EXPORT + BODY, True)], ids=range(3))
def test_the_output_says_whether_a_cut_would_have_been_noticed(move, cluster, data, may_be_cut):
    Path("data").write_bytes(data)
    assert (move("import", "data"), cluster.get("a")) == (0, b"1")
    assert ("a cut between two commands would not be noticed" in move.out) == may_be_cut


@pytest.mark.parametrize("ending", ["", "\n"])
def test_a_last_line_without_its_ending_gives_a_warning(move, ending):
    Path("data").write_text("SET a 12" + ending)
    assert (move("import", "data"), "warning: the last line has no line ending" in move.out) == (0, not ending)


def test_the_export_of_an_empty_cluster_is_whole(move, cluster):
    assert move("export", "data") == 0
    assert move("import", "data", "--flush") == 0


@pytest.mark.parametrize("has_library", [False, True])
def test_an_export_without_keys_does_not_flush_the_cluster(move, cluster, has_library):
    if has_library:
        cluster.execute("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('one', function() return 1 end)")
    assert move("export", "data") == 0
    cluster.set("a", 1)
    assert (move("import", "data", "--flush"), cluster.dbsize()) == (7, 1)
    assert "data has no keys to carry, and --flush would delete 1 key" in move.err


def test_joined_exports_keep_their_databases(move, cluster):
    Path("data").write_text("SELECT 3\nSET b 1")
    assert (move("import", "data"), move("export", "first")) == (0, 0)
    Path("both").write_bytes(Path("first").read_bytes() + EXPORT)
    assert (move("import", "both", "--flush"), cluster.keys("*")) == (0, [b"a"])


def test_a_command_that_fails_is_listed_with_its_line(move, cluster):
    Path("data").write_text("SET a 1\nLPUSH a 1\nSET b 1\n")
    assert move("import", "data") == 4
    assert "not carried: line 2: WRONGTYPE " in move.err
    assert cluster.dbsize() == 2


def test_a_long_file_in_resp_has_the_right_line_numbers(move, cluster):
    pushes = b"*3\r\n$5\r\nRPUSH\r\n$1\r\na\r\n$100\r\n%b\n\r\n" % bytes(99) * 5000
    Path("data").write_bytes(pushes + b"INCR a\n" + pushes + b"*2\r\n$4\r\nINCR\r\n$1\r\na\r\n")
    assert (move("import", "data"), cluster.execute("LLEN", "a")) == (4, 10_000)
    assert re.findall("not carried: line ([0-9]+)", move.err) == ["40001", "80002"]


def test_scripts_in_a_file_are_executed(move, cluster):
    Path("data").write_text("SET a 1\nEVAL \"redis.call('INCR', KEYS[1])\" 1 a\n")
    assert (move("import", "data"), cluster.get("a")) == (0, b"2")


def test_files_that_cannot_be_read_are_explained(move):
    Path("data.xz").write_bytes(lzma.compress(RESP))
    Path("dump.rdb").write_bytes(b"REDIS0011")
    assert (move("import", "data.xz"), "is compressed with xz" in move.err) == (7, True)
    assert (move("import", "missing"), "missing cannot be read" in move.err) == (2, True)
    assert (move("import", "dump.rdb", "--redis-server", "./none"), "is not installed" in move.err) == (2, True)


def test_an_export_replaces_a_file_only_if_told_so(move, cluster):
    cluster.set("a", 1)
    Path("data").write_text("kept")
    assert (move("export", "data"), Path("data").read_text()) == (7, "kept")
    assert move("export", "data", "--replace") == 0
    assert Path("data").read_bytes() == EXPORT


def test_a_name_with_a_time_is_a_file_and_one_with_a_port_is_not(move):
    assert (move("export", "2026-12-25T22:30:00"), move("export", "localhost:6379")) == (0, 2)


def test_an_export_to_standard_output_prints_nothing_else_there(move, cluster):
    cluster.set("a", 1)
    assert move("export", "-") == 0
    assert move.out.split() == EXPORT.decode().split()


@needs_linux("/dev/full")
def test_an_export_that_cannot_be_written_is_reported(move, cluster):
    cluster.set("a", 1)
    assert move("export", "/dev/full") == 4
    assert "the export could not be written to /dev/full: " in move.err


def test_an_export_named_gz_is_compressed(move, cluster):
    cluster.set("a", 1)
    assert (move("export", "data.gz"), gzip.decompress(Path("data.gz").read_bytes())) == (0, EXPORT)


def test_an_import_of_a_backup_names_restore(move):
    assert (move("backup", "data"), move("import", "data")) == (0, 7)
    assert "data is a backup, not an export: use tf-raft restore" in move.err
