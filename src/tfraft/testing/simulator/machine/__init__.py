"""The simulated hardware of a server: its network, its disk and its free memory."""
