/** The kinds of steps in the introduction and the lessons, and their texts.
 *
 * A text has paragraphs with **bold** words and `code`.
 *
 * @import {Cluster} from "./cluster.js"
 * @import {Lab} from "./lab.js"
 */

import { make } from "../../view/dom.js";

/**
 * @typedef {object} Step  A text. All other properties are for an experiment, a bug, or an exercise.
 * @property {string} text
 * @property {string} [question]  What the reader predicts, before an experiment or a bug.
 * @property {string[]} [choices]
 * @property {number} [right]  The index of the right choice.
 * @property {string[]} [whyNot]  For each wrong choice, what a reader who took it has overlooked.
 * @property {boolean} [showsProgress]  Whether the box of a leader has its next index and match index for each follower.
 * @property {boolean} [showsVotes]  Whether the box of each server has its vote, also after the election.
 * @property {string} [action]  The label of the button that starts the experiment.
 * @property {(lab: Lab) => Promise<void>} [run]  The experiment. It ends when the picture shows its result.
 * @property {import("./one_write.js").Write} [write]  An experiment that follows one command, and stops
 *   at each stage of its way.
 * @property {string} [bug]  The name of a story in `bug_stories.py`, which plays instead of an experiment.
 * @property {import("./exercise.js").Exercise} [exercise]  Goals that the reader reaches with a few buttons.
 * @property {string | ((now: Cluster) => string)} [result]  Shown afterwards.
 *
 * @typedef {{at: number, text: string}} Stop  A position of the picture at which it waits for the reader, with a sentence.
 *
 * @typedef {object} Lesson
 * @property {string} summary  For the list of lessons.
 * @property {string} [puzzle]  The puzzle that its last step links to.
 * @property {string} [scene]  Or else a bug, whose scene opens on the page of the puzzles.
 * @property {boolean} [isBasic]  Whether its cluster runs Raft as in the paper, see `basic_raft.py`.
 * @property {number} [nodes]  Three by default.
 * @property {{text: string, label: string, page: string}} [further]  A tip below the last step, with a page of the manual.
 * @property {(lab: Lab) => Promise<void>} [prepare]  Runs while the reader reads the first step.
 * @property {[Step, ...(Step | ((now: Cluster) => Step))[]]} steps  A function gets the state at the start of its step.
 */

/** @typedef {{text: string, whyNot: string}} Choice */

/** The right choice of a question. @param {string} text @returns {Choice} */
export const right = (text) => ({ text, whyNot: "" });

/** A mistake that beginners make, and why it is one. @param {string} text @param {string} whyNot @returns {Choice} */
export const wrong = (text, whyNot) => ({ text, whyNot });

/** The properties of a step that offers these choices. @param {...Choice} offered */
export const choices = (...offered) => ({
  choices: offered.map(({ text }) => text),
  right: offered.findIndex(({ whyNot }) => !whyNot),
  whyNot: offered.map(({ whyNot }) => whyNot),
});

/** Words as in a sentence, in the given order: "c, a and b". @param {string[]} words */
export const inTurn = (words) => new Intl.ListFormat("en-GB").format(words);

/** Names as in a sentence: "s1, s2 and s3". @param {string[]} ids */
export const listed = (ids) => inTurn([...ids].sort());

/** Groups for a partition in which no server reaches another. @param {string[]} ids */
export const apart = (ids) => ({ groups: ids.map((id) => [id]) });

/** Groups for a partition that cuts off one server. @param {string} id @param {string[]} voters */
export const without = (id, voters) => ({ groups: [[id], voters.filter((other) => other !== id)] });

/** @param {string} text */
export const paragraphs = (text) => text.split("\n\n").map((paragraph) => make("p", {}, ...formatted(paragraph)));

/** @param {string} text @returns {(Node | string)[]} */
export function formatted(text) {
  return text.split(/(\*\*.+?\*\*|`.+?`)/).map((part) => {
    if (part.startsWith("**")) return make("b", {}, ...formatted(part.slice(2, -2)));
    return part.startsWith("`") ? make("code", {}, part.slice(1, -1)) : part;
  });
}
