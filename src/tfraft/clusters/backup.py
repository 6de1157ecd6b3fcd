"""Keeps the import path of earlier releases working. The code is in `backup/backup.py`."""

from tfraft.backup.backup import take_backup

__all__ = ["take_backup"]
