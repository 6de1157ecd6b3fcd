"""`help()` is enough to begin a program."""

import inspect
import re
from operator import attrgetter

import pytest

import tfraft

FIRST_CALLS = [
    *("connect", "aconnect", "start_node", "EmbeddedNode"),
    *("MemoryCluster", "TcpCluster", "GrpcCluster", "open_cluster"),
    *("Replicated", "Replicated.node", "Replicated.connect", "Replicated.using", "Replicated.in_memory"),
]


def help_of(name):
    return inspect.getdoc(attrgetter(name)(tfraft))


@pytest.mark.parametrize("name", ["connect", "MemoryCluster", "Replicated"])
def test_help_of_the_package_says_where_to_start(name):
    assert f"`{name}`" in tfraft.__doc__


@pytest.mark.parametrize("name", FIRST_CALLS)
def test_first_call_has_an_example(name):
    examples = [paragraph for paragraph in help_of(name).split("\n\n") if paragraph.startswith("    ")]
    assert name.rpartition(".")[2] in "".join(examples)


@pytest.mark.parametrize("name", FIRST_CALLS)
def test_first_call_explains_each_parameter(name):
    text = help_of(name)
    if "arguments are those of `MemoryCluster`" in text:
        text += help_of("MemoryCluster")
    parameters = inspect.signature(attrgetter(name)(tfraft)).parameters
    assert [parameter for parameter in parameters if not re.search(f"`{parameter}[`=]", text)] == []
