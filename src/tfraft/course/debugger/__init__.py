"""The debugger for a student's whole node: `tf-raft learn debug node`, and `check node` with `--scene` or `--verbose`.

targets     the node and the scenes to debug, and the names of scenes
tape        records the calls of a node, and repeats them
timeline    one run as a list of events; goes back to any of them, and continues from there with the student's moves
views       an event for the page, or as text
saved_moves those moves in words, to make them again after a rerun or from a file
folds       the events that only repeat earlier ones
changes     a value as rows, with what has changed
requests    what the page and the terminal can ask
worker      answers that in a separate process, which a student's code may end
process     starts that process, and starts it again

A node is a function of its events. So the debugger never copies the memory of a server: to get back to a moment, it
plays the scene again, and stops it there.
"""
