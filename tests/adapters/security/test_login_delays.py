"""The delays after wrong passwords, in virtual time."""

import asyncio
from functools import partial

import pytest

from tests.support.people import cheap, password_of, users
from tests.support.recorder import run_virtually
from tfraft.adapters.security import login_delays
from tfraft.adapters.security.login_delays import LONGEST_DELAY_S, LONGEST_WAIT_S, RESET_AFTER_S
from tfraft.errors import Overloaded

RIGHT = password_of("ada")
run = partial(run_virtually, limit_s=10 * RESET_AFTER_S)


@pytest.fixture
def log_in(tmp_path, monkeypatch):
    """Returns the outcome of a login as ada, and how long it has taken."""

    async def without_thread(function, *args):
        return function(*args)

    async def attempt(password, address="10.0.0.9"):
        now_s = asyncio.get_running_loop().time
        began_s = now_s()
        try:
            outcome = "right" if await ours.login("ada", str(password).encode(), address) else "wrong"
        except Overloaded:
            outcome = "busy"
        return outcome, round(now_s() - began_s, 1)

    cheap(monkeypatch)
    monkeypatch.setattr(
        "tfraft.adapters.security.users.in_thread", without_thread
    )  # Virtual time would not wait for it.
    ours = users(tmp_path)
    return attempt


async def guess(log_in, address="10.0.0.9"):
    """Log in once, and then reach the longest delay."""
    await log_in(RIGHT, address)
    return [await log_in(number, address) for number in range(10)]


def test_each_different_wrong_password_doubles_the_delay(log_in):
    assert run(guess(log_in)) == [("wrong", delay_s) for delay_s in (0, 0, 0, 0.1, 0.2, 0.4, 0.8, 1.6, 3.2, 5)]


def test_correct_password_waits_like_a_guess_and_does_not_end_the_delays(log_in):
    async def story():
        await guess(log_in)
        return [await log_in(password) for password in (RIGHT, RIGHT, "x", "y")]

    assert run(story()) == [("right", LONGEST_DELAY_S), ("right", 0), ("wrong", 0), ("wrong", LONGEST_DELAY_S)]


def test_repeated_wrong_password_counts_and_is_logged_once(log_in, caplog):
    async def story():
        at_once = await asyncio.gather(*(log_in("old") for _ in range(200)))
        return {*at_once, *[await log_in("old") for _ in range(200)]}, await log_in(RIGHT)

    assert run(story()) == ({("wrong", 0)}, ("right", 0))
    assert caplog.messages == ["wrong user or password from 10.0.0.9"]


def test_simultaneous_guesses_do_not_reveal_a_correct_password_among_them(log_in):
    async def story():
        await log_in(RIGHT)
        return await asyncio.gather(*map(log_in, [*range(20), RIGHT]))

    assert [outcome for outcome, _ in run(story())] == ["wrong"] * 10 + ["busy"] * 11


def test_guess_counts_even_if_its_client_does_not_wait(log_in):
    async def story():
        await guess(log_in)
        impatient = asyncio.create_task(log_in("x"))
        await asyncio.sleep(0)
        impatient.cancel()
        return await log_in(RIGHT)

    assert run(story()) == ("right", 2 * LONGEST_DELAY_S)


def test_many_connections_with_the_correct_password_share_one_turn(log_in):
    async def story():
        await guess(log_in)
        return set(await asyncio.gather(*(log_in(RIGHT) for _ in range(500))))

    assert run(story()) == {("right", LONGEST_DELAY_S)}


def test_full_queue_also_refuses_a_password_that_is_in_it(log_in):
    async def story():
        await guess(log_in)
        return await asyncio.gather(*map(log_in, [RIGHT, "x", "y", "z", RIGHT]))

    results = run(story())
    assert results[3:] == [("busy", 0), ("busy", 0)]
    assert max(taken_s for _, taken_s in results) <= LONGEST_WAIT_S


@pytest.mark.parametrize(
    ("guesser", "other", "delay_s"),
    [
        ("10.0.0.9", "10.0.0.8", 0),
        ("10.0.0.9", "::ffff:10.0.0.9", LONGEST_DELAY_S),
        ("127.0.0.1", "127.0.0.2", LONGEST_DELAY_S),
        ("2001:db8::1", "[2001:db8::2]", LONGEST_DELAY_S),
        ("2001:db8::1", "2001:db8:0:1::1", 0),
    ],
)
def test_delay_applies_only_to_the_addresses_of_one_machine(log_in, guesser, other, delay_s):
    async def story():
        await guess(log_in, guesser)
        return await log_in(RIGHT, other)

    assert run(story()) == ("right", delay_s)


def test_delays_end_after_a_long_time_without_new_wrong_passwords(log_in):
    async def story():
        await guess(log_in)
        await asyncio.sleep(RESET_AFTER_S + LONGEST_DELAY_S + 1)
        return [await log_in(password) for password in "xyz"]

    assert run(story()) == [("wrong", 0)] * 3


def test_number_of_remembered_addresses_is_limited(log_in, monkeypatch):
    monkeypatch.setattr(login_delays, "MAX_ADDRESSES", 2)

    async def story():
        await guess(log_in)
        return [await log_in(RIGHT, address) for address in ("a", "b", "10.0.0.9")]

    assert run(story()) == [("right", 0)] * 3
