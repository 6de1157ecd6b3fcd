"""Log compaction on one node (ch. 5): when to take a snapshot, and how its data reach the disk and other servers."""
