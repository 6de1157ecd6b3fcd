"""The advice for two clusters. Servers share it with the rules of the doctor, which must not import I/O."""

from typing import Final

SEPARATE_CLUSTERS: Final = (
    "Each restore and each recover creates a separate cluster, and so does a server without data that is its own "
    "only founder."
)
TWO_CLUSTERS_REMEDY: Final = (
    "Stop the clients, take a backup of each cluster at its own address, and choose one to keep. Stop all servers of "
    "the others, move their data directories away, and replace them under new ids, with all addresses in --founders. "
    "Their writes are then only in their backups (docs/backup.md#what-is-left). If the other "
    "cluster is intended, leave its addresses out of --connect, or remove them from founders and join, and restart."
)
