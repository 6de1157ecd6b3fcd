"""The commands of the store as methods with the names, arguments and results of redis-py, one file per type."""
