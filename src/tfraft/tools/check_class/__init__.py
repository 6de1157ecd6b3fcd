"""The command `check-class`, which tries a changed class on a copy of its data. Start with `class_check.py`."""
