"""Programs written for a released version keep working: all of its public names still exist."""

import json
import re

import pytest

import tfraft
from tests.support.systems import needs_unix
from tests.whole.upgrade.interface import breaks_in, interface, public_members_of, rewrite
from tests.whole.upgrade.public_names import listed_names, public_names
from tests.whole.upgrade.releases import HERE, RELEASES
from tfraft import __version__


@pytest.fixture(scope="module")
def released():
    """The newest release has passed these tests, so it offers all that the earlier ones did."""
    return json.loads((HERE / "interface.json").read_text("utf-8"))


@pytest.fixture(scope="module")
def current():
    return interface()


@pytest.mark.parametrize(
    "part",
    [
        "python",
        pytest.param("command line", marks=needs_unix("tf-raft chaos")),
        "routes",
        "settings",
        "Redis commands",
        "metrics",
    ],
)
def test_released_names_still_exist_and_are_used_in_the_same_way(released, current, part):
    assert list(breaks_in(part, released[part], current[part])) == []


@pytest.mark.parametrize(
    ("earlier", "message"),
    [
        ({"python": {"tfraft": {"Client.vanish": None}}}, "tfraft.Client.vanish is gone"),
        ({"python": {"tfraft": {"connect": [["old", "KEYWORD_ONLY", True]]}}}, "old= is not accepted any more"),
        ({"python": {"tfraft.vanished": {"name": None}}}, "tfraft.vanished.name is gone"),
        ({"command line": {"tf-raft serve": ["--vanish"]}}, "tf-raft serve --vanish is gone"),
        ({"command line": {"tf-raft vanish": []}}, "tf-raft vanish is gone"),
        ({"routes": {"/metrics": ["delete"]}}, "/metrics delete is gone"),
        ({"settings": ["vanish"]}, "vanish is gone"),
        ({"Redis commands": ["VANISH"]}, "VANISH is gone"),
        ({"metrics": {"elections_total": "gauge"}}, "elections_total is no longer a gauge"),
    ],
)
def test_record_is_not_rewritten_if_that_would_drop_a_name(earlier, message, current, tmp_path):
    file = tmp_path / "interface.json"
    file.write_text(json.dumps(earlier))
    with pytest.raises(SystemExit, match=message):
        rewrite(file, current)
    assert json.loads(file.read_text()) == earlier


def test_record_is_rewritten_if_names_were_only_added(current, tmp_path):
    file = tmp_path / "interface.json"
    file.write_text(json.dumps({"settings": ["data_dir"]}))
    rewrite(file, current)
    assert json.loads(file.read_text()) == current


def test_new_method_is_not_recorded_unless_it_is_listed(monkeypatch):
    monkeypatch.setattr(tfraft.Store, "new_method", lambda self: None, raising=False)
    assert "Store.new_method" not in public_members_of(tfraft)


def test_each_name_that_is_listed_for_the_next_release_exists(current):
    recorded = {f"{module}.{name}" for module, names in current["python"].items() for name in names}
    assert listed_names() - recorded == set()


def test_each_name_that_the_package_exports_is_public():
    """Add a new one to public_names.txt, with those of its members that users may rely on."""
    assert {f"tfraft.{name}" for name in tfraft.__all__} - public_names() == set()


@pytest.mark.parametrize("release", RELEASES, ids=str)
def test_package_version_is_above_that_of_each_release(release):
    """Otherwise `pip install --upgrade` keeps the old code."""
    ours, released = ([*map(int, re.findall(r"\d+", text))] for text in (__version__, release.package_version))
    assert ours > released
