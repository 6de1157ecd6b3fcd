/** Details of the selected node, log entry or message, and the actions for it.
 *
 * @import {Moment, Node} from "../model/types.js"
 * @import {Scene} from "./scene.js"
 */

import { entryAt, timerOf } from "../model/world.js";
import { describeEntry } from "../text/entries.js";
import { byName, formatDuration, formatTime } from "../text/format.js";
import { describeMessage, sectionOf } from "../text/messages.js";
import { describeNode, shows } from "../text/nodes.js";
import { make } from "./dom.js";
import { nodeIn, refusalOf } from "./scene.js";
import { why } from "./why.js";

/**
 * @typedef {(Element | null)[]} Parts
 * @typedef {{summary: Parts, raw: Parts}} Details  Displayed above and below the actions.
 */

/** Updated when the content has changed, at most ten times per second. */
export class InspectorView {
  #summary = make("div", { class: "body" });
  #raw = make("div", { class: "body" });
  #next = 0;

  /** @param {HTMLElement} place @param {import("./node_actions.js").NodeActionView} actions */
  constructor(place, actions) {
    this.place = place;
    this.actions = actions;
    place.append(this.#summary, actions.element, this.#raw);
  }

  /** @param {Scene} scene */
  show(scene) {
    this.actions.show(scene);
    if (performance.now() < this.#next) return;
    this.#next = performance.now() + 100;
    const { summary, raw } = detailsOf(scene);
    replace(this.#summary, summary);
    replace(this.#raw, raw);
  }
}

/**
 * Replace the children of `place`. Unchanged parts are kept, with their focus, selection and open details.
 *
 * @param {Element} place
 * @param {Parts} parts
 */
function replace(place, parts) {
  const made = parts.filter((part) => part !== null);
  const isOpen = Boolean(place.querySelector("details[open]"));
  if (isOpen) made.forEach((part) => part.matches("details") && part.setAttribute("open", ""));
  const before = [...place.children];
  if (made.length !== before.length) place.replaceChildren(...made);
  else made.forEach((part, row) => part.outerHTML !== before[row].outerHTML && before[row].replaceWith(part));
}

/** @param {Scene} scene @returns {Details} */
function detailsOf(scene) {
  const { selection } = scene;
  switch (selection?.kind) {
    case "node":
      return nodeDetails(scene, selection.id);
    case "entry":
      return entryDetails(scene, selection);
    case "message": {
      const { message } = selection;
      const arrival = message.arrived
        ? `arrived after ${((message.arrived.event.t - message.sent.event.t) * 1000).toFixed(2)} ms`
        : "has not arrived";
      return {
        summary: [
          make("h2", {}, `${message.kind} · ${message.from} → ${message.to}`),
          make("p", { class: "sentence" }, describeMessage(message)),
          why(sectionOf(message)),
        ],
        raw: [fields({ term: message.term, ...message.fields, "on its way": arrival })],
      };
    }
    default:
      return {
        summary: [
          make("h2", {}, "details"),
          make("p", { class: "sentence" }, "Select a node, a message, or an entry of a log."),
        ],
        raw: [],
      };
  }
}

/** Details of one node, and for a leader the state of its followers. @param {Scene} scene @param {string} id @returns {Details} */
function nodeDetails(scene, id) {
  const node = nodeIn(scene, id);
  const about = scene.status?.nodes.find((one) => one.id === id);
  if (!node)
    return {
      summary: [make("h2", {}, id), make("p", { class: "sentence" }, `Nothing is known about ${id} at this moment.`)],
      raw: [],
    };
  const [sentence, section] = describeNode(node, scene.network.delays_ms?.[id], scene.status?.is_manual);
  const timer = timerOf(node, scene.t);
  const log = node.last >= node.first ? `${node.first} to ${node.last}` : "empty";
  const raw = [
    fields(
      {
        "voted for": shows(node, "votes") ? node.voted_for : undefined,
        ...(shows(node, "log") ? { log, committed: node.commit, applied: node.applied } : { log: "unknown" }),
        voters: node.voters.length ? [...node.voters].sort(byName) : undefined,
        "old voters": node.old_voters.length ? node.old_voters : undefined,
        learners: node.learners.length ? node.learners : undefined,
      },
      true,
    ),
    timer && fields({ "election timer": `${formatDuration(timer.left)} left of ${formatDuration(timer.whole)}` }),
    scene.present && about ? fields({ address: about.address, "redis-cli at": about.redis || undefined }) : null,
    node.role === "leader" && Object.keys(node.match).length ? peers(scene, node) : null,
  ];
  return {
    summary: [
      make("h2", {}, `${id} · ${node.role} · term ${node.term}`),
      make("p", { class: "sentence" }, sentence),
      why(section),
    ],
    raw,
  };
}

/** @param {Scene} scene @param {Node} leader */
function peers({ status, present }, leader) {
  const heard = new Map(
    (present ? status?.nodes.find((one) => one.id === leader.id)?.status?.peers : [])?.map((peer) => [
      peer.server_id,
      peer,
    ]),
  );
  const rows = Object.keys(leader.match)
    .sort(byName)
    .map((id) => {
      const peer = heard.get(id);
      const values = [
        id,
        leader.match[id],
        leader.next[id],
        leader.last - leader.match[id],
        peer ? peer.inflight : "–",
        peer?.heard_s == null ? "–" : formatDuration(peer.heard_s),
        peer?.answered_s == null ? "–" : formatDuration(peer.answered_s),
      ];
      return make("tr", {}, ...values.map((value) => make("td", {}, String(value))));
    });
  const names = ["peer", "match", "next", "lag", "in flight", "heard", "round trip"];
  return make(
    "table",
    {},
    make("thead", {}, make("tr", {}, ...names.map((name) => make("th", {}, name)))),
    make("tbody", {}, ...rows),
  );
}

const KINDS = ["command", "no-op", "configuration", "session"];

/**
 * Details of one log entry: its command, the nodes that have it, and whether it is committed.
 *
 * @param {Scene} scene
 * @param {{node: string, index: number, term: number}} place
 * @returns {Details}
 */
function entryDetails(scene, { node, index, term }) {
  const { ids, world, history, count } = scene;
  const entry = [...ids]
    .sort((id) => (id === node ? -1 : 0))
    .map((id) => world.nodes[id])
    .map((one) => one && entryAt(one, index))
    .find((one) => one?.term === term);
  const holders = ids.filter((id) => world.nodes[id] && entryAt(world.nodes[id], index)?.term === term);
  const committed = holders.filter((id) => world.nodes[id].commit >= index);
  const lostOn = ids.filter((id) => world.nodes[id]?.lost.some((lost) => lost.index === index && lost.term === term));
  const [sentence, section] = describeEntry(world, history.moments.slice(0, count), index, term);
  const startedAt = history.header.started_at;
  const stored = storedWhen(history.moments, count, index, term);
  const raw = [
    fields({
      says: entry?.command || undefined,
      "refused with": refusalOf(scene, index, term),
      kind: entry && KINDS[entry.kind],
      "in the log of": holders,
      "known to be committed on": committed,
      "overwritten on": lostOn.length ? lostOn : undefined,
      ...Object.fromEntries(stored.map(({ event }) => [`at ${event.node} since`, formatTime(event.t, startedAt)])),
    }),
  ];
  return {
    summary: [
      make("h2", {}, `entry ${index} of term ${term}`),
      make("p", { class: "sentence" }, sentence),
      why(section),
    ],
    raw,
  };
}

/**
 * When each node first stored this entry, as far as the page's history goes back.
 *
 * @param {Moment[]} moments
 * @param {number} count
 * @param {number} index
 * @param {number} term
 */
function storedWhen(moments, count, index, term) {
  const isIt = (/** @type {Moment} */ { event: { log } }) => Boolean(log && log.terms[index - log.from] === term);
  const nodes = new Set();
  return moments
    .slice(0, count)
    .filter((moment) => isIt(moment) && !nodes.has(moment.event.node) && nodes.add(moment.event.node));
}

/**
 * A list of names and values, in two columns if all of them are `short`.
 *
 * @param {Record<string, unknown>} values
 * @param {boolean} [short]
 */
function fields(values, short = false) {
  const known = Object.entries(values).filter(([, value]) => value !== undefined);
  return make(
    "dl",
    { class: short ? "fields short" : "fields" },
    ...known.flatMap(([name, value]) => [make("dt", {}, name.replaceAll("_", " ")), make("dd", {}, asText(value))]),
  );
}

/** @param {unknown} value @returns {string} */
function asText(value) {
  if (value === null || value === "") return "–";
  if (Array.isArray(value) && value.every((item) => typeof item !== "object")) return value.join(" ") || "–";
  return typeof value === "object" ? JSON.stringify(value) : String(value);
}
