"""Backup, restore and recovery, and reading the logs of stopped servers."""
