"""Tools that test Raft: the simulator, chaos and load tests, the linearizability checker, and known bugs."""
