"""The program of the README: a write survives the loss of the leader.

python examples/first_program.py
"""

from tfraft import MemoryCluster

with MemoryCluster(3).blocking() as cluster:
    cluster.set("greeting", "hello world")
    cluster.kill_node(cluster.wait_for_leader())
    print(cluster.get("greeting"))  # b'hello world'
