"""Nodes in other languages, among whatever else students zip, and within the memory limit."""

import csv
import io
from pathlib import Path
from zipfile import ZIP_DEFLATED, ZipFile

import pytest

from tests.learn.course.final.nodes import JAVASCRIPT, edited, needs_node
from tests.learn.course.final.other_languages import GO, JAVA, needs_go, needs_java
from tests.learn.course.final.test_snapshots import MISTAKES, WITH_SNAPSHOTS
from tests.support.systems import takes_long
from tfraft.cli.app import run
from tfraft.learn.course.classroom.exports import entries_of
from tfraft.learn.course.classroom.programs import MAX_FILES, language_in, read_program
from tfraft.learn.course.syllabus import NODE

ELF, CLASS = b"\x7fELF\0", b"\xca\xfe\xba\xbe\0"
HIDDEN = NODE.answer.replace("voted_for", "choice").replace("def on_inspect", "def unused")
CLUTTER = {
    "node": ELF + bytes(2_000_000),
    "node.exe": b"MZ\x90\0",
    "node-mac": b"\xcf\xfa\xed\xfe",
    "Node.class": CLASS,
    "raft.o": ELF,
    ".git/HEAD": "",
    ".idea/workspace.xml": "",
    "node_modules/a/node.js": "",
    "debug.log": "",
    "output.txt": bytes(2_000_000),
    "backup.zip": "damaged",
}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def zipped(files, prefix=""):
    with ZipFile(data := io.BytesIO(), "w", ZIP_DEFLATED) as archive:
        for name, content in files.items():
            archive.writestr(prefix + name, content)
    return data.getvalue()


def handed_in(files):
    Path("class.zip").write_bytes(zipped({"ann.zip": zipped(files, "my lab/")}))
    return entries_of(Path("class.zip"), "node")[0][0]


def graded(files, *options):
    handed_in(files)
    assert run(["learn", "grade", "node", "class.zip", "--seeds", "1", "--no-sandbox", *options]) == 0
    [row] = csv.DictReader(io.StringIO(Path("grades-node.csv").read_text(encoding="utf-8-sig")))
    return int(row["grade"]), row["details"]


@pytest.mark.parametrize(
    ("build", "command", "sources", "results"),
    [
        ("go build -o node .", "./node", ["go.mod", "node.go", "out/out.go"], []),
        ("", "go run .", ["node.go"], []),
        ("", "", ["cmd/node.go", "go.mod"], []),
        ("javac Node.java", "java Node", ["Node.java", "lib/json.jar"], ["out/production/Node.class"]),
        ("make", "java -jar node.jar", ["Makefile", "src/Node.java"], ["node.jar"]),
        ("make", "sh bin/run.sh", ["Makefile", "bin/run.sh", "node.c"], ["build/CMakeCache.txt"]),
        ("tsc", "node dist/node.js", ["node.ts", "package.json"], ["dist/node.js"]),
        ("cargo build", "target/debug/node", ["Cargo.toml", "src/bin/node.rs"], ["target/debug/node", "target/a.d"]),
    ],
)
def test_only_the_sources_of_a_cluttered_folder_are_read(build, command, sources, results):
    entry = handed_in(CLUTTER | dict.fromkeys(sources, "text") | dict.fromkeys(results, b"PK\0"))
    modules = read_program(entry, command.split(), build.split()).modules
    assert sorted(path for path in modules if not path.endswith("/.keep")) == sources


@takes_long
def test_many_other_files_do_not_displace_a_source():
    entry = handed_in({f"a{number}": "" for number in range(MAX_FILES)} | {"go.mod": "", "z/z.go": ""})
    assert {"go.mod", "z/z.go"} < read_program(entry, ["./node"], ["go", "build"]).modules.keys()


@pytest.mark.parametrize(("command", "file"), [("./node", "node"), ("java Node", "Node.class")])
def test_compiled_file_is_kept_if_the_teacher_starts_it_without_a_build(command, file):
    assert file in read_program(handed_in(CLUTTER), command.split()).modules


def test_binary_without_its_source_is_not_graded():
    assert read_program(handed_in({"node": ELF}), ["./node"], ["make"]).problem == "it has no source file"


def test_archive_of_one_node_is_one_submission():
    Path("ann.zip").write_bytes(zipped({"node.go": "", "raft.go": "", "util/util.go": ""}, "lab/"))
    assert [entry.name for entry in entries_of(Path("ann.zip"), "node")[0]] == ["ann"]


@pytest.mark.parametrize(
    ("files", "name"),
    [
        ({"node.go": GO, "election.py": "", "node.py": NODE.start}, "Go"),
        ({"main.go": GO, "election.py": ""}, "Go"),
        ({"src/Main.java": JAVA, "docs/script.js": ""}, "Java"),
        ({"node.py": "mine", "node.go": GO}, None),
        ({"my_node.py": "mine", "Hello.java": "class Hello { void main() {} }"}, None),
        ({"report.pdf": ""}, None),
    ],
)
def test_language_is_that_of_the_file_with_the_node(files, name):
    assert getattr(language_in(handed_in(files)), "name", None) == name


@pytest.mark.process
@needs_go
def test_go_folder_with_its_binary_gets_100():
    files = CLUTTER | {"node.go": GO, "node_old.go": GO, "go.mod": "module lab\ngo 1.19.3\ntoolchain go1.22.0\n"}
    assert graded(files) == (100, "")


@pytest.mark.process
@needs_java
def test_java_node_with_much_garbage_gets_100_on_a_large_machine():
    text = edited(JAVA, "void persist() {", "byte[] garbage; void persist() { garbage = new byte[500_000]; // §")
    command = "java -XX:MaxRAM=32g -XX:ActiveProcessorCount=64 Node"
    assert graded(CLUTTER | {"Node.java": "\ufeff" + text}, "--build", "javac Node.java", "--command", command) == (
        100,
        "",
    )


@pytest.mark.process
@needs_node
def test_node_js_can_use_half_of_the_limit_beside_what_it_reserves():
    text = "Buffer.allocUnsafe(2 ** 28); process.exit(42);"
    assert "exit code 42" in graded({"node.js": text})[1]


GREEDY = {
    "node.js": edited(
        JAVASCRIPT, "  onStart(saved) {", "onStart(saved) { for (let a = []; a.push(Array(1e6).fill(1)) < 200; );"
    ),
    "node.go": edited(GO, "(saved *Saved) {", "(saved *Saved) { r.peers = make([]string, 1e8)"),
    "Node.java": edited(JAVA, "private int commitIndex;", "int commitIndex; long[] all = new long[200_000_000];"),
}


@pytest.mark.process
@pytest.mark.parametrize(
    ("file", "options"),
    [
        pytest.param("node.js", [], marks=needs_node),
        pytest.param("node.go", ["--build", "go build -o node .", "--command", "./node"], marks=needs_go),
        pytest.param("Node.java", [], marks=needs_java),
    ],
)
def test_lack_of_memory_is_reported_as_such(file, options):
    details = "it has run out of memory: each process may use 512 MB (--memory-limit)"
    assert graded(CLUTTER | {file: GREEDY[file]}, *options) == (0, details)


@pytest.mark.slow
@pytest.mark.process
@pytest.mark.parametrize(("changes", "grade"), [((), 100), (MISTAKES["sessions are not installed"], 0)])
def test_snapshots_are_graded_from_the_sizes_in_the_transcript(changes, grade):
    assert graded({"node.py": edited(WITH_SNAPSHOTS, *changes) + "SHOWS_LOG = True"}, "--snapshots")[0] == grade


@pytest.mark.slow
@pytest.mark.process
@pytest.mark.parametrize(
    ("code", "options", "result"),
    [
        (NODE.answer, ["--require-log-and-vote"], (100, "")),
        (HIDDEN, ["--require-log-and-vote"], (0, "it never shows its log or its vote")),
        (HIDDEN, [], (100, "")),
    ],
    ids=["shown", "hidden", "not required"],
)
def test_teacher_can_require_that_nodes_show_their_log_and_their_vote(code, options, result):
    assert graded({"node.py": code}, *options) == result
