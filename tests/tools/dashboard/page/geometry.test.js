import assert from "node:assert/strict";
import { test } from "node:test";

import { onTheWay, ring } from "../../../../src/tfraft/tools/dashboard/static/view/ring.js";
import { routeTo } from "../../../../src/tfraft/learn/lessons/tab/guide/route.js";

const apart = (one, other) => Math.hypot(one.x - other.x, one.y - other.y);

test("a label that fits covers neither its sender nor its receiver, in any direction", () => {
  const [from, radius] = [{ x: 0, y: 0 }, 50];
  for (let angle = 0; angle < 2 * Math.PI; angle += 0.1) {
    const to = { x: 300 * Math.cos(angle), y: 300 * Math.sin(angle) };
    for (const width of [20, 60, 140])
      for (const part of [0, 0.5, 1]) {
        const { x, y, fits } = onTheWay(from, to, radius, part, { width, height: 20 });
        assert.ok(fits);
        for (const node of [from, to])
          assert.ok(
            Math.hypot(Math.max(Math.abs(node.x - x) - width / 2, 0), Math.max(Math.abs(node.y - y) - 10, 0)) > radius,
          );
      }
  }
});

test("a label that is longer than the gap between two nodes does not fit", () => {
  assert.equal(onTheWay({ x: 0, y: 0 }, { x: 200, y: 0 }, 50, 0, { width: 101, height: 20 }).fits, false);
});

test("the client's line reaches each of three to five servers without touching another", () => {
  for (const [width, height, spare, start] of [
    [876, 650, { above: 76, beside: 206, below: 56 }, { x: 144, y: 85 }],
    [716, 480, { above: 76, beside: 168, below: 56 }, { x: 144, y: 85 }],
    [348, 290, { above: 14, beside: 20, below: 48 }, { x: 93, y: 52 }],
  ])
    for (const count of [3, 4, 5]) {
      const ids = ["n1", "n2", "n3", "n4", "n5"].slice(0, count);
      const layout = ring(ids, width, height, spare);
      for (const server of ids) {
        const way = routeTo(server, start, layout);
        const touched = ids.filter((id) =>
          way.some((point) => apart(point, layout.places[id]) < layout.radius + (id === server ? 20 : 8)),
        );
        assert.deepEqual(touched, [server], `${server} of ${count} in ${width}×${height}`);
      }
    }
});
