"""Lua scripts with the semantics of Redis 7.4."""
