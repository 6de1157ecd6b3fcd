"""msgspec inspects a type when it is first decoded, and two threads that do so simultaneously crash the process.

Therefore `tfraft.support.record.prepare_decoding` inspects each decoded type while its module is imported.
"""

import subprocess
import sys

import pytest

from tests.support.project import SOURCE, source_files

PROGRAM = """
import gc, importlib, sys
import msgspec

modules = [importlib.import_module(name) for name in sys.argv[1:]]
types = {type_ for module in modules for type_ in vars(module).values() if isinstance(type_, type)}
for type_ in types:
    is_struct = issubclass(type_, msgspec.Struct) and type_ is not msgspec.Struct
    if is_struct and not any(type(part).__name__ == "StructInfo" for part in gc.get_referents(type_)):
        print(type_)

from tfraft.adapters.network.wire.identity import Claim
from tfraft.clusters.local.node_process import StartupResult, NodeSpec
from tfraft.node.reporting.status import Event, LogEntry, NodeStatus
from tfraft.adapters.security.login import Login

for type_ in (Claim, Event, StartupResult, LogEntry, Login, NodeSpec, NodeStatus):
    if not hasattr(type_, "__msgspec_cache__"):
        print(type_)
"""


@pytest.mark.ci
def test_types_that_msgspec_decodes_are_inspected_during_the_import():
    files = [path for path in source_files() if "(msgspec.Struct" in path.read_text(encoding="utf-8")]
    modules = [".".join(path.relative_to(SOURCE.parent).with_suffix("").parts) for path in files]
    # In a separate process, which has not decoded anything yet.
    found = subprocess.run([sys.executable, "-c", PROGRAM, *modules], capture_output=True, text=True, check=True)
    assert found.stdout == ""
