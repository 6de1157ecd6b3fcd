"""The licence notices of the site, which are taken from the packages whose files it contains.

A notice has the licence texts that its package ships. If there are none, it has the declared licence and the address
of the source. If these are missing, too, the build ends and names the package.
"""

import json
import re
import sys
from collections.abc import Iterable, Iterator
from importlib.metadata import Distribution, distribution, distributions
from pathlib import Path
from typing import Final

HERE: Final = Path(__file__).parent
LICENCE_FILE: Final = re.compile("licen[cs]e|copying|notice", re.IGNORECASE)
GENERATORS: Final = ("accessible-pygments", "pygments", "snowballstemmer")
"""The manual has no copy of their files, but colours and a search function that are generated from them."""


def notice(name: str, licence: str = "", source: str = "", texts: Iterable[str] = ()) -> str:
    """The notice of one package."""
    text = "\n\n".join(texts).strip()
    if not text and not (licence and source):
        sys.exit(f"The site cannot include {name}: it has no licence text, nor a declared licence and a source.")
    return "\n\n".join(filter(None, (f"{name}\n{'=' * len(name)}", licence, source, text)))


def npm_notice(folder: Path) -> str:
    """The notice of the npm package in this folder."""
    about = json.loads((folder / "package.json").read_bytes())
    repository = about.get("repository") or about.get("homepage", "")
    source = repository["url"] if isinstance(repository, dict) else repository
    files = (path for path in sorted(folder.iterdir()) if path.is_file() and LICENCE_FILE.match(path.name))
    texts = (path.read_text(encoding="utf-8") for path in files)
    return notice(f"{about['name']} {about['version']}", about.get("license", ""), source, texts)


def bundle_notices(metafile: Path) -> list[str]:
    """The notices of the npm packages in a bundle. `metafile` is from an esbuild that ran in the current folder."""
    outputs = json.loads(metafile.read_bytes())["outputs"].values()
    inputs = "\n".join(name for output in outputs for name in output["inputs"])
    return [npm_notice(Path(folder)) for folder in set(re.findall(r".*node_modules/(?:@[^/]+/)?[^/]+", inputs))]


def python_notice(package: Distribution) -> str:
    """The notice of a Python package."""
    about = package.metadata
    licence = about.get("License-Expression") or about.get("License", "")
    source = "\n".join(about.get_all("Project-URL") or about.get_all("Home-page", []))
    files = (file for file in package.files or () if ".dist-info" in file.parts[0] and LICENCE_FILE.search(str(file)))
    return notice(f"{package.name} {package.version}", licence, source, (file.read_text("utf-8") for file in files))


def manual_notices(static: Path) -> Iterator[str]:
    """The notices for the folder into which Sphinx, its theme and its extensions copy scripts, styles and fonts."""
    copies = {path.name: path.read_bytes() for path in static.rglob("*") if path.is_file()}
    for package in distributions():
        if any(file.name in copies and file.read_binary() == copies[file.name] for file in package.files or ()):
            yield python_notice(package)
    # The theme bundles libraries. Their notices are the comments that minifiers keep, which begin with "/*!".
    for name, content in copies.items():
        if name.endswith((".js", ".css", ".txt")) and (comments := re.findall(rb"(?s)/\*!.*?\*/", content)):
            yield notice(f"Libraries named in {name}", texts=map(bytes.decode, comments))
    yield from (python_notice(distribution(name)) for name in GENERATORS)


def write_licences(file: Path, notices: Iterable[str]) -> None:
    """Write the licence of tf-raft, and these notices."""
    preface = (HERE / "licences.txt").read_text(encoding="utf-8").strip()
    own = notice("tf-raft", texts=[(HERE.parent / "LICENSE").read_text(encoding="utf-8")])
    # Many web servers name no encoding for a text file. With a byte order mark, browsers still read it as UTF-8.
    file.write_text("\n\n\n".join((preface, own, *sorted(set(notices), key=str.lower))) + "\n", encoding="utf-8-sig")
