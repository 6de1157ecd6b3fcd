"""All ways to connect accept the same addresses."""

import pytest

from tests.support.bank import Bank
from tests.support.hosted import Hosted
from tfraft import SettingError, aconnect, connect
from tfraft.server.config.addresses import addresses_in


@pytest.mark.parametrize(
    "given",
    [
        "a:1,[::1]:2",
        "n1=a:1,n2=[::1]:2",
        " n1 = a:1 , [::1]:2, n3=a:1",
        ["a:1", "[::1]:2"],
        ("n1=a:1", "n2=[::1]:2"),
        {"n1": "a:1", "n2": "[::1]:2"},
    ],
    ids=str,
)
def test_each_form_gives_the_same_addresses(given):
    assert addresses_in(given) == ("a:1", "[::1]:2")


@pytest.mark.parametrize("way", [connect, Bank.connect])
@pytest.mark.parametrize("given", ["n1=", "=a:1", "n1=a", "n1=n2=a:1", {"n1": 7001}, [None], None, b"a:1"], ids=repr)
def test_invalid_address_is_refused(way, given):
    with pytest.raises(SettingError, match="is not an address"):
        way(given)


async def test_client_connects_to_members():
    async with Hosted("n1") as hosted:
        await hosted.leader()
        async with await aconnect(f"n1={hosted.address('n1')}") as client:
            assert await client.incr("n") == 1


def test_replicated_class_takes_a_list():
    Bank.connect(["127.0.0.1:1", "127.0.0.1:2"]).stop()
