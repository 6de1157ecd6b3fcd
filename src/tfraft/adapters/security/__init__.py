"""Authentication and permissions: ranks, users with passwords, and certificates, for all ports of a node."""
