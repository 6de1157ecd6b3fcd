/** The documents of the debugger, as `learn/course/debugger/views.py` and `worker.py` write them. Events count from 1.
 *
 * @import {TraceEvent} from "../model/types.js"
 *
 * @typedef {{server: string | null, ms: number, title: string, result: string, printed: string}} EventRow
 * @typedef {{path: string, text: string, before: string | null}} ValueRow
 *
 * @typedef {object} Run
 * @property {{scene: string, run: number, moves: object[]}} rerun  The request that plays it again.
 * @property {object | null} moves_file  The student's moves, as `--moves` reads them.
 * @property {string} obstacle  Which move is no longer possible, if any.
 * @property {number} runs  The number of runs of its scene.
 * @property {number} untried  The number of those that still have to be checked.
 * @property {[string, string][]} scenes  Names and titles.
 * @property {boolean} has_failed
 * @property {string[]} verdict
 * @property {string} build_output
 * @property {[string, number][]} marks  The events that matter for the failure.
 * @property {number | null} named_entry  The index of the log entry that the failure names.
 * @property {[number, number][]} folds  The first and last events of each series that only repeats earlier ones.
 * @property {number | null} left_at  The event after which the student's own moves begin.
 * @property {boolean} is_python
 * @property {number} kept  The number of events before `events`, which the page has already.
 * @property {EventRow[]} events
 *
 * @typedef {object} SentMessage
 * @property {number} number
 * @property {string} from
 * @property {string} to
 * @property {string} kind
 * @property {string} text
 * @property {number} term
 * @property {number} sent_in
 * @property {number[]} arrives_in
 * @property {boolean} [is_cut]
 *
 * @typedef {object} ServerState
 * @property {string} name
 * @property {string} role
 * @property {[string, number][]} timers  Names, and the milliseconds that are left.
 * @property {ValueRow[]} variables
 * @property {ValueRow[]} saved
 * @property {boolean} shows_log
 *
 * @typedef {{number: number, text: string, sent_in: number, answered_in: number | null, result: string}} ClientRequest
 *
 * @typedef {object} AfterEvent
 * @property {number} number
 * @property {ValueRow[]} input
 * @property {SentMessage | null} received
 * @property {{kind: string, text: string, message: SentMessage | null}[]} actions
 * @property {string} error
 * @property {ServerState[]} servers
 * @property {SentMessage[]} in_flight
 * @property {SentMessage[]} earlier
 * @property {ClientRequest[]} requests
 * @property {TraceEvent[]} steps
 *
 * @typedef {EventRow & AfterEvent} Details
 * @typedef {{action: string, server?: string, number?: number, verb?: string, key?: string}} Move
 *
 * @typedef {object} Controls  What the parts of the page can do.
 * @property {(event: number) => void} goTo
 * @property {(server: string) => void} select
 * @property {(move: Move) => void} move
 */

export {};
