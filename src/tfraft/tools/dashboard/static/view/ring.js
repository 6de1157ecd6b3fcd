/** The geometry of the cluster's picture. */

/** @typedef {{x: number, y: number}} Point */
/** @typedef {{radius: number, captions: boolean, places: Record<string, Point>, middle: number}} Ring */
/**
 * Free space around the ring, for cards that replace the captions of the nodes.
 *
 * @typedef {{above: number, beside: number, below: number}} Spare
 */

/** Space for the text outside a node, and for the timer around it. */
const CAPTION = 30;
const RIM = 12;
/** Half the width of the longest caption, such as “2 pre-votes, needs 3”. */
const HALF_CAPTION = 78;
const [LARGEST, SMALLEST] = [50, 12];
/** The smallest radius at which a node has captions. */
const WITH_CAPTIONS = 26;
const MANY = 7;
/** With cards, the radius is at most this share of the width. */
const SHARE_WITH_CARDS = 1 / 20;

/**
 * Positions of the nodes on a ring that fits this size, the first one at the top; the nodes are as large as possible.
 *
 * @param {string[]} ids
 * @param {number} width
 * @param {number} height
 * @param {Spare | null} [spare]
 * @returns {Ring}
 */
export function ring(ids, width, height, spare) {
  const { above = 0, beside = 0, below = 0 } = spare ?? {};
  const largest = spare ? Math.max(WITH_CAPTIONS - 2, Math.round(width * SHARE_WITH_CARDS)) : LARGEST;
  for (let radius = Math.min(largest, LARGEST); ; radius -= 2) {
    const captions = radius >= WITH_CAPTIONS;
    const outer = radius + RIM;
    const margin =
      captions && !spare
        ? { x: Math.max(outer, HALF_CAPTION), y: outer + CAPTION }
        : { x: outer + beside, y: outer + above };
    // The margin is the same at both ends, so the height makes up for the difference.
    const bottom = height + above - below;
    const places = placesOf(ids, margin, width, bottom);
    if (radius <= SMALLEST || nearest(Object.values(places)) > (captions ? 4 : 3) * radius)
      return { radius, captions, places, middle: bottom / 2 };
  }
}

/**
 * The corners of a polygon that fills the picture, except for the `margin`.
 *
 * @param {string[]} ids
 * @param {Point} margin
 * @param {number} width
 * @param {number} height
 * @returns {Record<string, Point>}
 */
function placesOf(ids, margin, width, height) {
  const [right, down] = [Math.max(width - 2 * margin.x, 1), Math.max(height - 2 * margin.y, 1)];
  // A stretched triangle looks odd, but many nodes need all the space.
  const [angles, most] =
    ids.length > MANY
      ? [evenly(ids.length, right / down), 3]
      : [ids.map((_, row) => (2 * Math.PI * row) / ids.length), 1.6];
  const [xs, ys] = [angles.map(Math.sin), angles.map((angle) => -Math.cos(angle))];
  const [wide, high] = [Math.max(...xs) - Math.min(...xs) || 1, Math.max(...ys) - Math.min(...ys) || 1];
  const stretchY = down / high;
  const stretchX = Math.min(right / wide, stretchY * most);
  const middle = (Math.max(...ys) + Math.min(...ys)) / 2;
  return Object.fromEntries(
    ids.map((id, row) => [id, { x: width / 2 + xs[row] * stretchX, y: height / 2 + (ys[row] - middle) * stretchY }]),
  );
}

/**
 * Angles at equal distances along an ellipse of this aspect ratio, so that nodes are not crowded at its sides.
 *
 * @param {number} count
 * @param {number} aspect
 */
function evenly(count, aspect) {
  const steps = Array.from({ length: 360 }, (_, degree) => (degree * Math.PI) / 180);
  let length = 0;
  const lengths = steps.map((angle) => (length += Math.hypot(aspect * Math.cos(angle), Math.sin(angle))));
  return Array.from(
    { length: count },
    (_, row) => steps[row && lengths.findIndex((one) => one >= (length * row) / count)],
  );
}

/** The smallest distance between neighbours. @param {Point[]} points */
function nearest(points) {
  const distances = points.map((point, row) => {
    const next = points[(row + 1) % points.length];
    return next === point ? Infinity : Math.hypot(next.x - point.x, next.y - point.y);
  });
  return Math.min(...distances);
}

/** The distance of a lane from the line between two nodes. @param {number} radius */
const besideLink = (radius) => Math.min(11, radius / 3);

/**
 * The ends of the lane in which messages travel from one node to another.
 *
 * @param {Point} from
 * @param {Point} to
 * @param {number} radius  Of the nodes.
 * @returns {[Point, Point]}
 */
export function laneOf(from, to, radius) {
  const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
  const [dx, dy] = [(to.x - from.x) / length, (to.y - from.y) / length];
  const lane = besideLink(radius);
  const at = (/** @type {number} */ way) => ({ x: from.x + dx * way - dy * lane, y: from.y + dy * way + dx * lane });
  return [at(radius + RIM), at(length - radius - RIM)];
}

/** The length of the arrowhead of a message. */
export const TIP = 8;

/**
 * The place of a message that has covered `part` of its way. Each direction of a link has its own lane.
 *
 * Its label is a horizontal box with round ends, which stays clear of both nodes if it `fits` between them. `front` is
 * the distance from the middle of the label to its edge in the direction of travel, `angle` that direction in degrees.
 *
 * @param {Point} from
 * @param {Point} to
 * @param {number} radius  Of the nodes.
 * @param {number} part
 * @param {{width: number, height: number}} label
 */
export function onTheWay(from, to, radius, part, { width, height }) {
  const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
  const [dx, dy] = [(to.x - from.x) / length, (to.y - from.y) / length];
  const [straight, round] = [(width - height) / 2, height / 2];
  const [ahead, across] = [straight * Math.abs(dx), straight * Math.abs(dy)];
  const clear = radius * 1.15 + ahead + round;
  const way = length - 2 * clear - TIP;
  const along = clear + (way > 0 ? way * part : way / 2);
  const lane = besideLink(radius);
  return {
    x: from.x + dx * along - dy * lane,
    y: from.y + dy * along + dx * lane,
    angle: (Math.atan2(dy, dx) * 180) / Math.PI,
    front: across > round * Math.abs(dx) ? round / Math.abs(dy) : ahead + Math.sqrt(round ** 2 - across ** 2),
    fits: way >= 0,
  };
}

/**
 * The nodes on each side of the line through two points.
 *
 * @param {Record<string, Point>} places
 * @param {Point} start
 * @param {Point} end
 * @returns {[string[], string[]]}
 */
export function sides(places, start, end) {
  const ids = Object.keys(places);
  const isLeft = (/** @type {string} */ id) =>
    (end.x - start.x) * (places[id].y - start.y) - (end.y - start.y) * (places[id].x - start.x) > 0;
  return [ids.filter(isLeft), ids.filter((id) => !isLeft(id))];
}

/**
 * The node at a point, or null.
 *
 * @param {Ring} ring
 * @param {Point} point
 */
export function nodeAt({ places, radius }, point) {
  return (
    Object.keys(places).find((id) => Math.hypot(places[id].x - point.x, places[id].y - point.y) <= radius + 8) ?? null
  );
}
