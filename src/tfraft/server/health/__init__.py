"""What servers report about themselves, and the problems that these reports reveal."""
