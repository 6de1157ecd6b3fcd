"""The wire format: parses requests, and converts replies into what a client expects."""
