"""The commands for streams and their consumer groups."""
