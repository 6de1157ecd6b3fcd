/** Tells screen readers about new text in the panel. The focus stays on the button that the reader has pressed. */

import { make } from "../../view/dom.js";

// It is never hidden or replaced: screen readers ignore a region that appears together with its text.
const region = document.body.appendChild(make("p", { id: "announcer", class: "spoken", role: "status" }));

/** @param {...(Element | string)} parts */
export function announce(...parts) {
  const texts = parts.flatMap((part) => (typeof part === "string" ? [part] : [...part.children].map(textOf)));
  region.textContent = texts.filter(Boolean).join(" ");
}

/** @param {Element} element */
const textOf = (element) => element.textContent ?? "";
