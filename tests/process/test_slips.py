"""After any one slip in a routine task, `status` and `doctor` report a problem, or there is none."""

from random import Random

import pytest

from tests.process.careless_operator import Operator
from tests.support import people
from tests.support.server_processes import Site, eventually

pytestmark = [pytest.mark.process, pytest.mark.slow]


@pytest.mark.timeout(600)
@pytest.mark.parametrize("seed", [1, *(pytest.param(seed, marks=pytest.mark.campaign) for seed in range(2, 13))])
def test_cluster_without_reported_problems_survives_the_loss_of_each_server(seed, tmp_path, monkeypatch):
    people.cheap(monkeypatch)
    rng = Random(seed)
    with Site(tmp_path) as site:
        operator = Operator(site, rng)
        operator.deliver()
        eventually(operator.sees_no_problem, "a healthy cluster")
        for task in rng.sample(Operator.TASKS, len(Operator.TASKS)):
            for _ in task(operator):
                slip = operator.deliver_with_a_slip()
                is_unnoticed = operator.sees_no_problem()
                print(f"{task.__name__}, {slip}: {'unnoticed' if is_unnoticed else 'reported'}")
                if is_unnoticed:
                    operator.check_promise()
                operator.deliver()
                eventually(operator.sees_no_problem, f"a healthy cluster after the correction of {slip}")
        operator.check_promise()
