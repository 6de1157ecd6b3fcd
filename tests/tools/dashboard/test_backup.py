"""A backup over HTTP: the same file as from `tf-raft backup`, or a response that cannot be mistaken for one."""

import re
from collections.abc import AsyncGenerator
from contextlib import aclosing
from http.client import IncompleteRead
from pathlib import Path

import pytest

from tests.support.cluster_lab import QuickCluster, leader_of, others
from tests.tools.dashboard.test_api import CALM, client_of
from tfraft.adapters.state.backup_places import LocalFile
from tfraft.clusters.local.memory import MemoryCluster
from tfraft.core.base import Snapshot
from tfraft.core.configuration import ServerId
from tfraft.errors import Unavailable
from tfraft.tools.backup.restore import check, restore


async def test_downloaded_backup_can_be_restored(tmp_path: Path) -> None:
    cluster = QuickCluster(3, config=CALM)
    async with client_of(cluster) as browser:
        await cluster.set("a", "1")
        heard = await browser.get("/v1/backup")
        assert heard.status == 200
        assert re.fullmatch(
            r'attachment; filename="tf-raft-\d{8}T\d{6}Z\.backup"', heard.headers["content-disposition"]
        )
        place = LocalFile(tmp_path / "backup")
        (tmp_path / "backup").write_bytes(heard.body)
        backup = check(place)
        assert backup.server_id in others(cluster), "a leader has enough to do"
        status = await cluster.status(leader_of(cluster)[0])
        assert status is not None
        assert backup.snapshot.base.index == status.commit_index
        assert (await restore(place, tmp_path / "m1", "m1", "127.0.0.1:7001")).backup == backup


async def test_failed_backup_response_has_the_reason_of_each_node() -> None:
    cluster = QuickCluster(3, config=CALM)
    async with client_of(cluster) as browser:
        for member in cluster.members:
            await cluster.kill_node(member.server_id)
        heard = await browser.get("/v1/backup")
        assert (heard.status, heard.headers["content-type"]) == (503, "application/problem+json")
        assert heard.document["detail"] == "there is no backup: no server answers"


class FailingCluster(MemoryCluster):
    """The first node that is asked for a backup has none, and the others fail in the middle of it."""

    asked: tuple[ServerId, ...] = ()

    async def backup(self, server_id: ServerId) -> AsyncGenerator[Snapshot | bytes]:
        self.asked += (server_id,)
        if len(self.asked) == 1:
            raise Unavailable("its disk is full")
        async with aclosing(super().backup(server_id)) as parts:
            yield await anext(parts)
        raise Unavailable("it has ended")


async def test_interrupted_backup_is_an_incomplete_response() -> None:
    """Before the first byte, another node is tried instead."""
    cluster = FailingCluster(3, config=CALM)
    async with client_of(cluster) as browser:
        with pytest.raises(IncompleteRead):
            await browser.get("/v1/backup")
        assert len(cluster.asked) == 2
        assert (await browser.get("/livez")).status == 200
