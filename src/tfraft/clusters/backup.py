"""The public path of `take_backup`. The code is in `backup/backup.py`."""

from tfraft.backup.backup import take_backup

__all__ = ["take_backup"]
