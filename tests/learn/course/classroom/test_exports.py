"""Downloads from Moodle and Canvas, packed and unpacked."""

import csv
import io
from zipfile import ZipFile

import pytest

from tests.learn.course.solutions import answer, changed
from tfraft.cli.app import run
from tfraft.learn.course.classroom.exports import entries_of
from tfraft.learn.course.classroom.programs import read_program
from tfraft.learn.course.classroom.submissions import read_submission


def packed(files):
    data = io.BytesIO()
    with ZipFile(data, "w") as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return data.getvalue()


def unpacked(folder, files):
    ZipFile(io.BytesIO(packed(files))).extractall(folder)
    return folder


def saved(path, data):
    path.write_bytes(data)
    return path


FORMS = {
    "archive": lambda place, files: saved(place / "export.zip", packed(files)),
    "folder": unpacked,
    "folder in a folder": lambda place, files: unpacked(place / "export", files).parent,
    "archive in a folder": lambda place, files: saved(place / "export.zip", packed(files)).parent,
    "packed again": lambda place, files: saved(place / "a.zip", packed({f"a/{name}": files[name] for name in files})),
}
BOTH = ("mine", ["helpers.py"])
MOODLE = {
    "Ann Lee_2002_assignsubmission_file/log.zip": packed({"raft/log.py": "mine", "raft/helpers.py": ""}),
    "Ann Lee_2002_assignsubmission_comments/comments.html": "",
    "Ann Lee_2002_assignsubmission_onlinetext/onlinetext.html": "",
    "Ann Lee_2003_assignsubmission_file_/log.py": "namesake",
    "Bo Ek_7_assignsubmission_file_log.py": "mine",
    "Bo Ek_7_assignsubmission_file_helpers.py": "",
    "Default group_assignsubmission_file/log.py": "group",
    "Zoë O'Neil_8_assignsubmission_onlinetext_/onlinetext.html": "",
}
CANVAS = {
    "leeann_103_9003_log.py": "mine",
    "leeann_103_9004_helpers-0b9e7c52-3f1a-4d6e-8a47-123456789012.py": "",
    "leeann_104_9005_log.py": "namesake",
    "ekbo_LATE_7_9006_log-2.py": "mine",
    "ekbo_LATE_7_9007_helpers-1.py": "",
    "group1_8_9008_1_raft.zip": packed({"log.py": "mine", "helpers.py": ""}),
    "LATE_anon_x7Kq2_9009_log.py": "anonymous",
    "oneilzoë_9_text.html": "",
    "_11_9010_log.py": "mine",
    "_11_9011_helpers.py": "",
    "_LATE_12_9012_log.py": "empty name",
    "13_9013_log.py": "no name",
    "LATE_14_9014_log.py": "no name",
}
STUDENTS = {
    "Moodle": {
        ("Ann Lee", "2002", False): BOTH,
        ("Ann Lee", "2003", False): ("namesake", []),
        ("Bo Ek", "7", False): BOTH,
        ("Default group", "", False): ("group", []),
        ("Zoë O'Neil", "8", False): ("there is no log.py", []),
    },
    "Canvas": {
        ("anon", "x7Kq2", True): ("anonymous", []),
        ("ekbo", "7", True): BOTH,
        ("group1", "8", False): BOTH,
        ("leeann", "103", False): BOTH,
        ("leeann", "104", False): ("namesake", []),
        ("oneilzoë", "9", False): ("there is no log.py", []),
        ("student 11", "11", False): BOTH,
        ("student 12", "12", True): ("empty name", []),
        ("student 13", "13", False): ("no name", []),
        ("student 14", "14", True): ("no name", []),
    },
}


def students_in(source):
    entries, others = entries_of(source, "log")
    assert not others
    read = [(entry, read_submission(entry, "log")) for entry in entries]
    return [((e.name, e.id, e.is_late), (one.problem or one.code.decode(), list(one.modules))) for e, one in read]


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("system", STUDENTS)
def test_each_student_has_one_entry_with_their_files(tmp_path, system, form):
    source = FORMS[form](tmp_path, MOODLE if system == "Moodle" else CANVAS)
    assert students_in(source) == list(STUDENTS[system].items())


def test_two_versions_in_one_canvas_submission_are_not_guessed_at(tmp_path):
    [(_, (problem, _))] = students_in(unpacked(tmp_path, {"a_1_5_log.py": "", "a_1_6_log-1.py": ""}))
    assert problem.startswith("either a_1_5_log.py or a_1_6_log-1.py could be")


def test_names_in_utf8_are_read_although_the_archive_does_not_declare_it(tmp_path):
    data = packed({"zoXX_1_5_log.py": ""}).replace(b"zoXX", "zoë".encode())
    assert students_in(saved(tmp_path / "export.zip", data))[0][0] == ("zoë", "1", False)


@pytest.mark.parametrize("folder", ["", "raft/"])
def test_archive_of_one_student_is_one_entry(tmp_path, folder):
    source = saved(tmp_path / "ann.zip", packed({f"{folder}log.py": "mine", f"{folder}helpers.py": ""}))
    assert students_in(source) == [(("ann", "", False), BOTH)]


@pytest.mark.slow
@pytest.mark.process
def test_export_gets_a_row_and_a_feedback_file_for_each_student(tmp_path, monkeypatch):
    correct = packed({"election.py": f"import helpers\n{answer('election')}", "helpers.py": ""})
    files = {
        "Ann Lee_2002_assignsubmission_file/election.zip": correct,
        "ekbo_LATE_103_9003_election.py": changed("election", "> len(me.servers)", ">= len(me.servers)"),
        "cy.zip": "",
        "cy/notes.txt": "",
        "grades-election-feedback.zip": "from the last run",
    }
    monkeypatch.chdir(unpacked(tmp_path, files))
    assert run(["learn", "grade", "election", ".", "--seeds", "1", "--no-sandbox"]) == 0
    rows = csv.DictReader(io.StringIO((tmp_path / "grades-election.csv").read_text(encoding="utf-8-sig")))
    assert [(row["name"], row["id"], row["result"], row["late"]) for row in rows] == [
        ("Ann Lee", "2002", "passed", ""),
        *[("cy", "", "broken", "")] * 2,
        ("ekbo", "103", "unsafe", "late"),
    ]
    with ZipFile(tmp_path / "grades-election-feedback.zip") as archive:
        texts = {name: archive.read(name).decode("utf-8-sig") for name in archive.namelist()}
    assert {name: text.partition(" of 100")[0] for name, text in texts.items()} == {
        "Ann Lee_2002_assignsubmission_file_/feedback.txt": "Ann Lee: 100",
        "cy.txt": "cy: 0",
        "cy (2).txt": "cy: 0",
        "ekbo_LATE_103_9003_feedback.txt": "ekbo: 0",
    }
    assert "majority" in texts["ekbo_LATE_103_9003_feedback.txt"].partition("Rule:")[2].partition("\n\n")[0]


@pytest.mark.parametrize(
    ("names", "expected"),
    [
        (["node (1).js"], ["node.js"]),
        (["Raft.JS", "README.md"], ["README.md", "node.js"]),
        (["node.js.txt"], ["node.js"]),
        (["node.js", "log.js"], ["log.js", "node.js"]),
        (["raft.js", "log.js"], ["log.js", "raft.js"]),
    ],
)
def test_only_source_file_gets_the_name_that_the_command_needs(tmp_path, names, expected):
    for number, name in enumerate(names, 9001):
        (tmp_path / f"kimjo_104_{number}_{name}").write_text("")
    [entry], _ = entries_of(tmp_path, "node", in_any_language=True)
    assert sorted(read_program(entry, ["node", "node.js"]).modules) == expected
