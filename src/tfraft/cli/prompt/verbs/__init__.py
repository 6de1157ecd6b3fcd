"""The verbs of the prompt: commands for the cluster itself, not for the data in it."""
