"""Text on a terminal: escapes, colours, and standard streams that may be closed."""
