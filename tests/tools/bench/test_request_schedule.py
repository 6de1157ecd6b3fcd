"""The schedule of requests: as fast as possible, or at a fixed rate."""

from tfraft.tools.bench.request_schedule import ClosedLoop, OpenLoop


def test_closed_loop_uses_all_free_slots_between_start_and_stop() -> None:
    schedule = ClosedLoop()
    assert schedule.take(3, 1.0) == []
    schedule.start(1.0)
    assert schedule.take(3, 1.5) == [1.5, 1.5, 1.5]
    schedule.stop(2.0)
    assert schedule.take(3, 2.5) == []
    assert schedule.left == 0


def test_open_loop_measures_a_request_from_its_scheduled_time() -> None:
    """A request that waited for a free slot counts as slow, even if it was answered immediately."""
    schedule = OpenLoop(10.0, duration_s=60.0)
    assert schedule.take(5, 100.0) == []
    schedule.start(100.0)
    assert schedule.take(5, 100.0) == []
    assert schedule.take(2, 100.55) == [100.0, 100.1]
    assert schedule.take(9, 100.55) == [100.2, 100.3, 100.4, 100.5]
    assert schedule.take(9, 100.55) == []


def test_request_can_be_sent_as_soon_as_it_is_due() -> None:
    """Any later, and the wait would count as the response time of the server."""
    schedule = OpenLoop(1.0, duration_s=60.0)
    schedule.start(0.0)
    assert [schedule.take(9, now_s) for now_s in (0.001, 0.999, 1.001)] == [[0.0], [], [1.0]]


def test_no_request_is_due_after_the_duration() -> None:
    schedule = OpenLoop(1.0, duration_s=2.0)
    schedule.start(0.0)
    assert schedule.take(9, 5.0) == [0.0, 1.0]
    schedule.stop(5.0)
    assert schedule.left == 0


def test_scheduled_requests_that_were_never_sent_are_counted() -> None:
    schedule = OpenLoop(10.0, duration_s=60.0)
    schedule.start(0.0)
    schedule.take(3, 2.0)
    assert schedule.left == 0
    schedule.stop(2.0)
    assert schedule.take(3, 3.0) == []
    assert schedule.left == 17


def test_tick_wakes_one_client_per_due_request_in_waiting_order() -> None:
    schedule = OpenLoop(10.0, duration_s=60.0)
    schedule.start(0.0)
    woken = []

    def client(name: str) -> None:
        woken.append(name)
        schedule.take(1, 0.15)

    for name in ("a", "b", "c"):
        schedule.wait(lambda name=name: client(name))  # type: ignore[misc]
    schedule.tick(0.0)
    assert woken == []
    schedule.tick(0.15)
    assert woken == ["a", "b"]
