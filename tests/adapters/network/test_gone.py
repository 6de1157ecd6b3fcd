"""Connections report a server that has ended, so that a crashed leader is replaced at once."""

import asyncio

import pytest

from tests.support.recorder import Recorder, eventually, run_virtually, vote
from tfraft.adapters.network.gone_watch import REPEAT_S, SKIP_EVERY_S, GoneWatch
from tfraft.adapters.network.grpc import server as grpc
from tfraft.adapters.network.links import Links
from tfraft.adapters.network.tcp import server as tcp
from tfraft.ports import notify_when_gone
from tfraft.server.moved_members import MovedMembers
from tfraft.trace.step import Network


@pytest.mark.parametrize(("new_server", "connect"), [(tcp.TcpServer, tcp.connect), (grpc.GrpcServer, grpc.connect)])
async def test_a_server_is_reported_when_it_has_stopped(new_server, connect):
    reports = []
    recorder = Recorder()
    server = new_server("127.0.0.1", 0)
    await server.start(recorder)
    peer = Links().wrap(MovedMembers().wrap(connect))("b", server.address)
    notify_when_gone(peer, lambda: reports.append("gone"))
    try:
        peer.send(vote())
        await eventually(lambda: recorder.messages)
        assert not reports
        await server.stop()
        await eventually(lambda: reports)
    finally:
        await server.stop()
        await peer.close()


def reports_after(*steps):
    """The number of reports after these calls of a GoneWatch."""

    async def story():
        reports = []
        watch = GoneWatch()
        watch.on_gone = lambda: reports.append("gone")
        for step in steps:
            step(watch)
        await asyncio.sleep(3 * REPEAT_S)
        return len(reports)

    return run_virtually(story())


def test_a_server_is_reported_again_after_another_link():
    assert reports_after(GoneWatch.note_refused, GoneWatch.note_opened, GoneWatch.note_refused) == 3


def test_a_report_is_repeated_once():
    assert reports_after(GoneWatch.note_opened, GoneWatch.note_refused, GoneWatch.note_refused) == 2


def test_a_report_is_not_repeated_if_the_server_is_back():
    assert reports_after(GoneWatch.note_opened, GoneWatch.note_refused, GoneWatch.note_opened) == 1


@pytest.mark.virtual_time
async def test_links_that_end_in_quick_succession_are_reopened_after_a_pause():
    watch = GoneWatch()
    watch.on_gone = print
    assert watch.try_skip_pause()
    assert not watch.try_skip_pause()
    await asyncio.sleep(2 * SKIP_EVERY_S)
    assert watch.try_skip_pause()


class Reporting:
    """A connection whose reports the test makes."""

    def notify_when_gone(self, on_gone):
        self.on_gone = on_gone


def test_a_report_does_not_cross_a_partition():
    reports = []
    links = Links("a")
    connection = Reporting()
    notify_when_gone(links.wrap(lambda *_: connection)("b", ""), lambda: reports.append("gone"))
    links.set_faults(Network(groups=[["a"]]))
    connection.on_gone()
    assert not reports


def test_the_old_address_of_a_server_that_has_moved_is_not_reported():
    reports = []
    moved = MovedMembers()
    connections = {"old": Reporting(), "new": Reporting()}
    notify_when_gone(moved.wrap(lambda _, address: connections[address])("b", "old"), lambda: reports.append("gone"))
    moved.record("b", "old", "new")
    connections["old"].on_gone()
    assert not reports
