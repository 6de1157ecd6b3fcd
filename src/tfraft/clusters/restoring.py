"""Keeps the import path of earlier releases working. The code is in `backup/restore.py`."""

from tfraft.backup.restore import Restored, check, refuse_used, restore

__all__ = ["Restored", "check", "refuse_used", "restore"]
