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

/** The width of a card among more than three on a phone, as in guide.css. */
const NARROW_CARD_PX = 72;
/** The radius of a server on a phone, with its timer and some room. */
const SERVER_PX = 36;
/** In a pentagon, the lower side has this share of the width, and the outer corners are at this share of the height. */
const LOWER_SHARE = 0.618;

/**
 * The room around the ring for cards of this height, and the least height of the picture on a phone.
 *
 * Some room is always reserved, so that the servers do not move whenever a card gets another line.
 *
 * @param {number} width  Of the picture.
 * @param {number} count  Of the servers.
 * @param {number} cardPx
 */
function roomFor(width, count, cardPx) {
  if (WIDE.matches) {
    const above = Math.max(76, cardPx - 48);
    return { spare: { above, beside: Math.round(width * 0.235), below: Math.max(56, cardPx - 48) }, least: 0 };
  }
  const card = Math.max(cardPx, count > 3 ? 68 : 82);
  const spare = { above: card - 48, beside: 20, below: card - 4 };
  let betweenPx = count > 3 ? 144 : 106; // From the first server down to the lowest.
  if (count === 5) {
    // The lower servers stand between the cards of the outer ones, and their own cards are below those.
    const outermost = (width / 2 - NARROW_CARD_PX - SERVER_PX + 8) / LOWER_SHARE;
    const lostPx = Math.max(0, Math.round(width / 2 - outermost - SERVER_PX - spare.beside));
    spare.beside += lostPx;
    // The labels of messages need the lost room, so the ring gets higher instead.
    betweenPx = Math.max(betweenPx + 3 * lostPx, Math.round((card + 2) / LOWER_SHARE));
  }
  return { spare, least: spare.above + 2 * SERVER_PX + betweenPx + spare.below };
}

/** Whether the picture has room for the client and the data: a lesson operates a small cluster. @param {Scene} scene */
export const isStaged = ({ isLocked, ids }) => isLocked && ids.length <= MAX_STAGED;

export class ServerDataView {
  #place = make("ul", { id: "data", "aria-label": "Data on each server" });
  /** The height of the highest card so far in this layout. The room for it stays, or the picture would keep jumping. */
  #cardPx = 0;
  /** @type {unknown[]} */
  #layout = [];

  /** @param {Scene} scene */
  show(scene) {
    const { ids, world, history } = scene;
    const [picture, isBeside, isLive] = [byId("picture"), isStaged(scene), history.header.source === "live"];
    if (this.#place.parentElement !== (isBeside ? picture : picture.parentElement))
      picture[isBeside ? "append" : "after"](this.#place);
    const isMany = ids.length > 3;
    const hasProgress = isBeside && picture.hasAttribute("data-progress");
    const showsVotes = picture.hasAttribute("data-votes");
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
      remark: remarkOn(
        node,
        votesOnCard(node, nodes, showsVotes) || votersOnCard(node, nodes),
        scene.network.delays_ms?.[node.id],
      ),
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
    this.#makeRoom(scene);
  }

  /** Fit the ring and the picture to the cards as they are drawn. @param {Scene} scene */
  #makeRoom(scene) {
    const { cluster } = app.page;
    const width = byId("picture").clientWidth;
    const boxes = isStaged(scene) ? [...this.#place.querySelectorAll("li")].map(boxOf) : [];
    // The height of a card depends on its width, which follows that of the picture a frame later.
    const layout = [scene.history, width, boxes.map((box) => box.width).join()];
    if (layout.some((part, row) => part !== this.#layout[row])) this.#cardPx = 0;
    this.#layout = layout;
    this.#cardPx = Math.max(this.#cardPx, ...boxes.map(({ height }) => height));
    const { spare, least } = roomFor(width, scene.ids.length, this.#cardPx);
    cluster.spare = isStaged(scene) ? spare : null;
    change(byId("picture"), "style", `--beside: ${spare.beside}px; --least: ${least}px`);
    cluster.messages.cards = boxes.length > 3 && !WIDE.matches ? boxes.slice(1) : [];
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

/** In a step about votes, they stay on the cards after the election. @param {Node} node @param {Node[]} nodes @param {boolean} showsVotes */
function votesOnCard(node, nodes, showsVotes) {
  const current = partInElection(node, nodes);
  if (current || !showsVotes) return current;
  return node.role === "leader" ? `elected by ${node.votes.join(", ")}` : voteOf(node);
}

/** Once the members have changed, servers may use different configurations. @param {Node} node @param {Node[]} nodes */
function votersOnCard({ voters }, nodes) {
  const hasChanged = nodes.some(({ log }) => log.some(({ kind }) => KINDS[kind] === "members"));
  return hasChanged && voters.length ? `voters: ${voters.join(" ")}` : "";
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
