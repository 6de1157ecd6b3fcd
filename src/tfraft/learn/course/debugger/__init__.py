"""The debugger for a student's whole node: `tf-raft learn debug node`, and `check node` with `--scene` or `--verbose`.

targets     the node and the scenes to debug, and the names of scenes
tape        records the calls of a node, and repeats them
timeline    one run as a list of events; goes back to any event, and continues from there with the student's moves
views       formats an event for the page, or as text, and folds the events that only repeat earlier ones
saved_moves describes the student's moves in words, to repeat them after a rerun or from a file
changes     formats a value as rows, and marks the changes
requests    the requests of the page and the terminal
worker      answers these requests in a separate process, because a student's code may end it
process     starts and restarts that process

A *debugger move*, or move for short, is something that the student does in the debugger, such as dropping a message or
crashing a server.

The state of a node depends only on its events. So the debugger never copies the memory of a server: to get back to an
event, it plays the scene again, and stops there.
"""
