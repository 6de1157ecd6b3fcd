"""The tool that makes mutants of nodes with snapshots, and checks them."""

import json
from types import SimpleNamespace

import pytest

from tests.learn.course.final.mutations import KINDS, Mutant, Original
from tests.learn.course.final.snapshot_mutants import ORIGINALS, all_mutants, check_all, results_in, verdict_of
from tests.support.systems import needs_unix

NODE = """
def on_start(me, saved):
    me.current_term, me.voted_for = saved

def on_message(me, sender, term):
    if term > me.current_term:
        me.current_term = term
        me.voted_for = None
        save(me)
    answer = "seen"
    me.send(sender, answer)

def save(me):
    me.save((me.current_term, me.voted_for))
"""


def mutants_of(kind):
    mutants = Original("node", NODE).mutants()
    return {one.name.removeprefix("node on_message "): one.code for one in mutants if one.kind == kind}


def test_definition_of_a_variable_is_not_dropped():
    assert [name.split()[0] for name in mutants_of("drop") if name[0].isdigit()] == ["6:4", "11:4", "7:8", "8:8", "9:8"]


def test_only_statements_that_depend_on_each_other_are_swapped():
    assert list(mutants_of("swap")) == [
        "7:8 swap `me.current_term = term` and `save(me)`",
        "8:8 swap `me.voted_for = None` and `save(me)`",
    ]


@pytest.mark.parametrize(("part", "first"), [("current_term", (2, "s3")), ("voted_for", (1, None))])
def test_split_save_has_only_one_new_part_at_first(part, first):
    saves, node = [], {}
    me = SimpleNamespace(save=saves.append, send=lambda *_: None)
    exec(mutants_of("split")[f"9:8 split `save(me)`, first {part}"], node)  # noqa: S102
    node["on_start"](me, (1, "s3"))
    node["on_message"](me, "s2", 2)
    assert saves == [first, (2, None)]


def test_changed_comparison_leaves_the_other_text_alone():
    code = mutants_of("comparison")["6:7 `term > me.current_term` -> `term >= me.current_term`"]
    assert code == NODE.replace("term >", "term >=")


def test_variable_is_replaced_only_by_one_of_its_family():
    assert [name for name in mutants_of("variable") if name.startswith("7:")] == ["7:26 `term` -> `me.current_term`"]


@needs_unix("a timer for CPU time stops endless mutants")
def test_endless_loop_fails(tmp_path):
    code = ORIGINALS["snapshots"] + "def on_start(me, saved):\n    while True:\n        pass\n"
    assert verdict_of(code, tmp_path / "node.py", run_limit_s=0.05)["symptom"] == "endless loop"


@needs_unix("a timer for CPU time stops endless mutants")
def test_run_continues_where_its_file_ends(tmp_path):
    path = tmp_path / "results.jsonl"
    path.write_text(json.dumps({"name": "first", "passed": True}) + "\n")
    check_all([Mutant(name, "drop", False, "") for name in ("first", "second")], path)
    assert [(one["name"], one["passed"]) for one in results_in(path)] == [("first", True), ("second", False)]


@pytest.mark.slow
def test_small_sample_has_each_kind_for_each_node():
    found = {(one.name.split()[0], one.kind) for one in all_mutants()[:30]}
    assert found == {(name, kind) for name in ORIGINALS for kind in KINDS}
