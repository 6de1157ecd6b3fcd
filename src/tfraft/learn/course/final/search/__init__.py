"""A search for mistakes that no scene aims at: one fault at each kind of event, and an audit right after it.

histories  short runs without a fault inside an event, in which a node shows most of what it can do
kinds      sorts the events of these runs into a few dozen kinds
faults     plays a history again up to an event, causes a fault there, and audits the server at once
plan       the runs of a search, shortest first, and their names

More random clusters are no substitute. They seldom reach a rare event, hardly ever hit it with the right fault, and
later messages usually repair the damage before a client can see it.
"""
