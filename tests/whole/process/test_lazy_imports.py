"""Programs run with `python -X lazy_imports=all`, which skips each import whose name is never used.

Python 3.14 ignores that option.
"""

import subprocess
import sys

import pytest

from tfraft.objects.raised import encode_error

pytestmark = [pytest.mark.process, pytest.mark.ci]


def printed_by(program, folder=None):
    command = [sys.executable, "-X", "lazy_imports=all", "-c", program]
    return subprocess.run(command, cwd=folder, stdout=subprocess.PIPE, text=True, check=True).stdout


def test_node_executes_commands():
    program = "import tfraft\nwith tfraft.MemoryCluster(1).blocking() as cluster: print(cluster.incr('n'))"
    assert printed_by(program) == "1\n"


CALLER = """
import sys
from tfraft.objects.raised import decode_error
{statement}
try:
    raise decode_error({encoded!r}, "ledger")
except {name}:
    print("caught")
"""
NOT_COVERED = encode_error(
    type("NotCovered", (Exception,), {"__module__": "bank.errors"})("no money"), "ledger"
).decode()


@pytest.fixture
def bank(tmp_path):
    """A folder with the package `bank`, which has that exception."""
    (tmp_path / "bank").mkdir()
    (tmp_path / "bank/__init__.py").write_text("from bank.errors import NotCovered")
    (tmp_path / "bank/errors.py").write_text("class NotCovered(Exception): pass")
    return tmp_path


@pytest.mark.parametrize(
    ("statement", "name"),
    [
        ("from bank.errors import NotCovered", "NotCovered"),
        ("import bank.errors", "bank.errors.NotCovered"),
        ("from bank import NotCovered", "NotCovered"),
    ],
)
def test_first_exception_of_a_method_has_its_class(bank, statement, name):
    assert printed_by(CALLER.format(statement=statement, encoded=NOT_COVERED, name=name), bank) == "caught\n"


def test_module_that_only_the_leader_names_is_not_loaded(bank):
    program = CALLER.format(statement="", encoded=NOT_COVERED, name="Exception") + "print('bank' in sys.modules)"
    assert printed_by(program, bank) == "caught\nFalse\n"
