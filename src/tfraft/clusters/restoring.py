"""The public path of `restore`. The code is in `backup/restore.py`."""

from tfraft.backup.restore import Restored, restore

__all__ = ["Restored", "restore"]
