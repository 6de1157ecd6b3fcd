"""Programs written for a released version keep working: all of its public names still exist."""

import json
import re

import pytest

import tfraft
from tests.support.systems import needs_unix
from tests.upgrade.interface import interface, public_members_of
from tests.upgrade.public_names import listed_names, public_names
from tests.upgrade.releases import HERE, RELEASES
from tfraft import __version__

INTERFACES = {release: json.loads((HERE / f"{release}.interface.json").read_text("utf-8")) for release in RELEASES}
RELEASED = [pytest.param(recorded, id=str(release)) for release, recorded in INTERFACES.items()]
MADE_BY_US = {"tfraft.Client", "tfraft.client.transaction.BlockingTransaction.on"}
"""Created by `connect` and by methods of a client; their arguments come from undocumented modules."""
KEYWORD, POSITIONAL = {"POSITIONAL_OR_KEYWORD", "KEYWORD_ONLY"}, {"POSITIONAL_ONLY", "POSITIONAL_OR_KEYWORD"}


@pytest.fixture(scope="module")
def current():
    return interface()


def refused_calls(released, current):
    """The reasons why a call that matches the released parameters may not match the current ones."""
    if released is None or current is None:
        return []
    now = {name: (kind, optional) for name, kind, optional in current}
    takes_any = {kind for _, kind, _ in current}
    found = []
    for name, kind, optional in released:
        new_kind, new_optional = now.get(name, (None, True))
        if kind in KEYWORD and new_kind not in KEYWORD and "VAR_KEYWORD" not in takes_any:
            found.append(f"{name}= is not accepted any more")
        if optional and not new_optional and not kind.startswith("VAR"):
            found.append(f"{name} must now be given")
    old_places = [name for name, kind, _ in released if kind in POSITIONAL]
    new_places = [name for name, kind, _ in current if kind in POSITIONAL]
    if old_places != new_places[: len(old_places)] and "VAR_POSITIONAL" not in takes_any:
        found.append(f"positional arguments were {old_places}, and are {new_places}")
    known = {name for name, _, _ in released}
    found += [
        f"{name} must be given" for name, kind, optional in current if not (name in known or optional or "VAR" in kind)
    ]
    return found


@pytest.mark.parametrize("released", RELEASED)
def test_released_python_names_accept_the_same_arguments(released, current):
    broken = {}
    for module, names in released["python"].items():
        for name, parameters in names.items():
            if name not in current["python"][module]:
                broken[f"{module}.{name}"] = "is gone"
            elif calls := refused_calls(parameters, current["python"][module][name]):
                broken[f"{module}.{name}"] = calls
    assert {name: why for name, why in broken.items() if name not in MADE_BY_US} == {}


@pytest.mark.parametrize("released", RELEASED)
@pytest.mark.parametrize("part", [pytest.param("command line", marks=needs_unix("tf-raft chaos")), "routes"])
def test_released_options_and_routes_still_exist(released, part, current):
    gone = {name: set(words) - set(current[part].get(name, ())) for name, words in released[part].items()}
    assert {name: words for name, words in gone.items() if words} == {}


@pytest.mark.parametrize("released", RELEASED)
@pytest.mark.parametrize("part", ["settings", "Redis commands"])
def test_released_settings_and_commands_still_exist(released, part, current):
    assert sorted(set(released[part]) - set(current[part])) == []


@pytest.mark.parametrize("released", RELEASED)
def test_released_metrics_keep_their_types(released, current):
    assert {name: current["metrics"].get(name) for name in released["metrics"]} == released["metrics"]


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
