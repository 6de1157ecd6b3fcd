"""The log file of the command line."""

import logging

from tfraft.cli.state_files import log_file, log_to_file


def test_warning_is_dropped_while_the_log_file_cannot_be_opened(state_home, monkeypatch):
    monkeypatch.setattr(logging, "root", logging.RootLogger(logging.WARNING))
    monkeypatch.setattr(logging, "raiseExceptions", True)
    log_file().mkdir(parents=True)
    log_to_file()
    logging.root.warning("dropped")
    log_file().rmdir()
    logging.root.warning("kept")
    logging.root.handlers[0].close()
    assert [line.split()[-1] for line in log_file().read_text().splitlines()] == ["kept"]
