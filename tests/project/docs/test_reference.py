"""A reader of the repository gets complete and current pages, without building the website."""

import posixpath
import re

import pytest

from tests.project.docs.blocks import PAGES
from tests.support.project import ROOT, SOURCE, source_files
from tests.support.systems import needs_unix
from tests.whole.upgrade.releases import RELEASES
from tfraft.clusters.local.client_port import DEFAULT_PORT
from website.reference import GENERATED, PACKAGE_ROW, current, lines_in


@needs_unix("the pages include `tf-raft chaos`")
@pytest.mark.parametrize("page", GENERATED)
def test_generated_page_is_current(page):
    assert PAGES[page] == current(page), "run `make reference`"


@pytest.mark.parametrize("method", ["time_out", "execute_on", "fate_of", "settle"])
def test_python_reference_has_the_methods_that_direct_a_cluster(method):
    assert f"{method}(" in (ROOT / "docs/reference/python.md").read_text("utf-8")


def test_architecture_gives_the_size_of_each_package():
    """The tolerance spares ordinary changes a run of `make reference`."""
    stated = {name: int(lines.replace(",", "")) for name, lines in PACKAGE_ROW.findall(PAGES["docs/architecture.md"])}
    counted = {path.parent.name: lines_in(path.parent.name) for path in SOURCE.glob("*/__init__.py")}
    assert stated == pytest.approx(counted, rel=0.1, abs=200), "run `make reference`"


@pytest.mark.parametrize("release", RELEASES, ids=str)
def test_changelog_gives_the_commit_and_the_date_of_each_release(release):
    heading = rf"\n## {release.package_version}\n\nCommit .*`{release.commit}` of \d{{4}}-\d\d-\d\d"
    row = rf"\| {release.package_version} \| `{release.commit}` \| \d{{4}}-\d\d-\d\d \| {release.cluster_version} \|"
    assert re.search(heading if release == RELEASES[-1] else row, PAGES["CHANGELOG.md"])


def links_in(page):
    """The links of a page within the repository, as paths from its root and anchors."""
    text = re.sub(r"```.*?```|`[^`\n]*`", "code", PAGES[page], flags=re.DOTALL)
    for path, anchor in re.findall(r"\]\((?!\w+:)([^)#\s]*)#?([^)\s]*)\)", text):
        yield posixpath.normpath(posixpath.join(posixpath.dirname(page), path)) if path else page, anchor


def anchors_of(page):
    headings = re.findall(r"^#+ (.*)", PAGES[page], re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


@pytest.mark.parametrize("page", PAGES)
def test_links_lead_to_existing_files_and_headings(page):
    links = list(links_in(page))
    assert [path for path, _ in links if not (ROOT / path).exists()] == []
    assert [(path, anchor) for path, anchor in links if anchor and anchor not in anchors_of(path)] == []


def test_no_link_leads_to_a_page_that_needs_the_website():
    """The pages in website/ are complete only after Sphinx has built them."""
    assert [(page, path) for page in PAGES for path, _ in links_in(page) if path.startswith("website/")] == []


def test_nothing_tells_users_to_install_tf_raft_from_an_index():
    """It is not on PyPI."""
    texts = {**PAGES, **{str(path): path.read_text(encoding="utf-8") for path in source_files()}}
    assert [name for name, text in texts.items() if re.search(r"tf-raft\[|install '?tf-?raft", text)] == []


def test_the_index_of_the_reference_links_to_all_of_its_pages():
    index = "docs/reference/index.md"
    assert {index, *(path for path, _ in links_in(index))} == {page for page in PAGES if "/reference/" in page}


def test_the_index_links_to_every_guide():
    guides = {page for page in PAGES if re.fullmatch(r"docs/[^/]+\.md", page)}
    assert guides - {path for path, _ in links_in("docs/index.md")} == {"docs/index.md"}


def test_the_readme_connects_to_the_default_port_of_start():
    assert f'tfraft.connect("127.0.0.1:{DEFAULT_PORT}")' in PAGES["README.md"]


def test_the_guides_stay_short():
    """A guide takes five minutes to read. Details belong in the reference."""
    words = {page: len(text.split()) for page, text in PAGES.items() if re.fullmatch(r"docs/[^/]+\.md", page)}
    assert {page: count for page, count in words.items() if count > 1200} == {}
