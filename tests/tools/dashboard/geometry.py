"""Measures the picture of a cluster as the browser has drawn it."""

from playwright.async_api import Page

_FAULTS = """async () => {
    // A change of size takes a frame to be noticed, and a calm picture skips frames.
    const picture = document.getElementById("picture");
    const svg = picture.querySelector("svg");
    const isLaidOut = () => ["width", "height"].every(
        (side) => Math.abs(svg.viewBox.baseVal[side] - svg.getBoundingClientRect()[side]) < 1);
    for (let frame = 0; frame < (isLaidOut() ? 6 : 300); frame++) await new Promise(requestAnimationFrame);

    const all = (selector) => [...picture.querySelectorAll(selector)].filter((one) => box(one).width);
    const box = (element) => element.getBoundingClientRect();
    const onScreen = (element, { x, y } = {}) => new DOMPoint(x, y).matrixTransform(element.getScreenCTM());
    const apart = (one, other) => Math.hypot(one.x - other.x, one.y - other.y);
    const toBox = ({ x, y }, { left, right, top, bottom }, round = 0) => Math.hypot(
        Math.max(left + round - x, 0, x - right + round), Math.max(top + round - y, 0, y - bottom + round)) - round;
    const overlap = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;

    const faults = [];
    const nodes = all(".node").map((node) => (
        { id: node.dataset.node, at: onScreen(node), radius: box(node.querySelector(".body")).height / 2 }));
    const cards = all("#data li, #asker > rect").map(
        (card) => ({ name: `the box of ${card.dataset.server ?? "the client"}`, card, area: box(card) }));
    const line = all("#asker polyline").flatMap((one) => [...one.points].map((point) => onScreen(one, point)));
    for (const { name, card, area } of cards) {
        if ([area, { x: area.right, y: area.bottom }].some((corner) => toBox(corner, box(picture)) > 1))
            faults.push(`${name} is cut off`);
        for (const other of cards)
            if (name < other.name && overlap(area, other.area)) faults.push(`${name} covers ${other.name}`);
        for (const { id, at, radius } of nodes) {
            if (toBox(at, area) < radius) faults.push(`${name} covers ${id}`);
            if (id === card.dataset.server && toBox(at, area) > radius + 20) faults.push(`${name} is far from it`);
        }
        if (card.dataset.server && line.some((point) => !toBox(point, area)))
            faults.push(`the client's line passes behind ${name}`);
    }
    for (const { id, at, radius } of nodes) {
        if (line.some((point) => apart(point, at) < radius)) faults.push(`the client's line passes behind ${id}`);
        for (const message of all(".message")) {
            const [title, tip, body] = message.children;
            if (toBox(at, box(body), box(body).height / 2) < radius) faults.push(`on ${id}: ${title.textContent}`);
            const point = onScreen(tip, tip.getPointAtLength(0));
            if (id === message.dataset.to && apart(point, at) > apart(onScreen(message), at) - 5)
                faults.push(`no arrow to ${id}: ${title.textContent}`);
        }
    }
    const labels = cards.length ? all(".message:not(.heartbeat) text") : [];
    for (const [row, label] of labels.entries()) {
        if (label.textContent.length < 2) faults.push(`no label: ${label.parentNode.textContent}`);
        for (const { name, area } of cards)
            if (overlap(area, box(label))) faults.push(`${name} covers "${label.textContent}"`);
        for (const other of labels.slice(row + 1))
            if (overlap(box(label), box(other))) faults.push(`"${other.textContent}" covers "${label.textContent}"`);
    }
    return faults;
}"""


async def faults_of_picture(page: Page) -> list[str]:
    """A sentence for each part that covers another one, is cut off, or points the wrong way."""
    faults: list[str] = await page.evaluate(_FAULTS)
    return faults
