/** Helpers to create DOM elements, and to change only what is different. Text is never parsed as HTML. */

const SVG = "http://www.w3.org/2000/svg";

/** @typedef {Record<string, string | number | boolean | null | undefined | ((event: any) => void)>} Attributes */
/** @typedef {Node | string | null | undefined | false} Child */

/**
 * Create an HTML element. An attribute whose value is a function becomes an event listener.
 *
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Attributes} [attributes]
 * @param {...Child} children
 * @returns {HTMLElementTagNameMap[Tag]}
 */
export function make(tag, attributes = {}, ...children) {
  return filled(document.createElement(tag), attributes, children);
}

/**
 * Create an SVG element.
 *
 * @template {keyof SVGElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Attributes} [attributes]
 * @param {...Child} children
 * @returns {SVGElementTagNameMap[Tag]}
 */
export function draw(tag, attributes = {}, ...children) {
  return filled(/** @type {SVGElementTagNameMap[Tag]} */ (document.createElementNS(SVG, tag)), attributes, children);
}

/** @template {Element} E @param {E} element @param {Attributes} attributes @param {Child[]} children @returns {E} */
function filled(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element.addEventListener(name, value);
    else change(element, name, value);
  }
  element.append(...children.filter((child) => child !== null && child !== undefined && child !== false));
  return element;
}

/**
 * A click listener that ignores the second click of a double click. For a button that changes the cluster, that click
 * would repeat the change, or press the button that has taken its place, such as Start after Kill.
 *
 * @param {() => unknown} act
 */
export const singleClick = (act) => (/** @type {MouseEvent} */ event) => void (event.detail > 1 || act());

/**
 * Set an attribute, or remove it if the value is null, undefined or false.
 *
 * @param {Element} element
 * @param {string} name
 * @param {string | number | boolean | null | undefined} value
 */
export function change(element, name, value) {
  if (value === null || value === undefined || value === false) {
    if (element.hasAttribute(name)) element.removeAttribute(name);
    return;
  }
  const text = value === true ? "" : String(value);
  if (element.getAttribute(name) !== text) element.setAttribute(name, text);
}

/** Set the text content of an element. @param {Element} element @param {string} text */
export function write(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

/** @type {WeakMap<Element, Map<unknown, Element>>} */
const kept = new WeakMap();

/**
 * Give `parent` one child per item, in order. Existing children are reused by key; an item can be its own key.
 *
 * @template T
 * @template {Element} E
 * @param {Element} parent
 * @param {Iterable<T>} items
 * @param {(item: T) => unknown} keyOf
 * @param {(item: T) => E} create
 * @param {(element: E, item: T) => void} [update]
 */
export function arrange(parent, items, keyOf, create, update) {
  const before = kept.get(parent) ?? new Map();
  const now = new Map();
  /** @type {Element | null} */
  let previous = null;
  for (const item of items) {
    const key = keyOf(item);
    const element = /** @type {E} */ (before.get(key) ?? create(item));
    update?.(element, item);
    now.set(key, element);
    const place = /** @type {Element | null} */ (previous ? previous.nextElementSibling : parent.firstElementChild);
    if (place !== element) parent.insertBefore(element, place);
    previous = element;
  }
  for (const [key, element] of before) if (now.get(key) !== element) element.remove();
  kept.set(parent, now);
}

/** Hide a row while the upper edge of its scrolling list cuts it, unless no whole row would be left. @param {Element} list */
export function showWholeRows(list) {
  const update = () => hideCutRow(list);
  list.addEventListener("scroll", update);
  new ResizeObserver(update).observe(list);
  new MutationObserver(update).observe(list, { childList: true });
}

/** Scroll a list that shows whole rows. @param {Element} list */
export function scrollToEnd(list) {
  list.scrollTop = list.scrollHeight;
  hideCutRow(list); // The scroll event comes a frame later, so a cut row would flicker.
}

/** @param {Element} list */
function hideCutRow(list) {
  const edges = list.getBoundingClientRect();
  const rows = [...list.children];
  const boxes = rows.map((row) => row.getBoundingClientRect());
  const firstWhole = boxes.findIndex(({ top, bottom }) => top > edges.top - 1 && bottom < edges.bottom + 1);
  rows.forEach((row, place) => change(row, "data-clipped", place === firstWhole - 1));
}

/** The element of index.html with this id. @param {string} id @returns {any} */
export function byId(id) {
  const element = document.getElementById(id);
  if (!element) throw new Error(`index.html has no #${id}`);
  return element;
}
