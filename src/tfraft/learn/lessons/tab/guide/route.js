/** The way from the client to a server. A straight line could pass behind another server or its card, so the way
 * enters the ring through the gap between the last and the first server, and bends there.
 *
 * @import {Point, Ring} from "../../view/ring.js"
 */

const POINTS = 80;

/**
 * Points from `start`, at the top left, to the edge of a server; none if the server is not in the picture.
 *
 * @param {string} server
 * @param {Point} start
 * @param {Ring} ring
 * @returns {Point[]}
 */
export function routeTo(server, start, { places, radius, middle }) {
  const [all, end] = [Object.values(places), places[server]];
  if (!end) return [];
  const [first, last] = [all[0], all[all.length - 1]];
  const gap = between(first, last, 0.5);
  const bends = end === first || end === last ? [between(start, gap, 0.6)] : [gap, gap, { x: first.x, y: middle }];
  return Array.from({ length: POINTS }, (_, row) => onCurve([start, ...bends, end], row / POINTS)).filter(
    ({ x, y }) => Math.hypot(x - end.x, y - end.y) > radius + 4,
  );
}

/** A point of the Bézier curve with these control points. @param {Point[]} points @param {number} part @returns {Point} */
function onCurve(points, part) {
  const fewer = points.slice(1).map((point, row) => between(points[row], point, part));
  return fewer.length ? onCurve(fewer, part) : points[0];
}

/** @param {Point} from @param {Point} to @param {number} part */
const between = (from, to, part) => ({ x: from.x + (to.x - from.x) * part, y: from.y + (to.y - from.y) * part });
