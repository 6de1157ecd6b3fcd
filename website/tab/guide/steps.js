/** The steps of the introduction and of the lessons, and the actions that they ask for.
 *
 * @import {Request} from "../../server/actions.js"
 * @import {Cluster} from "./cluster.js"
 */

/**
 * @typedef {object} Step
 * @property {string | ((now: Cluster, before: Cluster) => string)} [text]  Paragraphs with **bold** words and `code`.
 *   `before` is the state at the beginning of the previous step.
 * @property {string} [html]  Instead of a text, such as a part of a lesson from docs/tutorial.
 * @property {(now: Cluster, then: Cluster) => boolean} [done]  Whether the reader has done it; `then` is the state at the
 *   beginning of this step. Without it, the reader continues with a button.
 * @property {boolean} [isWhole]  The step begins when all servers run and are connected. The page repairs them.
 * @property {(now: Cluster, then: Cluster) => string} [remark]  What to do after a mistake; empty if there was none.
 * @property {string} [solution]
 * @property {(now: Cluster) => Action[]} [solve]  What does the same as the solution.
 *
 * @typedef {Request | string} Action  A request to the API, or a command that is typed below the picture.
 */

/** @param {string} verb */
const ofNode = (verb) => (/** @type {string} */ node) =>
  /** @type {Request} */ (["POST", `v1/nodes/${node}:${verb}`, {}]);
export const kill = ofNode("kill");
export const start = ofNode("start");
export const resume = ofNode("resume");
export const snapshot = ofNode("snapshot");

/** Waits for the answer, unlike a typed command. @param {string} command @returns {Request} */
export const write = (command) => ["POST", "v1/commands", { command: command.split(" ") }];
/** @param {string[][]} groups @returns {Request} */
export const partition = (groups) => ["POST", "v1/network:partition", { groups }];
/** @param {string} to @returns {Request} */
export const makeLeader = (to) => ["POST", "v1/leader:transfer", { to }];
/** @param {string} node @param {number} ms @returns {Request} */
export const slow = (node, ms) => ["POST", "v1/network:slow", { node, ms }];
/** @type {Request} */
export const heal = ["POST", "v1/network:heal", {}];

/** The running servers that do not lead. @param {Cluster} cluster */
export const followers = ({ running, leader }) => running.filter((id) => id !== leader);
/** The leader, or any server if there is none. @param {Cluster} cluster */
export const leaderOr = ({ leader, voters }) => leader ?? voters[0];
