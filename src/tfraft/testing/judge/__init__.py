"""The linearizability checker: could one server, executing one operation at a time, have given all these replies?

    history             the recorded operations of clients
    history_files, json_lines, jepsen, jepsen_events, edn
                        the formats of history files
    initial_values      the values with which the registers of a Jepsen history begin, or may have begun
    readings            the verdict on a file that can be read in several ways
    models, command_steps
                        the effect of each command, and the parts of each operation
    groups              divides a history into independent groups
    seen_values, transitions
                        operations as functions of the state, reduced to what replies can reveal
    unanswered_writes   limits when the search tries a write without a response
    search_states, responses, search
                        the search for an order that explains all replies
    linearizability     the verdict
    linearization       an order that explains the replies
    counterexample, explanation
                        a few operations that contradict each other, and the replies that would have been possible
    delta_debugging     reduces a failing input to a small one that still fails
    operation_text, timeline
                        shows operations as text and as a drawing

The state consists of registers: strings, fields of hashes, and members of sets. The *freedom* of a search state says
which pending operations may still take effect, and which no longer need to (see `search_states.py`).

Use `linearizability.judge`, or the command `tf-raft check`.
"""
