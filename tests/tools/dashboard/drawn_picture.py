"""Lets the oracle of `page/picture_oracle.js` watch each frame that a browser draws."""

from pathlib import Path

ORACLE = Path(__file__).parent.joinpath("page", "picture_oracle.js").read_text("utf-8").replace("export class", "class")
MODULES = """
    const loaded = performance.getEntriesByType("resource").find(({ name }) => name.endsWith("/model/messages.js"));
    const module = (path) => import(new URL(`../${path}`, loaded.name));
"""
"""Defines `module`, which imports a module of the page, wherever the page is served."""
WATCH = """
    const { messagesIn } = await module("view/messages.js");
    const { isFaulty } = await module("model/network.js");
    const { page } = window.tfraftApp;
    const oracles = (window.oracles = new Map());
    const show = (scene) => {
        const { history, player, network, world } = scene;
        const isLive = history.header.source === "live";
        if (!oracles.has(history)) oracles.set(history, new PictureOracle(history, isLive));
        const allRun = Object.values(world.nodes).every(({ role }) => role !== "down");
        oracles.get(history).watch(player.at, messagesIn(scene), isLive && allRun && !isFaulty(network));
        const exchange = isLive && page.client.latestAt(player.at);
        if (exchange) oracles.get(history).watchClient(player.at, exchange);
    };
    page.parts.push({ show });
"""


async def watch_frames(page):
    """Judge all frames from now on."""
    await page.wait_for_function("() => window.tfraftApp !== undefined")
    await page.evaluate(f"async () => {{ {ORACLE} {MODULES} {WATCH} }}")


async def faults_of_frames(page):
    """What the frames since `watch_frames` have shown wrongly."""
    return await page.evaluate("[...window.oracles.values()].flatMap((oracle) => oracle.faults())")


async def judged_answers(page):
    """The number of writes whose answers the oracle has seen."""
    return await page.evaluate("[...window.oracles.values()].reduce((sum, { answers }) => sum + answers, 0)")
