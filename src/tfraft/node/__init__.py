"""A running server: connects `core` to the network, the disk and the clock. All decisions are made in `core`.

Start with `node`, then read `effect_handler` and `applying`."""
