"""A running server: connects `core` to the network, the disk and the clock.

Start with `effect_handler.py`, which carries out what the core asks for, in the order that Raft needs. Then read
`node.py`, which passes the input to the core, and `applying.py`. In each turn, the node handles the effects of all
input since the last one.

`core` decides who leads and what is committed. The node decides when to take a snapshot (`snapshotting/`), and whether
a request runs, waits or is refused (`admission/`). What only the key-value store needs is in `service/`.
"""
