/** Links that open a recorded run at a given moment: `#story=figure-3.7&at=12.5`.
 *
 * `#bug=any-log-is-good-enough` and `#seed=7` open runs of the simulator. Only the page without a server computes them.
 */

import { addressOf } from "./api.js";

/** The trace of a story; null if there is no such story. @param {string} name */
export async function storyOf(name) {
  const response = await fetch(addressOf(fileOf({ kind: "story", name, minutes: "" })));
  return response.ok ? await response.text() : null;
}

/**
 * @typedef {object} Run
 * @property {"story" | "bug" | "seed"} kind
 * @property {string} name  A seed's name is its number.
 * @property {string} minutes  The simulated duration of a seed; empty for the default.
 *
 * @typedef {Run & {at: number | null}} Link  `at` is a position in seconds.
 */

const KINDS = /** @type {const} */ (["story", "bug", "seed"]);
const FOLDERS = { story: "stories", bug: "bugs", seed: "seeds" };

/** The file of a run, relative to the page. @param {Run} run */
export function fileOf({ kind, name, minutes }) {
  return `${FOLDERS[kind]}/${name}.jsonl${minutes && `?minutes=${minutes}`}`;
}

/**
 * The run that a link asks for, and the position in it in seconds.
 *
 * @param {string} hash
 * @returns {Link | null}
 */
export function linkIn(hash) {
  const fields = new URLSearchParams(hash.slice(1));
  const kind = KINDS.find((kind) => fields.has(kind));
  if (!kind) return null;
  let name = (fields.get(kind) ?? "").toLowerCase();
  // Readers write names as they see them: "figure-3.7" stands for figure_3_7.
  if (kind === "story") name = name.replace(/[-. ]/g, "_");
  if (!/^[\w-]+$/.test(name)) return null;
  const minutes = /^[\d.]+$/.exec((kind === "seed" && fields.get("minutes")) || "")?.[0] ?? "";
  const at = Number.parseFloat(fields.get("at") ?? "");
  return { kind, name, minutes, at: Number.isFinite(at) ? at : null };
}

/** The inverse of `linkIn`. @param {Link} link */
export function hashOf({ kind, name, minutes, at }) {
  const position = at === null ? "" : `&at=${at.toFixed(3).replace(/\.?0+$/, "")}`;
  return `#${kind}=${name}${minutes && `&minutes=${minutes}`}${position}`;
}
