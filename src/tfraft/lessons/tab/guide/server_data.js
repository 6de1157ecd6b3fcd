/** A card for each server: the data that it has applied, and the commands that are only in its log. During an
 * experiment, the card is beside the server, and also has its role and the end of its log. Else it is below the picture.
 *
 * @import {Node} from "../../model/types.js"
 * @import {Scene} from "../../view/scene.js"
 */

import { app } from "../../app.js";
import { entryAt } from "../../model/world.js";
import { hueOf } from "../../text/format.js";
import { partInElection, remarkOn, roleOf, voteOf } from "../../text/nodes.js";
import { arrange, byId, change, make } from "../../view/dom.js";
import { KINDS, kindMark, stateOf } from "../../view/logs.js";
import { dataOf, isFork } from "../tab.js";
import { fateOn, promiseIn } from "./promise.js";

const COMMAND = 0;
const SHOWN_PENDING = 2;
/** The most and the fewest cells of a log. On a phone, more than three servers have room only for the fewest. */
const [SHOWN_ENTRIES, FEW_ENTRIES] = [7, 4];

/** The width from which the data is at the side of a server, as in guide.css. */
const WIDE = matchMedia("(min-width: 901px)");
const MAX_STAGED = 5;

/** The height that the next and match indexes add to a card. */
const PROGRESS_PX = { wide: 40, narrow: 26 };
/** The height that a vote adds to a card on a phone. A wide card has it beside the role. */
const VOTE_PX = 13;

/**
 * The room for the cards in a picture of this width.
 *
 * @param {number} width
 * @param {boolean} isMany
 * @param {boolean} hasProgress
 * @param {boolean} showsVotes
 */
function spareIn(width, isMany, hasProgress, showsVotes) {
  const more = hasProgress ? PROGRESS_PX[WIDE.matches ? "wide" : "narrow"] : 0;
  if (WIDE.matches) return { above: 76 + more, beside: Math.round(width * 0.235), below: 56 + more };
  const extra = more + (showsVotes ? VOTE_PX : 0);
  return { above: (isMany ? 20 : 34) + extra, beside: 20, below: (isMany ? 54 : 78) + extra };
}

/** Whether the picture has room for the client and the data: a lesson operates a small cluster. @param {Scene} scene */
export const isStaged = ({ isLocked, ids }) => isLocked && ids.length <= MAX_STAGED;

export class ServerDataView {
  #place = make("ul", { id: "data", "aria-label": "Data on each server" });

  /** @param {Scene} scene */
  show(scene) {
    const { ids, world, history } = scene;
    const [picture, isBeside, isLive] = [byId("picture"), isStaged(scene), history.header.source === "live"];
    if (this.#place.parentElement !== (isBeside ? picture : picture.parentElement))
      picture[isBeside ? "append" : "after"](this.#place);
    const isMany = ids.length > 3;
    const hasProgress = isBeside && picture.hasAttribute("data-progress");
    const showsVotes = picture.hasAttribute("data-votes");
    const spare = spareIn(picture.clientWidth, isMany, hasProgress, showsVotes);
    app.page.cluster.spare = isBeside ? spare : null;
    change(this.#place, "style", `--beside: ${spare.beside}px`);
    change(this.#place, "data-many", isMany);
    // Of the recorded runs, only those of lessons have data.
    const hasData = isLive ? !isFork : scene.isLocked;
    change(this.#place, "data-logs-only", !hasData);
    const nodes = ids.map((id) => world.nodes[id]).filter((node) => node !== undefined);
    const last = Math.max(FEW_ENTRIES, ...nodes.map((node) => node.last));
    const length = Math.min(last, isMany && !WIDE.matches ? FEW_ENTRIES : SHOWN_ENTRIES);
    const indexes = Array.from({ length }, (_, column) => last - length + 1 + column);
    const promise = promiseIn(scene);
    const cards = nodes.map((node) => ({
      ...contentOf(node, hasData, isLive),
      remark: remarkOn(node, votesOnCard(node, nodes, showsVotes), scene.network.delays_ms?.[node.id]),
      cells: indexes.map((index) => cellOf(node, index, promise)),
      progress: hasProgress ? progressOf(node) : [],
    }));
    arrange(
      this.#place,
      cards,
      (card) => JSON.stringify(card),
      created,
      (item, { id }) => place(item, id),
    );
    const areNearLinks = isBeside && isMany && !WIDE.matches;
    app.page.cluster.messages.cards = areNearLinks ? [...this.#place.querySelectorAll("li")].slice(1).map(boxOf) : [];
  }
}

/** The middle and the size of a card. @param {HTMLElement} card */
function boxOf({ offsetLeft, offsetTop, offsetWidth: width, offsetHeight: height }) {
  return { x: offsetLeft + width / 2, y: offsetTop + height / 2, width, height };
}

/** Tell the style where the server of a card is, and on which side it has room. @param {HTMLElement} item @param {string} id */
function place(item, id) {
  const { places, radius } = app.page.cluster.ring;
  const [top, own] = [Object.values(places)[0], places[id]];
  if (!own) return;
  change(item, "data-side", own === top ? "top" : own.x < top.x - 1 ? "left" : "right");
  change(item, "style", `--x: ${own.x.toFixed()}px; --y: ${own.y.toFixed()}px; --radius: ${radius}px`);
}

/** @param {Node} node @param {boolean} hasData @param {boolean} isLive */
function contentOf(node, hasData, isLive) {
  const pending = node.log.filter(
    ({ index, kind, command }) => index > node.applied && index <= node.last && kind === COMMAND && command,
  );
  return {
    id: node.id,
    role: node.role,
    caption: roleOf(node),
    values: !hasData ? [] : isLive ? dataOf(node.id, node.applied) : (node.data ?? []),
    pending: hasData ? [...new Set(pending.map(({ command }) => command))].slice(-SHOWN_PENDING) : [],
  };
}

/** A phone has room for votes only in a step that is about them. @param {Node} node @param {Node[]} nodes @param {boolean} showsVotes */
function votesOnCard(node, nodes, showsVotes) {
  if (showsVotes) return node.role === "candidate" ? partInElection(node, nodes) : voteOf(node);
  return WIDE.matches ? partInElection(node, nodes) : "";
}

/** What a leader has noted about each follower. @param {Node} node */
function progressOf({ role, next, match }) {
  if (role !== "leader") return [];
  const followers = Object.keys(next).sort();
  return followers.map((id) => `${id}: next ${next[id]}, match ${match[id]}`);
}

/** @param {Node} node @param {number} index @param {ReturnType<typeof promiseIn>} promise */
function cellOf(node, index, promise) {
  const { term = 0, kind = COMMAND } = entryAt(node, index) ?? {};
  return { index, term, kind, state: stateOf(node, index), fate: index === promise?.index && fateOn(node, promise) };
}

/** @param {ReturnType<typeof contentOf> & {remark: string, progress: string[], cells: ReturnType<typeof cellOf>[]}} card */
function created({ id, role, caption, remark, cells, progress, values, pending }) {
  const log = cells.map(({ index, term, kind, state, fate }) =>
    make(
      "span",
      {
        class: "cell",
        "data-index": index,
        "data-state": state,
        "data-kind": KINDS[kind],
        "data-hue": hueOf(term),
        "data-promise": fate,
      },
      term ? String(term) : "",
      kindMark(),
    ),
  );
  const spoken = cells.map(spokenCell);
  return make(
    "li",
    { "data-server": id, "data-role": role },
    make("b", {}, id, role === "leader" && " ★", role === "down" && " ✕"),
    make("span", { class: "about" }, make("strong", {}, caption), " ", make("span", {}, remark)),
    make("span", { class: "log", role: "img", "aria-label": spoken.join(", ") }, ...log),
    ...progress.map((text) => make("span", { class: "indexes" }, text)),
    make(
      "span",
      { class: "values" },
      ...values.map((text) => make("code", {}, text)),
      ...pending.map((text) => make("code", { class: "pending" }, text, make("small", {}, " only in the log"))),
    ),
  );
}

/** A cell for a screen reader. @param {ReturnType<typeof cellOf>} cell */
function spokenCell({ index, term, kind, state }) {
  if (!term) return `entry ${index} ${state}`;
  return `entry ${index} of term ${term} (${KINDS[kind] || "command"}) ${state}`;
}
