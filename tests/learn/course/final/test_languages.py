"""The starters in JavaScript, Go and Java, and the commands that build them."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from tests.learn.course.final.nodes import edited, needs_node
from tests.learn.course.final.other_languages import GO, JAVA, YOUR_PART, needs_go, needs_java
from tests.support.systems import IS_WINDOWS
from tfraft.cli.app import run
from tfraft.cli.commands.learn_actions.student_code import code_of
from tfraft.cli.exit_codes import ExitCode
from tfraft.learn.course.final.languages import language_of
from tfraft.learn.course.syllabus import NODE

START = {"type": "start", "id": 1, "now": 0, "random": 1e-7, "saved": None, "server": "s1", "servers": ["s1", "s2"]}
COMPILED = [
    pytest.param("node.go", GO, marks=needs_go, id="go"),
    pytest.param("Node.java", JAVA, marks=needs_java, id="java"),
]


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def code_for(file):
    return code_of("check", NODE, file, None, None)


def written(files):
    """The code that the first of these files stands for."""
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_bytes(text.encode())
    return code_for(next(iter(files)))


def built(files):
    code = written(files)
    if code.build:
        subprocess.run(code.build, check=True, timeout=200)
    return code


def answer_of(code, **more):
    line = json.dumps(START | more) + "\n"
    return json.loads(subprocess.check_output(code.command, input=line.encode(), timeout=60))


@pytest.mark.parametrize("file", ["node.js", "node.go", "Node.java"])
def test_new_file_is_in_the_language_of_its_ending_and_is_found_without_its_name(file):
    assert run(["learn", "new", "node", file]) == 0
    assert f"the whole node, in {language_of([file]).name} " in Path(file).read_text(encoding="utf-8")
    assert code_for(None).path == Path(file)


@pytest.mark.parametrize(("what", "file"), [("new", "new.rs"), ("check", "node.rs"), ("check", "node"), ("check", ".")])
def test_unknown_kind_of_file_names_the_option_command(capsys, what, file):
    Path("node.rs").write_bytes(b"fn main() {}")
    Path("node").write_bytes(b"\x7fELF\0")
    assert run(["learn", what, "node", file]) == ExitCode.USAGE
    assert "needs --command" in capsys.readouterr().err


@pytest.mark.parametrize("file", ["node", "go", "node.py.txt", "node.old", "NODE.PY"])
def test_python_file_may_have_any_name(file):
    code = written({file: NODE.start})
    assert (code.command, code.starter) == ((), None)


@pytest.mark.parametrize(("file", "package"), [("node.go", "golang-go"), ("Node.java", "default-jdk-headless")])
def test_missing_compiler_is_named_with_its_package(capsys, monkeypatch, file, package):
    written({file: ""})
    monkeypatch.setenv("PATH", "")
    assert run(["learn", "check", "node"]) == ExitCode.USAGE
    assert package in capsys.readouterr().err


@pytest.mark.parametrize(
    ("line", "name"), [("go build -o node . ./node", "Go"), ("gcc -o node node.c ./node", None), ("java Node", "Java")]
)
def test_program_that_is_called_node_is_not_taken_for_javascript(line, name):
    assert getattr(language_of(line.split()), "name", None) == name


def test_go_program_has_the_ending_exe_only_on_windows():
    assert code_for("node.go").command[0].endswith(".exe") == IS_WINDOWS


@pytest.mark.process
@pytest.mark.parametrize(("file", "text"), COMPILED)
def test_starter_builds_and_is_told_to_start_an_election(capsys, file, text):
    assert run(["learn", "new", "node", f"my-{file}"]) == 0
    assert run(["learn", "check", "node", f"my-{file}"]) == ExitCode.VIOLATION
    assert "To write now: milestone 1, elections." in capsys.readouterr().out


@pytest.mark.process
@pytest.mark.parametrize(("file", "text"), COMPILED)
def test_correct_node_from_a_windows_editor_passes_and_leaves_other_files_alone(file, text):
    written({f"my lab/{file}": "\ufeff" + text.replace("\n", "\r\n"), "my lab/node": "a", "my lab/Node.class": "a"})
    assert run(["learn", "check", "node", f"my lab/{file}", "--seeds", "1"]) == 0
    assert Path("my lab/node").read_bytes() == Path("my lab/Node.class").read_bytes() == b"a"


@pytest.mark.process
@pytest.mark.parametrize(("file", "text"), COMPILED)
def test_learn_run_builds_the_node_and_executes_commands(file, text):
    written({file: text})
    command = [sys.executable, "-m", "tfraft", "learn", "run", "node"]
    assert subprocess.check_output(command, input="SET a 1\nGET a\n", text=True, timeout=120) == "OK\n1\n"


@pytest.mark.process
@needs_go
def test_go_module_in_another_folder_is_built_without_copies_and_tests():
    protocol, raft = GO.split(YOUR_PART)
    raft = f'package main\nimport _ "lab/util"\n{raft}'
    files = {"raft.go": raft, "node.go": protocol, "raft_old.go": raft, "a.go": GO, "a_test.go": "package main\n?"}
    files |= {"go.mod": "module lab\ngo 1.18\n", "util/util.go": "package util"}
    assert answer_of(built({f"lab/{name}": text for name, text in files.items()}))["role"] == "follower"


@pytest.mark.process
@needs_java
def test_java_package_is_built_without_copies_and_other_programs():
    protocol, raft = JAVA.split(YOUR_PART)
    files = {"Mine.java": f"import java.util.*; import util.Tool;{raft}", "Node.java": protocol, "Old.java": JAVA}
    files = {f"src/lab/{name}": f"package lab;{text}" for name, text in (files | {"A.java": "class A { ?"}).items()}
    assert answer_of(built(files | {"src/util/Tool.java": "package util; public class Tool {}"}))["role"] == "follower"


ODD_VALUES = {
    "node.js": """class Raft extends Server {
        onStart() { this.votes = new Set(["s1"]); this.next = new Map([["s2", 3]]); this.huge = Array(1e9);
        this.odd = [NaN, 1n, Symbol(), () => 1, this, { get a() { throw 1; } }, "\\ud800"];
        this.odd.push(this.odd); }
        inspect() { return { log: [{ term: 1 }], commit_index: 5, snapshot_index: 4 }; } }""",
    "node.go": """type Entry struct { Term int `json:"term"` }; type Message struct {}; type Saved struct {}
        type Raft struct { Server; votes []string; next map[string]int; huge []int; odd []any }
        func (r *Raft) OnStart(*Saved) {
        r.votes, r.next, r.huge = []string{"s1"}, map[string]int{"s2": 3}, make([]int, 1e7)
        r.odd = []any{0, 0, 0, math.NaN(), main, r, 1i, nil, map[any]any{r: r}}; fmt.Println("a print")
        r.odd[0], r.odd[1], r.odd[2] = r.odd, r.odd, &r.odd }
        func (r *Raft) OnTimer(string) {}; func (r *Raft) OnMessage(string, Message) {}
        func (r *Raft) OnRequest(string, int, []string) {}
        func (r *Raft) Inspect() *LogView { return &LogView{Log: []Entry{{1}}, CommitIndex: 5, SnapshotIndex: 4} }""",
    "Node.java": """class Raft extends Server { record Entry(int term) {} record Saved() {} interface Message {}
        void onStart(Saved saved) { odd.add(odd); odd.add(Optional.of(odd)); System.out.println("a print"); }
        private Set<String> votes = Set.of("s1"); Map<String, Integer> next = Map.of("s2", 3);
        int[] huge = new int[9999999];
        List<Object> odd = new ArrayList<>(List.of(Double.NaN, this, (Runnable) () -> {}, Role.LEADER, 'c'));
        void onTimer(String name) {} void onMessage(String sender, Message message) {}
        void onRequest(String client, int number, List<String> command) {}
        LogView inspect() { return new LogView(List.of(new Entry(1)), 5, 4); } }""",
}
STARTERS = [
    pytest.param(file, marks=mark) for file, mark in zip(ODD_VALUES, (needs_node, needs_go, needs_java), strict=True)
]


@pytest.mark.process
@pytest.mark.parametrize("file", STARTERS)
def test_starter_sets_a_timer_and_shows_its_log_and_vote(file):
    answer = answer_of(built({file: code_for(file).starter}))
    assert [action["type"] for action in answer["actions"]] == ["set_timer"]
    assert (answer["log"], answer["commit_index"], answer["voted_for"] or None) == ([], 0, None)


@pytest.mark.process
@pytest.mark.parametrize("file", STARTERS)
def test_starter_shows_a_compacted_log_and_on_request_any_variables(file):
    code = built({file: code_for(file).starter.partition(YOUR_PART)[0] + ODD_VALUES[file]})
    plain, state = answer_of(code), answer_of(code, inspect=True)["state"]
    assert [plain.get(key) for key in ("log", "commit_index", "snapshot_index", "state")] == [[{"term": 1}], 5, 4, None]
    assert "voted_for" not in plain
    assert (state["votes"], state["next"], sorted(state)) == (["s1"], {"s2": 3}, ["huge", "next", "odd", "votes"])
    assert len(json.dumps(state, allow_nan=False, ensure_ascii=False).encode()) < 500_000


@pytest.mark.process
@needs_go
def test_go_field_that_would_not_be_saved_is_named(capsys):
    written({"node.go": GO.replace("VotedFor", "vote")})
    assert run(["learn", "check", "node"]) == ExitCode.VIOLATION
    assert "Saved.vote must begin with a capital letter" in capsys.readouterr().out


@pytest.mark.process
@needs_java
def test_java_records_are_read_back_as_they_were_saved():
    text = edited(
        code_for("Node.java").starter,
        "record Saved() {}",
        """record Saved(Map<Long, Set<Role>> a, Object b, List<Message> c, long d, double e, String f) {}
        record Typed(int term, String type) implements Message {}""",
        "        others.addAll(servers);",
        r"""
            var messages = List.<Message>of(new RequestVote(1, 0, 0), new Typed(2, "x"));
            var value = new Saved(Map.of(1L, Set.of(Role.LEADER)), messages.get(0), messages, 1, 1e30, " ,\"\\\né😀");
            save(value);
            term = value.equals(saved) ? 1 : 0;""",
    )
    code = built({"Node.java": text})
    assert answer_of(code, saved=answer_of(code)["actions"][0]["value"])["term"] == 1
