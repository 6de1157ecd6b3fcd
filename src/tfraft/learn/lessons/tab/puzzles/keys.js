/** The keys of the board. They act only while the focus is in it, and not in the text of the scene.
 *
 * A digit chooses a server, an arrow a message, and a letter presses the nearest button that shows it.
 */

/** @param {HTMLElement} board */
export function listenToKeys(board) {
  board.addEventListener("keydown", (event) => {
    const target = /** @type {HTMLElement} */ (event.target);
    if (event.ctrlKey || event.metaKey || event.altKey || target.closest("textarea")) return;
    if (act(board, target, event.key)) event.preventDefault();
  });
}

/** Returns whether the key has a meaning here. @param {HTMLElement} board @param {HTMLElement} target @param {string} key */
function act(board, target, key) {
  const all = (/** @type {string} */ selector, root = board) =>
    /** @type {HTMLElement[]} */ ([...root.querySelectorAll(selector)]);
  if (/^[1-9]$/.test(key)) return focus(all(".server")[Number(key) - 1]);
  if (key === "ArrowDown" || key === "ArrowUp") {
    if (!target.closest(".server")) return false;
    const side = key === "ArrowDown" ? Node.DOCUMENT_POSITION_FOLLOWING : Node.DOCUMENT_POSITION_PRECEDING;
    const letters = all(".letter:enabled").filter((one) => target.compareDocumentPosition(one) & side);
    return focus(key === "ArrowDown" ? letters[0] : letters.at(-1));
  }
  if (!/^[a-z]$/i.test(key)) return false;
  const selector = `button[data-key=${key.toLowerCase()}]:enabled`;
  const places = [target.closest("li"), target.closest(".server"), ...all("#all, #steps")];
  const [button] = places.flatMap((place) => (place ? all(selector, /** @type {HTMLElement} */ (place)) : []));
  button?.click();
  return Boolean(button);
}

/** @param {HTMLElement | undefined} element */
function focus(element) {
  element?.focus();
  return Boolean(element);
}
