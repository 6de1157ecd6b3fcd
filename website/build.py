"""Builds the whole site: `python -m website.build FOLDER` needs npm and pip, and their registries.

index.html   the introduction, the lessons and the live cluster; `live/` has its files, and the same page
museum/      the gallery of bugs
learn/       the course
licences.txt the notices of all packages whose files the site contains
website/     the first page of the manual, whose other pages have the paths that they have in the repository

All links are relative, so the folder works under any path of any web server.
"""

import argparse
import subprocess
import sys
from contextlib import suppress
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from shutil import rmtree, which
from tempfile import TemporaryDirectory
from typing import Final

from website.course import build as course
from website.licences import manual_notices, write_licences
from website.museum import build as museum
from website.tab import build as tab

ROOT: Final = Path(__file__).parents[1]
PORT: Final = 8000


def build(site: Path, *, with_answers: bool = True) -> None:
    """Write the site into a folder that is new, or holds an older site."""
    print("Building the cluster, the museum, the course and the manual; this takes about a minute ...", flush=True)
    notices = tab.build(site / "live", with_answers=with_answers)
    museum.build(site / "museum")
    notices += course.build(site / "learn", with_answers=with_answers)
    _build_manual(site)
    notices += manual_notices(site / "_static")
    write_licences(site / "licences.txt", notices)
    (site / "index.html").write_text(tab.page(site / "live", from_root=True), encoding="utf-8")
    # Without this file, GitHub Pages leaves out the folders whose names start with an underscore.
    (site / ".nojekyll").touch()


def _build_manual(site: Path) -> None:
    rmtree(site / ".doctrees", ignore_errors=True)  # Sphinx's cache, which older builds have left here.
    with TemporaryDirectory() as cache:
        options = ("--quiet", "--fail-on-warning", "--keep-going", "--tag", "tab", "--doctree-dir", cache)
        subprocess.run([sys.executable, "-m", "sphinx", *options, "-c", ROOT / "website", ROOT, site], check=True)


class SiteFiles(SimpleHTTPRequestHandler):
    """Serves files without a line of output for each."""

    def log_message(self, format: str, *args: object) -> None:
        """Log nothing."""


def serve(site: Path) -> None:
    """Serve the site to this machine until Ctrl-C. Browsers keep a reader's code by port, so a fixed one is tried."""
    files = partial(SiteFiles, directory=str(site))
    try:
        server = ThreadingHTTPServer(("127.0.0.1", PORT), files)
    except OSError:
        server = ThreadingHTTPServer(("127.0.0.1", 0), files)
    with server, suppress(KeyboardInterrupt):
        print(f"Open http://127.0.0.1:{server.server_port}/ in a browser. Ctrl-C ends the server.", flush=True)
        server.serve_forever()


def main() -> None:
    """Build the site as the command line says."""
    parser = argparse.ArgumentParser(prog="python -m website.build", description="Build the site as static files.")
    parser.add_argument("folder", type=Path)
    parser.add_argument("--serve", action="store_true", help="then serve it on 127.0.0.1")
    parser.add_argument(
        "--without-answers", action="store_true", help="leave out the solutions and hints of the course"
    )
    options = parser.parse_args()
    if not all(map(which, ("npm", "node"))):
        sys.exit("The site needs npm and Node.js to build; on Debian: apt install npm")
    build(options.folder, with_answers=not options.without_answers)
    print(f"{options.folder} is complete: copy it to any web server, or look at it with `make browse`.")
    if options.serve:
        serve(options.folder)


if __name__ == "__main__":
    main()
