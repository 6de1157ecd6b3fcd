"""Puts a cluster under load over the Redis protocol, and measures the response times: `tf-raft bench`."""
