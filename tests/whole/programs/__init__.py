"""Runs programs that keep their state in Redis on a cluster whose leaders are killed: `make programs`."""
