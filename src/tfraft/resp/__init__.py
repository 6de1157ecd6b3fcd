"""The Redis protocol (RESP): lets any Redis client use the cluster through any node.

A request passes through `connection.py`, `protocol/`, `dispatch.py` (or `fast_path.py`) and `gateway/`. Its reply comes
back through `reply_queue.py`.

A *connection command*, such as PING, is answered by this package (`commands/`). A *store command*, such as SET, is sent
to the cluster. A request is open from the moment it is sent to the cluster until it is answered."""
