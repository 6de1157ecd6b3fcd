"""Helpers that have nothing to do with Raft. Any package may use them.

system/       what differs between Linux, macOS and Windows
terminal/     colours, escaping, progress and the standard streams
html/         the parts of a report in HTML
record        the decorator for values
backoff       pauses that grow between attempts
batch_format  several commands in one log entry, for the store and its clients
lock_keys     the prefix of the keys of locks, for the store and its clients
groups        reads the groups of a partition
sentences     joins names, and shortens texts
signatures    reads the parameters of a user's function
user_text     decodes the text of users, and quotes it without secrets
"""
