/** Small histories for the tests of the page. */

import { RECORDED } from "../../../../src/tfraft/tools/dashboard/static/model/display_time.js";
import { History } from "../../../../src/tfraft/tools/dashboard/static/model/history.js";

export const HEADER = {
  trace: "tf-raft",
  version: 1,
  source: "museum",
  title: "",
  servers: ["n1", "n2", "n3"],
  started_at: null,
};

/** A message of this kind, as it leaves and as it arrives. */
export function sent(t, id, from, to, kind, fields = {}) {
  const message = { id, from, to, kind, term: 1, fields };
  return [
    { t, node: from, action: kind.endsWith("Reply") ? "Reply" : kind, message },
    { t: t + 0.0001, node: to, action: `Handle${kind}`, message },
  ];
}

/** n1 is elected by n2 and n3 within a millisecond, and writes an entry. */
export function election(t = 0.2) {
  const looks = HEADER.servers.map((node) => ({
    t: 0,
    node,
    action: "Look",
    state: {
      role: "follower",
      term: 0,
      commit: 0,
      first: 1,
      last: 0,
      voters: HEADER.servers,
      old_voters: [],
      learners: [],
      timeout_at: t,
    },
  }));
  const [ask2, heard2] = sent(t, 1, "n1", "n2", "RequestVote");
  const [ask3, heard3] = sent(t, 2, "n1", "n3", "RequestVote");
  const [vote2, counted2] = sent(t + 0.0002, 3, "n2", "n1", "RequestVoteReply", { vote_granted: true });
  return [
    ...looks,
    {
      t,
      node: "n1",
      action: "Timeout",
      state: { role: "candidate", term: 1, votes: ["n1"] },
      text: "n1 → candidate of term 1",
      section: "§3.4",
    },
    ask2,
    ask3,
    heard2,
    heard3,
    vote2,
    counted2,
    {
      t: t + 0.0004,
      node: "n1",
      action: "BecomeLeader",
      state: { role: "leader", votes: [], last: 1, match: { n2: 0, n3: 0 }, next: { n2: 1, n3: 1 } },
      log: { from: 1, terms: [1], kinds: [1], commands: ["no-op"] },
      text: "n1 leader of term 1",
    },
  ];
}

export function historyOf(events, maxDelay = RECORDED, limit) {
  const history = new History(HEADER, maxDelay, limit);
  for (const event of events) history.add(event);
  return history;
}
