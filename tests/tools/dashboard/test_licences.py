"""The site has a licence notice for each package whose files it contains."""

import json
import re
from importlib.metadata import Distribution

import pytest

from tests.support.project import ROOT
from tests.tools.dashboard.test_site import of_the_built_site
from website.licences import bundle_notices, manual_notices, npm_notice, python_notice
from website.tab.build import PURE

pytestmark = pytest.mark.slow

SOURCE = "https://example.org/pad"


def with_files(folder, files):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, encoding="utf-8")
    return folder


def npm_package(folder, files, name="pad", **about):
    return with_files(folder, {"package.json": json.dumps({"name": name, "version": "1.0", **about}), **files})


def python_package(folder, files, about=""):
    files = {"pad-1.0.dist-info/METADATA": f"Name: pad\nVersion: 1.0\n{about}", **files}
    with_files(folder, {**files, "pad-1.0.dist-info/RECORD": "".join(f"{name},,\n" for name in files)})
    return Distribution.at(folder / "pad-1.0.dist-info")


def test_notice_of_an_npm_package_has_all_its_licence_texts(tmp_path):
    folder = npm_package(tmp_path, {"LICENSE.md": "Use it.", "NOTICE": "By Ada.", "index.js": "code"})
    assert npm_notice(folder) == "pad 1.0\n=======\n\nUse it.\n\nBy Ada."


@pytest.mark.parametrize("about", [{"repository": SOURCE}, {"repository": {"url": SOURCE}}, {"homepage": SOURCE}])
def test_npm_package_without_a_text_gets_its_declared_licence_and_source(tmp_path, about):
    assert npm_notice(npm_package(tmp_path, {}, license="MIT", **about)) == f"pad 1.0\n=======\n\nMIT\n\n{SOURCE}"


@pytest.mark.parametrize("about", [{}, {"license": "MIT"}, {"repository": SOURCE}])
def test_npm_package_without_a_notice_ends_the_build(tmp_path, about):
    with pytest.raises(SystemExit, match=r"cannot include pad 1\.0"):
        npm_notice(npm_package(tmp_path, {"LICENSE": "\n"}, **about))


def test_bundle_has_the_notices_of_the_packages_in_its_output(tmp_path):
    folders = {"a": "node_modules/a", "@b/c": "node_modules/a/node_modules/@b/c", "unused": "node_modules/unused"}
    for name, folder in folders.items():
        npm_package(tmp_path / folder, {"LICENSE": "Use it."}, name)
    inputs = {f"{tmp_path.as_posix()}/{folder}/dist/index.js": {} for folder in ("page", folders["a"], folders["@b/c"])}
    with_files(tmp_path, {"meta.json": json.dumps({"outputs": {"main.js": {"inputs": inputs}}})})
    assert sorted(notice.split()[0] for notice in bundle_notices(tmp_path / "meta.json")) == ["@b/c", "a"]


def test_python_package_without_a_text_gets_its_declared_licence_and_source(tmp_path):
    package = python_package(tmp_path, {"pad/license.py": "code"}, f"License: MIT\nHome-page: {SOURCE}\n")
    assert python_notice(package) == f"pad 1.0\n=======\n\nMIT\n\n{SOURCE}"


def test_python_package_without_a_notice_ends_the_build(tmp_path):
    with pytest.raises(SystemExit, match=r"cannot include pad 1\.0"):
        python_notice(python_package(tmp_path, {}))


@pytest.mark.parametrize(("copy", "is_named"), [("a font", True), ("another font", False)])
def test_manual_names_an_installed_package_if_it_has_a_copy_of_its_file(tmp_path, monkeypatch, copy, is_named):
    python_package(tmp_path / "lib", {"pad/pad.woff2": "a font", "pad-1.0.dist-info/licenses/COPYING": "Use it."})
    monkeypatch.syspath_prepend(tmp_path / "lib")
    static = with_files(tmp_path / "_static", {"fonts/pad.woff2": copy})
    assert ("pad 1.0\n=======\n\nUse it." in manual_notices(static)) == is_named


@of_the_built_site
def test_site_has_the_notices_of_all_its_parts(site_folder):
    text = (site_folder / "licences.txt").read_text(encoding="utf-8-sig")
    names = {name.lower().replace("_", "-") for name in re.findall(r"^(\S+) \d\S*\n=+$", text, re.MULTILINE)}
    assert {"pyodide", "python", "msgspec", *PURE, "@codemirror/view", "crelt", "sphinx", "furo", "pygments"} <= names
    assert not names & {"esbuild", "ws", "pytest"}
    assert "normalize.css" in text
    assert (ROOT / "LICENSE").read_text(encoding="utf-8") in text


@of_the_built_site
def test_first_page_of_the_manual_links_to_the_licences(site_folder):
    assert 'href="../licences.txt"' in (site_folder / "website" / "index.html").read_text(encoding="utf-8")


@of_the_built_site
def test_notice_of_python_has_its_licence_text(site_folder):
    text = (site_folder / "licences.txt").read_text(encoding="utf-8-sig")
    assert re.search(r"https://github.com/python/cpython\n\nA. HISTORY OF THE SOFTWARE", text)
