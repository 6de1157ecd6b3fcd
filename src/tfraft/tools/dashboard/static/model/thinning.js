/** Shortens a long history, so that elections and faults are kept longer than repetitive events: retries to a node that
 * is down, PreVotes of an isolated one, entries of a busy client. `clusters/trace/history.py` does the same on the
 * server.
 *
 * @import {LogChange, Moment, TraceEvent} from "./types.js"
 */

const ROUTINE = new Set(["AdvanceCommitIndex", "ClientRequest", "Look", "Sampled", "Save"]);
const OF_ELECTIONS = new Set(["PreVote", "PreVoteReply", "RequestVote", "RequestVoteReply", "TimeoutNow"]);
/** Routine events of one node are merged if they are closer than this share of their age. */
const COARSENESS = 1 / 20;
/** Maximum number of entries in a merged change of the log; the last ones are kept. */
const MOST_ENTRIES = 1000;

/**
 * The moments without routine events, whose changes are merged into the node's next event. A node without other events
 * for a while keeps one with its state, as does a node that is not yet `known`, which would otherwise be missing.
 *
 * @param {Moment[]} moments
 * @param {number} now  The time in the cluster.
 * @param {Iterable<string>} known  The nodes that appear in earlier events.
 * @param {boolean} [withElections]  Whether messages of elections count as routine.
 * @returns {Moment[]}
 */
export function thinned(moments, now, known, withElections = false) {
  /** @type {Set<string>} */
  const seen = new Set();
  const nodes = new Set(known);
  /** @type {Map<string, Moment[]>} */
  const waiting = new Map();
  /** @type {Moment[]} */
  const kept = [];
  const tell = (/** @type {Moment[]} */ merged) => {
    const last = merged[merged.length - 1];
    const { t, node } = last.event;
    last.event = { t, node, action: "Look", ...changesOf(merged) };
    kept.push(last);
  };
  for (const moment of moments) {
    const { node, state, log, t } = moment.event;
    const merged = node ? waiting.get(node) : undefined;
    const isFirst = node && state && !nodes.has(node);
    if (isFirst) nodes.add(node);
    if (!isRoutine(moment, seen, withElections) || isFirst) {
      if (merged && node) {
        moment.event = { ...moment.event, ...changesOf([...merged, moment]) };
        waiting.delete(node);
      }
      kept.push(moment);
    } else if (node && (state || log)) {
      if (!merged) waiting.set(node, [moment]);
      else if (t - merged[0].event.t <= (now - t) * COARSENESS) merged.push(moment);
      else {
        tell(merged);
        waiting.set(node, [moment]);
      }
    }
  }
  for (const merged of waiting.values()) tell(merged);
  return kept.sort((one, other) => one.at - other.at);
}

/** @param {Moment} moment @param {Set<string>} seen @param {boolean} withElections */
function isRoutine({ event, isLoss }, seen, withElections) {
  const { action, message, node } = event;
  if (isLoss) return false;
  if (!message) return ROUTINE.has(action);
  if (!OF_ELECTIONS.has(message.kind) || withElections) return true;
  // An isolated node repeats the same requests: only the first is kept.
  const sight = `${node} ${message.id}`;
  const isRepeated = seen.has(sight);
  seen.add(sight);
  return isRepeated;
}

/** The combined changes of these events of one node. @param {Moment[]} moments @returns {Partial<TraceEvent>} */
function changesOf(moments) {
  const logs = moments.flatMap(({ event }) => (event.log ? [event.log] : []));
  const state = Object.assign({}, ...moments.map(({ event }) => event.state));
  return logs.length ? { state, log: joined(logs) } : { state };
}

/** These changes of the log as a single one. @param {LogChange[]} changes @returns {LogChange} */
function joined(changes) {
  const [first, ...others] = changes;
  const log = {
    from: first.from,
    terms: [...first.terms],
    kinds: [...first.kinds],
    commands: commandsOf(first),
  };
  for (const change of others) {
    let kept = change.from - log.from;
    if (kept < 0 || kept > log.terms.length) [log.from, kept] = [change.from, 0];
    log.terms.splice(kept, Infinity, ...change.terms);
    log.kinds.splice(kept, Infinity, ...change.kinds);
    log.commands.splice(kept, Infinity, ...commandsOf(change));
  }
  const cut = Math.max(log.terms.length - MOST_ENTRIES, 0);
  for (const known of [log.terms, log.kinds, log.commands]) known.splice(0, cut);
  return { ...log, from: log.from + cut };
}

/** @param {LogChange} change */
const commandsOf = ({ terms, commands }) => commands ?? terms.map(() => "");
