"""The simulated clients, their operations, and how their requests reach a node."""
