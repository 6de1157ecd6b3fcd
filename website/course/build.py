"""Builds the course for the browser: `python -m website.course.build FOLDER` needs npm and its registry.

The folder must be beside `live`, which `website.tab.build` makes: both use the same Python. It works on any web server,
and loads nothing from elsewhere.
"""

import base64
import hashlib
import json
import shutil
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

from tfraft.learn.course.carry import continued_by
from tfraft.learn.course.final.symptoms import Milestone
from tfraft.learn.course.guidance import hints_for
from tfraft.learn.course.syllabus import SYLLABUS, AnyStep, milestones_of, seeds_of
from website.course.task import task_and_code
from website.frame import framed, replaced
from website.licences import bundle_notices

HERE: Final = Path(__file__).parent
PAGE: Final = HERE / "page"
STATIC: Final = HERE.parents[1] / "src" / "tfraft" / "tools" / "dashboard" / "static"


def build(site: Path, *, with_answers: bool = True) -> list[str]:
    """Write the page into `site`, which must not exist yet or hold an older one. Returns the licence notices."""
    live = site.parent / "live"
    shutil.rmtree(site, ignore_errors=True)
    site.mkdir(parents=True)
    for name in ("style.css", "replay.css", "replay.js", "worker.js"):
        shutil.copy(PAGE / name, site)
    for name in ("checks.py", "running.py"):
        shutil.copy(HERE / name, site)
    notices = _bundle(site)
    steps = [_step(step, with_answers) for step in SYLLABUS.values()]
    (site / "steps.json").write_text(json.dumps(steps), encoding="utf-8")
    (site / "sandbox.html").write_text(_sandbox(), encoding="utf-8")
    size = sum(path.stat().st_size for path in (live / "tab").rglob("*") if path.is_file())
    download = f'<meta name="tfraft-download" content="{size}">'
    index = (PAGE / "index.html").read_text(encoding="utf-8")
    index = replaced(index, '<meta name="tfraft-download" content="">', download)
    (site / "index.html").write_text(framed(index, "../", "Course"), encoding="utf-8")
    (site / "replay.html").write_text(_replay(site.name), encoding="utf-8")
    (site / "run.html").write_text(_run_page(site.name, download), encoding="utf-8")
    return notices


def _bundle(site: Path) -> list[str]:
    """Write one script for each page; that of the course includes the editor. Returns the licence notices."""
    with TemporaryDirectory() as name:
        scratch = Path(name)
        for file in ("package.json", "package-lock.json"):
            shutil.copy(HERE / file, scratch)
        shutil.copytree(PAGE, scratch / "page")
        _execute("npm", "ci", "--silent", "--no-audit", "--no-fund", "--prefix", name)
        esbuild = scratch / "node_modules" / ".bin" / "esbuild"
        options = ("--bundle", "--minify", "--format=esm", "--target=es2022", "--log-level=warning")
        pages = (str(scratch / "page" / name) for name in ("main.js", "run.js"))
        _execute(str(esbuild), *pages, *options, f"--outdir={site}", f"--metafile={scratch / 'meta.json'}")
        return bundle_notices(scratch / "meta.json")


def _step(step: AnyStep, with_answers: bool) -> dict[str, Any]:
    task, start = task_and_code(step.start)
    scenes = [scene.title for scene in step.scenes]
    return {
        "name": step.name,
        "summary": step.summary,
        "task": task,
        "start": start,
        "newPart": task_and_code(step.new_part)[1],
        "continues": bool(continued_by(step.name)),
        "answer": step.answer if with_answers else "",
        "hints": _hints(step) if with_answers else {},
        "scenes": scenes,
        "milestones": {titles[0]: name for name, titles in milestones_of(step).items()},
        "seeds": seeds_of(step),
    }


def _hints(step: AnyStep) -> dict[str, list[str]]:
    """The hints by milestone. A step without milestones has them under its own name."""
    if not milestones_of(step):
        return {step.name: list(step.hints)}
    return {name: hints_for(step, Milestone[name.upper()]) for name in milestones_of(step)}


def _sandbox() -> str:
    """The frame whose workers run the reader's code. They inherit its policy, which allows no connection."""
    script = (PAGE / "sandbox.js").read_text(encoding="utf-8")
    digest = base64.b64encode(hashlib.sha256(script.encode()).digest()).decode()
    policy = f"default-src 'none'; script-src 'sha256-{digest}' 'wasm-unsafe-eval' blob:; worker-src blob:"
    return (
        '<!doctype html>\n<meta charset="utf-8">\n'
        f'<meta http-equiv="Content-Security-Policy" content="{policy}">\n<script>{script}</script>\n'
    )


def _dashboard(*elements: str) -> str:
    """The dashboard's page, with these elements before its script."""
    page = (STATIC / "index.html").read_text(encoding="utf-8")
    page = replaced(page, '<meta charset="utf-8">', '<meta charset="utf-8">\n  <base href="../live/">')
    app = '<script type="module" src="app.js">'
    return replaced(page, app, "\n  ".join((*elements, app)))


def _replay(folder: str) -> str:
    """The dashboard's page for one trace."""
    style = f'<link rel="stylesheet" href="../{folder}/replay.css">'
    return _dashboard(style, _script(f"../{folder}/replay.js"))


def _run_page(folder: str, download: str) -> str:
    """The dashboard's page for a cluster with the reader's code."""
    page = _dashboard(_script(f"../{folder}/run.js"), _script("tab/tab.js"))
    mode = '<meta name="tfraft-mode" content="">'
    page = replaced(page, mode, f'<meta name="tfraft-mode" content="live">\n  {download}')
    return framed(page, "../", "Course")


def _script(address: str) -> str:
    return f'<script type="module" src="{address}"></script>'


def _execute(*command: str) -> None:
    subprocess.run(command, check=True)


if __name__ == "__main__":
    build(Path(sys.argv[1]))
