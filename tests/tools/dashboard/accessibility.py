"""Checks a page with axe-core, which comes from npm like the site's Python."""

import subprocess
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

AXE = "axe-core@4.14.2"
SERIOUS = """async () => (await axe.run({ resultTypes: ["violations"], preload: false, iframes: false })).violations
    .filter(({ impact }) => impact === "serious" || impact === "critical")
    .flatMap(({ id, nodes }) => nodes.slice(0, 4).map((node) => `${id}: ${node.target} ${node.failureSummary}`))"""


@cache
def source():
    with TemporaryDirectory() as folder:
        command = ["npm", "install", "--silent", "--no-audit", "--no-fund", "--prefix", folder, AXE]
        subprocess.run(command, check=True, timeout=300)
        return Path(folder, "node_modules", "axe-core", "axe.min.js").read_text(encoding="utf-8")


async def serious_faults(page, scheme="light"):
    """The serious and critical faults of the page as it is now, in this colour scheme."""
    if not await page.evaluate("'axe' in window"):
        await page.evaluate(f"() => {{ {source()} }}")
    # A colour in the middle of a transition would count.
    await page.emulate_media(color_scheme=scheme, reduced_motion="reduce")
    await page.evaluate("document.getAnimations().forEach((one) => one.cancel())")
    faults = await page.evaluate(SERIOUS)
    await page.emulate_media(color_scheme="light", reduced_motion="no-preference")
    return faults
