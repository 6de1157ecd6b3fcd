"""A running server: connects `core` to the network, the disk and the clock. All decisions are made in `core`.

Start with `node.py`, then read `effect_handler.py` and `applying.py`. A *turn* is one pass in which the node handles
the effects of all input since the last one.
"""
