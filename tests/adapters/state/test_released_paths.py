"""The modules of the write-ahead log can be imported by the paths of earlier releases."""

from importlib import import_module

import pytest

from tfraft.adapters.state import log_files

RELEASED = [
    "metadata.Metadata",
    "new_cluster.NewCluster",
    "saves.encode_save",
    "segment.SECTOR",
    "segments_on_disk.LogFiles",
    "wal.WalStateManager",
    "wal_check.verify",
    "wal_end.read_end",
    "wal_reader.LogReader",
    "wal_recovery.open_log",
    "wal_repair.RepairNote",
    "wal_writer.LogWriter",
]


@pytest.mark.parametrize("path", RELEASED)
def test_released_path_leads_to_the_name(path):
    module, name = path.split(".")
    assert hasattr(import_module(f"tfraft.adapters.state.{module}"), name)


def test_logger_has_its_released_name():
    assert log_files.logger.name == "tfraft.adapters.state.segments_on_disk"
