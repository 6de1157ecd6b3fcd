"""A record of what happens in a cluster, step by step, in one format for files and live events.

A *trace step* is one event, such as a received message, and one line of the trace. Here it is just called a step.

step            the format: the header and the steps, as JSON
reported_state  the state and log of a node, and what has changed since the last step
entries, messages
                the representation of log entries, and of messages with an id that sender and receiver share
sentences, received_messages
                explanations of what a node did and why, with the section of the dissertation
sections        the sections of the dissertation, with a summary of each
core_guard      finds the place of an exception or an endless loop in the core
entry_hold      the fault HOLD, which must act before the trace reports a message
traced_raft     a `Raft` that reports each of its steps
watch           attaches observers to a running node, without any cost when there are none
step_observers, rate_limit
                distribute the steps to the observers, and omit routine ones if there are too many
"""
