"""Imports of append-only files, and of other files that redis-server has to load."""

import gzip
import os
import shutil
import time
from pathlib import Path

import pytest

from tests.support.redis_servers import FAR_MS, real_redis
from tests.tools.import_export.redis_files import RENEWED, files_in, joined, redis_with, resp, state_of, write_files

pytestmark = [pytest.mark.process, pytest.mark.usefixtures("loader")]

BASE, LATER, MANIFEST = (f"appendonlydir/appendonly.aof.{end}" for end in ("2.base.rdb", "2.incr.aof", "manifest"))


@pytest.fixture(scope="module")
def originals(tmp_path_factory):
    directory = tmp_path_factory.mktemp("redis")
    write_files(directory)
    return directory


@pytest.fixture
def files(originals, move, cluster):
    """Copies the files to the working directory, and gives the cluster a key."""
    shutil.copytree(originals, ".", dirs_exist_ok=True)
    cluster.set("kept", 1)


@pytest.fixture
def refusal(files, move, cluster):
    """Imports with --flush, and returns the error, after which the cluster must be unchanged."""

    def run(source, code=7):
        assert (move("import", source, "--flush"), cluster.keys("*")) == (code, [b"kept"])
        return move.err

    return run


@pytest.mark.parametrize("name", ["appendonlydir", MANIFEST, "joined"])
def test_an_append_only_file_gives_what_redis_loads(move, files, target, name):
    before = files_in(Path("appendonlydir"))
    Path("joined").write_bytes(joined(Path("appendonlydir")))
    assert (move("import", name, "--flush"), "and verified them" in move.out) == (0, True)
    assert (move("export", target.url), files_in(Path("appendonlydir"))) == (0, before)
    with redis_with(before) as oracle:
        assert target.state() == state_of(oracle)


@pytest.mark.parametrize(
    ("name", "data"),
    [
        ("appendonly.aof", resp(*RENEWED[1:])),
        ("APPENDONLY.AOF.gz", gzip.compress(resp(*RENEWED[1:]))),
        ("data", resp(*RENEWED)),
        ("data", b"#TS:1700000000\r\n" + resp("MULTI", *RENEWED, "EXEC")),
        ("data", resp("SELECT 0", "SET session a", "PEXPIREAT session 1000", f"PEXPIREAT session {FAR_MS}")),
    ],
    ids=range(5),
)
def test_nothing_expires_while_an_append_only_file_is_loaded(move, cluster, name, data):
    Path(name).write_bytes(data)
    assert move("import", name) == 0
    assert (cluster.keys("*"), cluster.execute("PEXPIRETIME", "session")) == ([b"session"], FAR_MS)


def test_a_key_that_was_computed_from_one_that_has_expired_since_is_kept(move, cluster):
    first = "SELECT 0", "SET old a", "DEL old", "SADD old a", "PEXPIREAT old 1000"
    Path("data").write_bytes(resp(*first, "SET new a", "SUNIONSTORE new old"))
    assert (move("import", "data"), cluster.keys("*")) == (0, [b"new"])


def test_an_export_without_marks_needs_no_redis_server(move, originals, target):
    with redis_with({"dump.rdb": (originals / "dump.rdb").read_bytes()}) as source:
        source.run("SWAPDB 0 2")  # The export then starts with SELECT, like an append-only file.
        assert (move("import", source.url), move("export", "data")) == (0, 0)
        Path("old").write_bytes(Path("data").read_bytes().partition(b"format 1\r\n")[2].rpartition(b"*2\r\n")[0])
        assert (move("import", "old", "--flush", "--redis-server", "./none"), move("export", target.url)) == (0, 0)
        assert target.state() == source.state()


def test_an_export_is_checked_whatever_its_name(move, files, refusal):
    assert move("export", "data.aof") == 0
    Path("data.aof").write_bytes(Path("data.aof").read_bytes().rpartition(b"*2\r\n")[0])
    assert "the export is cut off" in refusal("data.aof")


def test_an_rdb_file_from_the_standard_output_of_redis_cli_is_imported(move, files, cluster):
    assert move.import_pipe(Path("dump.rdb").read_bytes() + b"0123456789" * 4, "--flush") == 0
    assert cluster.get("count") == b"5"


@pytest.mark.parametrize("part", [BASE, LATER])
def test_one_part_of_a_directory_is_refused(refusal, part):
    assert "only one part of an append-only file: import the directory appendonlydir" in refusal(part)
    assert "only one part of an append-only file: import the whole" in refusal(shutil.copy(part, "."))


def test_a_base_is_recognized_under_another_name_unless_that_ends_with_aof(move, refusal):
    assert "is the base of an append-only file" in refusal(shutil.copy(BASE, "monday.rdb"))
    assert move("import", shutil.copy(BASE, "data.aof"), "--flush") == 0


@pytest.mark.parametrize("part", [BASE, LATER, MANIFEST])
def test_a_directory_that_lacks_a_file_is_refused(refusal, part):
    Path(part).unlink()
    assert ("without the manifest" if part == MANIFEST else f"{part} is missing") in refusal("appendonlydir")


def test_an_empty_base_is_refused_although_redis_would_skip_it(refusal):
    Path(BASE).write_bytes(b"")
    assert f"{BASE} is empty" in refusal("appendonlydir")


def test_a_manifest_that_lacks_the_later_writes_is_refused(refusal):
    Path(MANIFEST).write_text(Path(MANIFEST).read_text().splitlines(keepends=True)[0])
    assert "does not list the later writes in appendonly.aof.2.incr.aof" in refusal("appendonlydir")


def test_a_manifest_can_only_list_files_beside_it(refusal):
    Path(MANIFEST).write_text("file ../dump.rdb seq 1 type b\n")
    assert "is cut off or damaged in line 1" in refusal("appendonlydir")


def test_the_directory_of_a_redis_names_its_sources(refusal):
    assert "name the source in it, appendonlydir or dump.rdb" in refusal(".", code=2)


@pytest.mark.parametrize("rdb_time", [0, FAR_MS // 1000], ids=["as written", "copied last"])
def test_an_rdb_file_that_is_older_than_the_append_only_file_beside_it_is_refused(refusal, rdb_time):
    later = time.time() + 2
    os.utime(LATER, (later, later))
    os.utime("dump.rdb", (rdb_time, rdb_time))
    assert "is older than the append-only file beside it: import appendonlydir" in refusal("dump.rdb")


def test_an_rdb_file_that_was_saved_after_the_last_write_is_imported(move, files):
    for path in Path("appendonlydir").iterdir():
        os.utime(path, (1000, 1000))
    assert (move("import", "dump.rdb", "--flush"), "warning" in move.out) == (0, False)


def test_files_beside_an_append_only_file_give_warnings(move, files):
    Path("nodes.conf").touch()
    assert move("import", "appendonlydir", "--flush") == 0
    assert "warning: these are the data of only one node of a Redis Cluster" in move.out
    assert "warning: if Redis last ran with `appendonly no`, its data are in " in move.out


def stop_cleanly(appends, *lines):
    """Run a Redis in the working directory. It ends with a SAVE, as after SHUTDOWN."""
    with real_redis("--dir", os.getcwd(), "--appendonly", appends, "--appendfsync", "no") as server:
        server.run(*lines, "SAVE")


@pytest.mark.parametrize("name", ["appendonlydir", "appendonly.aof"])
def test_the_append_only_file_of_a_cleanly_stopped_redis_gives_no_warning(move, files, name):
    stop_cleanly("yes", "SET last 1")
    Path("appendonly.aof").write_bytes(joined(Path("appendonlydir")))
    assert (move("import", name, "--flush"), "warning" in move.out) == (0, False)


@pytest.mark.parametrize("later", ["SET new 1", "DEL jobs", "INCR count", "PERSIST session", "EXPIRE count 9999"])
def test_an_append_only_file_that_lacks_a_later_write_gives_a_warning(move, files, later):
    stop_cleanly("yes", "PING")
    stop_cleanly("no", later)
    assert move("import", "appendonlydir", "--flush") == 0
    assert "warning: if Redis last ran with `appendonly no`, its data are in " in move.out


def test_a_damaged_rdb_file_beside_an_append_only_file_gives_only_a_warning(move, files):
    Path("dump.rdb").write_bytes(b"REDIS0012")
    assert (move("import", "appendonlydir", "--flush"), "appendonly no" in move.out) == (0, True)


def test_joined_rdb_files_are_refused(refusal):
    Path("both.rdb").write_bytes(Path("dump.rdb").read_bytes() * 2)
    assert "consists of several files: import each alone" in refusal("both.rdb")


@pytest.mark.parametrize(
    ("tail", "problem"),
    [
        (resp("MULTI", "INCR count"), "It is cut off: copy it again"),
        (resp("INCR count")[:-3], "It is cut off: copy it again"),
        (resp("SET a 1 NEW-OPTION"), "SET fails with ERR syntax error   (if it is from a newer Redis"),
        (resp("NEW-COMMAND a"), "(if it is from a newer Redis"),
        (resp("CONFIG SET hz 10"), "command 'CONFIG'"),
        (resp("JSON.SET a . 1"), "--loadmodule MODULE.so --dir DIRECTORY --appendonly yes"),
    ],
    ids=range(6),
)
def test_an_append_only_file_that_redis_cannot_load_whole_is_refused(refusal, tail, problem):
    Path("data").write_bytes(joined(Path("appendonlydir")) + tail)
    assert problem in refusal("data")


@pytest.mark.parametrize("opcode", [b"\x07\x01k", b"\xf7"], ids=["a key", "other data"])
def test_the_error_for_module_data_says_what_to_do(refusal, opcode):
    module = b"\x81" + bytes.fromhex("45e25238df912c03")  # ReJSON-RL, version 3.
    Path("json.rdb").write_bytes(b"REDIS0009\xfe\x00" + opcode + module + b"\x02\x02\x00\xff" + bytes(8))
    assert "'ReJSON-RL'. Only a Redis with that module can read it. Start one" in refusal("json.rdb")


def test_a_renewed_deadline_of_a_field_is_kept_under_any_name(move, cluster, source):
    if not source.has("HPEXPIREAT"):
        pytest.skip("fields expire since Redis 7.4")
    deadlines = (f"HPEXPIREAT h {deadline_ms} FIELDS 1 f" for deadline_ms in (1000, FAR_MS))
    Path("data").write_bytes(resp("SELECT 0", "DEL h", "HSET h f v", *deadlines))
    assert (move("import", "data"), cluster.hgetall("h")) == (0, {b"f": b"v"})


def test_files_of_valkey_9_name_the_missing_program(refusal):
    Path(BASE).write_bytes(b"VALKEY080" + Path(BASE).read_bytes()[9:])
    assert "the format of Valkey 9, which only valkey-server reads: install that" in refusal("appendonlydir")
