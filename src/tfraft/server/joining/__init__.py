"""How a server finds its cluster and becomes a member."""
