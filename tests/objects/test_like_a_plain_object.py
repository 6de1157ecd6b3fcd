"""A method does what it would do on a plain object, or it raises and changes nothing."""

import copy
from collections import Counter

import pytest

from tests.objects.generated_methods import Bodies, Everything, Fields
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site, eventually
from tfraft import CommandError, EmbeddedNode


def outcome_of(method, *arguments):
    try:
        return method(*arguments)
    except Exception as error:
        return error


class Comparison:
    """Runs the same calls on a plain object and on replicated ones."""

    def __init__(self, seed):
        self.bodies, self.plain, self.outcomes, self.history = Bodies(seed), Fields(), Counter(), []

    def run(self, calls, *objects):
        for _ in range(calls):
            body, given = self.bodies.call()
            self.history.append(f"{body}\n# given = {given!r}")
            outcomes = [outcome_of(one.run.blocking, body, given) for one in objects]
            assert len({repr(outcome) for outcome in outcomes}) == 1, body
            self.outcomes[self.follow(body, given, outcomes[0])] += 1
            for one in objects:
                assert one.state.blocking() == self.plain.describe(), "\n\n".join(self.history)

    def follow(self, body, given, outcome):
        # An OrderedDict does not notice the removal of its last key during an iteration.
        if isinstance(outcome, CommandError) or "changed size during iteration" in repr(outcome):
            return "refused"
        changed = copy.deepcopy(self.plain)  # What is shared within it stays so.
        expected = outcome_of(changed.execute, body, given)
        if isinstance(outcome, Exception):
            assert type(outcome) is type(expected), f"{body}\n{outcome!r}, not {expected!r}"
            return "raised"
        assert outcome == expected, "\n\n".join(self.history)
        self.plain = changed
        return "done"


def compare_in_memory(seeds):
    outcomes = Counter()
    for seed in seeds:
        comparison = Comparison(seed)
        comparison.run(25, Everything.in_memory())
        outcomes += comparison.outcomes
    return outcomes


@pytest.mark.ci
def test_generated_methods_do_what_they_do_on_a_plain_object_and_few_are_refused():
    outcomes = compare_in_memory(range(30))
    assert outcomes["done"] > 5 * outcomes["refused"] > 0 < outcomes["raised"]


@pytest.mark.campaign(extends=test_generated_methods_do_what_they_do_on_a_plain_object_and_few_are_refused)
@pytest.mark.parametrize("first", range(0, 5000, 500))
def test_many_generated_methods_do_what_they_do_on_a_plain_object(first):
    compare_in_memory(range(first, first + 500))


@pytest.mark.slow
def test_generated_methods_do_the_same_on_a_cluster_whose_servers_restart(tmp_path):
    def started(name):
        return EmbeddedNode(name, members, data=site.data(name), objects=[Everything], timeout_s=DEADLINE_S).start()

    comparison, in_memory = Comparison(0), Everything.in_memory()
    with Site(tmp_path) as site:
        members = {name: site.address(name) for name in ("n1", "n2", "n3")}
        for seeds in range(3), range(3, 6):
            nodes = []
            try:
                nodes.extend(map(started, members))
                eventually(lambda: all(node.is_running for node in nodes), "all servers")  # noqa: B023
                for seed in seeds:
                    comparison.bodies = Bodies(seed)
                    comparison.run(15, Everything.using(nodes[0]), in_memory)
            finally:
                for node in nodes:
                    node.stop()
