/**
 * The values that the page is made of, as in the format of traces. Only types: nothing here runs.
 *
 * @typedef {object} Header  The first line of a trace.
 * @property {string} trace
 * @property {number} version
 * @property {"simulator" | "museum" | "live"} source
 * @property {string} title
 * @property {string[]} servers
 * @property {number | null} started_at  In seconds since 1970.
 * @property {number | null} [seed]
 * @property {number} [opens_at]  The number of events before the one at which a replay opens.
 *
 * @typedef {object} LogChange  The entries from `from` on were replaced by these.
 * @property {number} from
 * @property {number[]} terms
 * @property {number[]} kinds
 * @property {string[]} [commands]
 *
 * @typedef {object} Message
 * @property {number} id  The same in the events of sending and arrival.
 * @property {string} from
 * @property {string} to
 * @property {string} kind
 * @property {number} term
 * @property {Record<string, unknown>} [fields]
 * @property {boolean} [own]  Whether the kind and the fields are a student's, whose meaning is unknown.
 * @property {boolean} [routine]  For such a message: whether it only repeats the one before it.
 *
 * @typedef {object} Network  The simulated faults.
 * @property {string[][]} [groups]
 * @property {string[][]} [cuts]
 * @property {Record<string, number>} [delays_ms]
 * @property {Record<string, number>} [losses]  The share of a node's messages that is lost.
 * @property {Record<string, number>} [disk_delays_ms]
 * @property {[string, string, number][]} [slow_links]  The additional delay between two nodes, in milliseconds.
 * @property {{name: string, nodes: string[], amount: number}[]} [injected]  All but partitions and cuts, by name.
 *
 * @typedef {object} TraceEvent
 * @property {number} t  Seconds since the start.
 * @property {string} action
 * @property {string} [node]
 * @property {Partial<NodeState>} [state]  Only values that have changed.
 * @property {LogChange} [log]
 * @property {Message} [message]
 * @property {Network} [network]
 * @property {string} [text]
 * @property {string} [section]
 * @property {number} [dropped]
 * @property {string} [tag]  Names a command. `index` and `term` then identify its entry.
 * @property {number} [index]
 * @property {number} [term]
 * @property {Exchange} [client]  Only in the recordings of lessons.
 *
 * @typedef {{server: string, request: string, answer: string | null}} Exchange  A client's request, and the answer.
 *
 * @typedef {"leader" | "follower" | "candidate" | "pre-candidate" | "down"} Role
 *
 * @typedef {"leader" | "votes" | "log"} Part  A part of the state of a node.
 *
 * @typedef {object} NodeState
 * @property {Role} role
 * @property {number} term
 * @property {string | null} voted_for
 * @property {string | null} leader
 * @property {string[]} votes
 * @property {number} first
 * @property {number} last
 * @property {number} commit
 * @property {number} applied
 * @property {string[]} voters
 * @property {string[]} old_voters
 * @property {number[]} [to_elect]  The size of a quorum; in a joint configuration, of the old and of the new voters.
 * @property {number[]} [to_commit]
 * @property {string[]} learners
 * @property {Record<string, number>} next
 * @property {Record<string, number>} match
 * @property {number | null} timeout_at
 * @property {boolean} paused  Whether the node is suspended, as by SIGSTOP.
 * @property {boolean} [removed]  Whether it has left a live cluster.
 * @property {Part[]} [unknown]  What a student's node does not show.
 * @property {string[]} [data]  Its keys and values; only in the recordings of lessons.
 *
 * @typedef {{index: number, term: number, kind: number, command: string}} Entry
 *
 * @typedef {object} Seen  What the page adds to the state of a node.
 * @property {string} id
 * @property {Part[]} unreported  What no event has shown yet, as before the recording of messages began.
 * @property {Entry[]} log  The last known entries, in order and without gaps.
 * @property {(Entry & {t: number})[]} lost  Overwritten entries, the latest last.
 * @property {number} timer_from  The time when the election timer started; `timeout_at` is when it ends.
 *
 * @typedef {NodeState & Seen} Node
 *
 * @typedef {object} World  The state of the cluster at one moment. Immutable: each event creates a new one.
 * @property {number} t
 * @property {Record<string, Node>} nodes
 * @property {Network} network
 * @property {number} sampled_at  When events were last omitted because there were too many.
 * @property {Violation | null} violation
 *
 * @typedef {{node: string | null, text: string}} Violation  A rule broken in a simulation, and the server that broke it.
 *
 * @typedef {object} Moment  An event, and the time at which the page shows it.
 * @property {TraceEvent} event
 * @property {number} at
 * @property {boolean} [isHeartbeat]  Whether it is only a heartbeat or its answer.
 * @property {boolean} [isLoss]  Whether entries were overwritten, which is always worth showing.
 * @property {World} [world]  The state after it, stored for every 64th event; others are computed from there.
 *
 * @typedef {object} Delivery
 * @property {Moment} sent
 * @property {Moment | null} arrived  Null if it is in transit or lost.
 * @property {boolean} dropped  Whether an event says that it was lost.
 * @property {boolean} routine  Whether it is a heartbeat, or an answer without news.
 * @property {boolean} [isOfRead]  Whether it is a heartbeat or an answer for which a read waits. It is not routine then.
 * @property {boolean} [hasEffect]  Whether such a message changes its receiver, or is refused.
 *
 * @typedef {Message & Delivery} TrackedMessage  A message with the events of its sending and arrival.
 */

export {};
