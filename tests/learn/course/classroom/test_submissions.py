"""Folders as teachers get them."""

import os
from zipfile import ZipFile

import pytest

from tests.support.systems import needs_unix
from tfraft.learn.course.classroom.exports import entries_of
from tfraft.learn.course.classroom.programs import language_in, read_program
from tfraft.learn.course.classroom.submissions import MAX_FILE_BYTES, read_submission


def filled(folder, *names):
    for name in names:
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(name, errors="replace")
    return folder


def found(folder):
    submissions = {entry.name: read_submission(entry, "log") for entry in entries_of(folder, "log")[0]}
    return {name: one.problem or one.file for name, one in submissions.items()}


@pytest.mark.parametrize(
    ("names", "expected"),
    [
        (["ann.py", "Bo Ek.PY", "cy.py.txt"], {"ann": "ann.py", "Bo Ek": "Bo Ek.PY", "cy": "cy.py.txt"}),
        (["ann_log.py", "ann_election.py", "bo.py"], {"ann": "ann_log.py", "bo": "bo.py"}),
        (["Anna Node.py"], {"Anna Node": "Anna Node.py"}),
        (["Zoe\u0308.py"], {"Zoë": "Zoe\u0308.py"}),
        (["ann/election.py", "ann/Log.py", "ann/old/log.py"], {"ann": "ann/Log.py"}),
        (["ann/raft/src/log (1).py", "ann/test.py"], {"ann": "ann/raft/src/log (1).py"}),
        (["ann/mine.py", "ann/election.py", "ann/.venv/log.py"], {"ann": "ann/mine.py"}),
        (["ann/election.py"], {"ann": "there is no log.py"}),
        (
            ["ann/a.py", "ann/b.py"],
            {"ann": "either a.py or b.py could be the file of the step: keep only one, as log.py"},
        ),
        ([".DS_Store", "._ann.py", "__MACOSX/ann.py", "notes.pdf"], {}),
        (["ann/log.rar"], {"ann": "there is no log.py, and log.rar is not a zip archive"}),
        (["ann/log.py", "ann/old.zip"], {"ann": "ann/log.py"}),
        (["hw_26_12_a.py", "hw_26_12_b.py"], {"hw_26_12_a": "hw_26_12_a.py", "hw_26_12_b": "hw_26_12_b.py"}),
        (["ann.zip"], {"ann": "File is not a zip file"}),
    ],
)
def test_file_of_each_student_is_found(tmp_path, names, expected):
    assert found(filled(tmp_path, *names)) == expected


def test_archive_is_read_with_the_modules_beside_the_file(tmp_path):
    with ZipFile(tmp_path / "ann.zip", "w") as archive:
        for name in ("raft\\log.py", "raft/helpers.py", "__MACOSX/raft/._log.py", "../escape.py"):
            archive.writestr(name, name)
    submission = read_submission(entries_of(tmp_path, "log")[0][0], "log")
    assert (submission.code, submission.modules) == (b"raft\\log.py", {"helpers.py": b"raft/helpers.py"})


def test_packages_beside_the_file_are_read(tmp_path):
    filled(tmp_path, "ann/log.py", "ann/raft/core.py", "ann/old version/log.py")
    assert list(read_submission(entries_of(tmp_path, "log")[0][0], "log").modules) == ["raft/core.py"]


@pytest.mark.parametrize(
    ("words", "packed", "beside", "expected"),
    [
        (["node", "node.js"], ["lab/node.js", "lab/lib/a.js"], ["report.pdf"], ["lib/a.js", "node.js"]),
        (["node", "node.js"], ["lab/src/node.js", "lab/package.json"], [], ["node.js"]),
        (["node", "node.js"], ["old/node.js"], ["node.js", "report.pdf"], ["node.js"]),
        (["node", "src/node.js"], ["src/node.js"], [], ["src/node.js"]),
        (["make", "./node"], ["lab/Makefile", "lab/src/a.c"], ["README.md", "report.pdf"], ["Makefile", "src/a.c"]),
    ],
)
def test_program_runs_in_its_own_folder_whatever_is_handed_in_with_it(tmp_path, words, packed, beside, expected):
    (tmp_path / "ann").mkdir()
    with ZipFile(tmp_path / "ann" / "lab.zip", "w") as archive:
        for name in packed:
            archive.writestr(name, name)
    for name in beside:
        (tmp_path / "ann" / name).write_bytes(bytes(MAX_FILE_BYTES + 1 if name.endswith(".pdf") else 1))
    assert sorted(read_program(entries_of(tmp_path, "node")[0][0], words).modules) == expected


def test_language_of_a_whole_node_is_found_from_its_files(tmp_path):
    filled(tmp_path, "ann.js", "bo.py", "cy/node.py", "cy/node.js", "di/node.js", "di/log.py", "ed/a.py", "ed/plot.js")
    with ZipFile(tmp_path / "flo.zip", "w") as archive:
        archive.writestr("lab/raft.js", "")
    assert [entry.name for entry in entries_of(tmp_path, "node")[0] if language_in(entry)] == ["ann", "di", "flo"]


@needs_unix("named pipes in a folder")
def test_links_pipes_and_huge_files_are_not_read(tmp_path):
    filled(tmp_path, "ann.py", "bo/notes.txt")
    (tmp_path / "bo" / "log.py").symlink_to(tmp_path / "ann.py")
    os.mkfifo(tmp_path / "cy.py")
    (tmp_path / "di.py").write_bytes(bytes(MAX_FILE_BYTES + 1))
    assert found(tmp_path) == {
        "ann": "ann.py",
        "bo": "log.py is a link or a device, not a file",
        "cy": "cy.py is a link or a device, not a file",
        "di": "di.py has more than 1,000,000 bytes",
    }
