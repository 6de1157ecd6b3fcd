"""The module paths of earlier releases keep working."""

from importlib import import_module

from tfraft.client import _MOVED


def test_former_name_gives_the_same_module_as_the_current_one():
    assert [*map(import_module, _MOVED)] == [*map(import_module, _MOVED.values())]
