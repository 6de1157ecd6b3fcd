"""The way from a connection to the cluster: requests are batched, sent to the leader, and retried."""
