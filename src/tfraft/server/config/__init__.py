"""The settings of a server, their sources, and the addresses, paths and transport names in them."""
