"""The talk lost_write.txt as a program: a leader that is cut off stores a write, and loses it."""

from tfraft import open_cluster

with open_cluster("memory", 5, manual=True).blocking() as cluster:
    cluster.partition([["n1", "n2"]])
    write = cluster.execute_on("n1", ["SET", "x", "2"])
    print(write.holders)  # ('n1', 'n2')
    print(cluster.time_out("n5"))
    print(cluster.fate_of(write))  # lost
