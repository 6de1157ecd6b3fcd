"""A class that can be defined again, and an imitation of IPython's `%autoreload`."""

from tfraft import Replicated, command, query


def new_tally():
    class Tally(Replicated):
        total: int = 0

        @command
        def add(self, amount: int) -> int:
            self.total += amount
            return self.total

        @query
        def read(self) -> int:
            return self.total

    return Tally


def reload_in_place(cls):
    """Give a result of `new_tally` the attributes of a new definition, and remove all others."""
    new = vars(new_tally())
    for name in [name for name in vars(cls) if not name.startswith("__")]:
        if name in new:
            setattr(cls, name, new[name])
        else:
            delattr(cls, name)
