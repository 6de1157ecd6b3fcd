"""Code that is needed only to replay old log entries.

Old logs depend on every file here: a server that replays one must reach the same state as the release that wrote it.
Never change what this code does, even to fix a bug. New behaviour needs a new cluster version.
"""
