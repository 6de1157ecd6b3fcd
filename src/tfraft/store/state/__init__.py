"""The replicated state: the databases with their keys, and what all databases share."""
