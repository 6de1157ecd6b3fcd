"""The prompt of `start` and `prompt`, which reads its lines from a terminal or from a pipe."""
