"""The network over TCP, with tf-raft's own protocol. Start reading at `server.py`."""
