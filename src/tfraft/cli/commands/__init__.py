"""The commands of `tf-raft`."""
