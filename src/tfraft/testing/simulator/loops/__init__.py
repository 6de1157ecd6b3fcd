"""Virtual time: the event loop of a run, the clock and the processor of each node, and coroutines."""
