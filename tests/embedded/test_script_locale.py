"""Scripts ignore the locale of the program, and leave it alone."""

import os
import subprocess
import sys

import pytest

from tests.support.other_systems import german_environment
from tests.support.systems import SYSTEM

pytestmark = [pytest.mark.slow, pytest.mark.lua, pytest.mark.skipif(SYSTEM != "Linux", reason="needs localedef")]

PROGRAM = """
import locale
from tfraft.store import registry
from tfraft.store.state.database import Database

locale.setlocale(locale.LC_ALL, "")
print(registry.run(Database(), [b"EVAL", b"return cjson.encode({1.5, tonumber('19.99')})", b"0"]), locale.str(1.5))
"""


def test_script_has_decimal_points_in_a_program_with_decimal_commas(tmp_path):
    environ = os.environ | german_environment(tmp_path)
    output = subprocess.check_output([sys.executable, "-c", PROGRAM], env=environ, text=True)
    assert output.split() == [r"b'$11\r\n[1.5,19.99]\r\n'", "1,5"]
