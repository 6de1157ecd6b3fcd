/** @import {Header, TraceEvent} from "./types.js" */

const VERSION = 1;
/** An example of the fields that the page cannot show if they have another type. */
const EVENT = {
  t: 0,
  action: "",
  text: "",
  section: "",
  state: { role: "", votes: [""], voters: [""], old_voters: [""], learners: [""], next: {}, match: {} },
  log: { from: 0, terms: [0], kinds: [0] },
  message: { kind: "", fields: {} },
  network: { groups: [[""]], cuts: [[""]] },
};

/** A trace that cannot be read; the message is a sentence for the user. */
export class TraceError extends Error {}

/**
 * The header, if this version of the page can read the trace.
 *
 * @param {any} header
 * @returns {Header}
 */
export function checkedHeader(header) {
  if (header?.trace !== "tf-raft") {
    throw new TraceError("This is not a trace of tf-raft: its first line is not a trace header.");
  }
  if (!(header.version <= VERSION)) {
    throw new TraceError(
      `This trace has version ${header.version}; this page reads up to ${VERSION}. Open it with a newer tf-raft.`,
    );
  }
  return { ...header, servers: header.servers ?? [] };
}

/**
 * Parse a whole trace: JSON lines, the first of which is the header.
 *
 * A last line that breaks off is left out: the trace may still be recorded, or be the beginning of a longer one.
 *
 * @param {string} text
 * @returns {{header: Header, events: TraceEvent[]}}
 */
export function readTrace(text) {
  const lines = text
    .split("\n")
    .map((line, row) => ({ line, row: row + 1 }))
    .filter(({ line }) => line.trim());
  if (!lines.length) throw new TraceError("This file is empty.");
  if (lines.length > 1 && !text.endsWith("\n") && !isJson(lines[lines.length - 1].line)) lines.pop();
  const header = checkedHeader(parsed(lines[0].line, 1));
  const events = lines.slice(1).map(({ line, row }) => {
    const event = parsed(line, row);
    if (!fits(event, EVENT) || !("t" in event && "action" in event) || !isComplete(event)) throw damaged(row);
    return event;
  });
  return { header, events };
}

/**
 * Whether `value` has the types of `example`. Fields of objects may be missing, and further ones are ignored.
 *
 * @param {any} value
 * @param {any} example
 * @returns {boolean}
 */
function fits(value, example) {
  if (Array.isArray(example)) return Array.isArray(value) && value.every((item) => fits(item, example[0]));
  if (typeof example !== "object") return typeof value === typeof example;
  if (typeof value !== "object" || value === null) return false;
  return Object.keys(example).every((name) => !(name in value) || fits(value[name], example[name]));
}

/** @param {TraceEvent} event */
function isComplete({ log, message }) {
  return (!log || Boolean(log.terms && log.kinds)) && (!message || Boolean(message.kind));
}

/** @param {number} row */
function damaged(row) {
  return new TraceError(`Line ${row} of the trace is damaged.`);
}

/** @param {string} line */
function isJson(line) {
  try {
    JSON.parse(line);
    return true;
  } catch {
    return false;
  }
}

/** @param {string} line @param {number} row */
function parsed(line, row) {
  try {
    return JSON.parse(line);
  } catch {
    throw row === 1 ? new TraceError("This is not a trace of tf-raft: its first line is not JSON.") : damaged(row);
  }
}
