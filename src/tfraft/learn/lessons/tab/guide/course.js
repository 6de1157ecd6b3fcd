/** How to begin the course in a terminal. The site links to its own course instead. */

import { contentOf } from "../../server/api.js";
import { make } from "../../view/dom.js";
import { paragraphs } from "./steps.js";

const ABOUT = `In the course, you write Raft in Python: first the election, then the log, and in the end a whole server. A simulated cluster runs your code, finds mistakes, and explains them.

Open a second terminal, and enter these commands:`;
const NEXT = `The last command lists the steps, and says how to begin. Each step then tells you what comes next.`;

export function courseInstructions() {
  const commands = [contentOf("tfraft-activation"), "mkdir my-raft", "cd my-raft", "tf-raft learn"];
  const block = make("pre", {}, commands.filter(Boolean).join("\n"));
  return make("div", { class: "text" }, ...paragraphs(ABOUT), block, ...paragraphs(NEXT));
}
