"""The tour of the code links to functions and tests that exist."""

import asyncio
import re
import sys
import threading
from contextlib import closing, contextmanager

import hiredis
import pytest

from tests.project.docs.blocks import PAGES
from tests.support.project import ROOT
from tests.support.recorder import run
from tfraft import MemoryCluster


def test_each_linked_file_defines_the_name_of_its_link():
    links = re.findall(r"\[`(\w+)`\]\(\.\./([\w/]+\.py)\)", PAGES["docs/reading-the-code.md"])
    sources = {path: (ROOT / path).read_text(encoding="utf-8") for _, path in links}
    missing = [(name, path) for name, path in links if not re.search(rf"(def|class) {name}\b", sources[path])]
    assert (len(links) > 50, missing) == (True, [])


def rules_of_the_tour():
    """The functions in the tables for Figure 3.1, each with its file."""
    tables = re.findall(r"^\|.*tests/paper.*", PAGES["docs/reading-the-code.md"], re.MULTILINE)
    return re.findall(r"\[`(\w+)`\]\(\.\./(src/[\w/]+\.py)\)", "\n".join(tables))


def test_readme_names_the_file_of_each_rule():
    paths = {path for _, path in rules_of_the_tour()}
    assert paths
    assert [path for path in paths if f"({path})" not in PAGES["README.md"]] == []


def test_each_rule_comes_before_the_extensions_of_its_file():
    for name, path in rules_of_the_tour():
        source = (ROOT / path).read_text(encoding="utf-8")
        basic_part = source.split("# --- For the extensions ---")[0]
        assert f"def {name}(" in basic_part


@contextmanager
def recording(calls):
    """Add the functions that any new thread or this one calls, and their classes, to `calls`, each with its file."""

    def record(frame, event, argument):
        if event == "call":
            calls.update((name, frame.f_code.co_filename) for name in frame.f_code.co_qualname.split("."))

    threading.setprofile(record)
    sys.setprofile(record)
    try:
        yield
    finally:
        sys.setprofile(None)
        threading.setprofile(None)


@pytest.mark.ci
def test_a_real_set_passes_each_function_of_its_tour(tmp_path):
    tour = PAGES["docs/reading-the-code.md"].split("## One SET")[1]
    links = re.findall(r"\[`(\w+)`\]\(\.\./(src/[\w/]+\.py)\)", tour)
    calls = set()

    async def calls_of_a_set():
        async with MemoryCluster(3, data=tmp_path, state="wal", redis_port=0) as cluster:
            leader = await cluster.wait_for_leader()
            address = next(member.redis for member in cluster.members if member.server_id == leader)
            reader, writer = await asyncio.open_connection(*address.split(":"))
            with closing(writer):
                for _ in range(2):  # The first write also opens a session.
                    calls.clear()
                    writer.write(hiredis.pack_command(("SET", "greeting", "hello")))
                    assert await reader.readline() == b"+OK\r\n"
                return calls.copy()

    with recording(calls):
        called = run(calls_of_a_set())
    assert len(links) > 15
    assert [(name, path) for name, path in links if (name, str(ROOT / path)) not in called] == []
