"""The contract of the port StateMachine: the tests that every state machine must pass.

They find mistakes that a cluster would show only after a snapshot.
"""

from collections.abc import Iterable, Sequence

from tfraft.node.own_machine import OwnMachine, check_machine
from tfraft.ports import StateMachine


class StateMachineContract:
    """The tests of a `StateMachine`. A subclass defines `create`, `commands` and `queries`."""

    commands: Sequence[bytes] = ()
    """Commands that do not raise. Together, they should change every part of the state."""
    queries: Sequence[bytes] = ()
    """Queries that do not raise in any state. Together, they should show every part of the state."""

    def create(self) -> StateMachine:
        """A new state machine, in its initial state."""
        raise NotImplementedError(f"{type(self).__name__} needs a method create(self)")

    def _after(self, count: int) -> OwnMachine:
        """A new state machine that has applied the first `count` commands."""
        machine = self.create()
        check_machine(machine, needs_all=True)
        for command in self.commands[:count]:
            machine.apply(command)
        return OwnMachine(machine)

    def _answers(self, machine: OwnMachine) -> list[bytes]:
        return [machine.query(query) for query in self.queries]

    def _future(self, machine: OwnMachine, count: int) -> list[bytes]:
        """Apply the commands after the first `count`, and return everything that can be observed.

        That is the current answers to the queries, and for each command its result and the answers after it."""
        observed = self._answers(machine)
        for command in self.commands[count:]:
            observed += [machine.apply(command), *self._answers(machine)]
        return observed

    def _check_restored(self, pieces: Iterable[bytes], count: int, *, earlier: int = 0) -> None:
        """Restore `pieces` into a machine that has applied `earlier` commands.

        It must then behave like a machine that has applied `count` commands."""
        machine = self._after(earlier)
        machine.restore(pieces)
        restored = self._future(machine, count)
        original = self._future(self._after(count), count)
        assert restored == original, f"the snapshot after {count} commands"

    def test_the_queries_show_an_effect_of_the_commands(self) -> None:
        """Otherwise, the other tests would pass without comparing anything."""
        states = {tuple(self._answers(self._after(count))) for count in range(len(self.commands) + 1)}
        assert len(states) > 1, "define `commands` that change the answers to `queries`"

    def test_the_same_commands_give_the_same_results(self) -> None:
        assert self._future(self._after(0), 0) == self._future(self._after(0), 0)

    def test_queries_do_not_change_the_state(self) -> None:
        queried = self._after(0)
        self._future(queried, 0)
        assert self._answers(queried) == self._answers(self._after(len(self.commands)))

    def test_a_snapshot_restores_the_state(self) -> None:
        for count in range(len(self.commands) + 1):
            self._check_restored(list(self._after(count).snapshot()), count)

    def test_restore_replaces_an_existing_state(self) -> None:
        for count in range(len(self.commands) + 1):
            self._check_restored(list(self._after(count).snapshot()), count, earlier=len(self.commands))

    def test_the_pieces_of_a_snapshot_may_be_split_anywhere(self) -> None:
        data = b"".join(self._after(len(self.commands)).snapshot())
        self._check_restored([b"", *(bytes([byte]) for byte in data)], len(self.commands))
        self._check_restored([data], len(self.commands))

    def test_commands_after_the_first_piece_do_not_change_a_snapshot(self) -> None:
        """A node applies commands between the pieces, so `snapshot` must copy the state before its first `yield`."""
        for count in range(len(self.commands)):
            machine = self._after(count)
            pieces = machine.snapshot()
            first = next(pieces, b"")
            self._future(machine, count)
            self._check_restored([first, *pieces], count)
