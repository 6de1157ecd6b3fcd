"""Runs programs that keep their state in Redis on a cluster whose leaders are killed: `make programs`."""

import os

# Starting Patroni as another user forks this process, and gRPC's fork handlers can crash the child before exec.
# gRPC reads this variable when it is first imported.
os.environ.setdefault("GRPC_ENABLE_FORK_SUPPORT", "0")
