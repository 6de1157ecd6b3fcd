"""Tools that test Raft: the simulator, chaos tests, the linearizability checker, and the contracts of the ports."""
