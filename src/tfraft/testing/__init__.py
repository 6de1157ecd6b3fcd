"""Tools that test Raft: the lab and its scenes, the simulator, chaos tests, the linearizability checker, and the
contracts of the ports."""
