from tfraft.support.backoff import Backoff


def test_pauses_double_up_to_the_maximum():
    backoff = Backoff(0.1, 0.5)
    assert [backoff.next_s() for _ in range(4)] == [0.1, 0.2, 0.4, 0.5]


def test_a_success_resets_the_pause():
    backoff = Backoff(0.1, 0.5)
    backoff.next_s()
    backoff.reset()
    assert backoff.next_s() == 0.1
