"""The fields of an object during a call, and the hashes in which they are stored."""
