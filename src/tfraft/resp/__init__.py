"""The Redis protocol: lets any Redis client use the cluster through any node.

A request passes through `connection`, `protocol`, `dispatch` (or `fast_path`) and `gateway`. Its reply comes back
through `reply_queue`."""
