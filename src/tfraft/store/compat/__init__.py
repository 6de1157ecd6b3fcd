"""Code that is needed only to replay old log entries, and to work with servers of older releases."""
