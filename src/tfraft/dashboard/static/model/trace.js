/** @import {Header, TraceEvent} from "./types.js" */

const VERSION = 1;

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
  const [header, ...events] = lines.map(({ line, row }) => parsed(line, row));
  return { header: checkedHeader(header), events };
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
    throw new TraceError(
      row === 1
        ? "This is not a trace of tf-raft: its first line is not JSON."
        : `Line ${row} of the trace is damaged.`,
    );
  }
}
