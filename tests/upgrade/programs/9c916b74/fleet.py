"""The classes that the program in this folder uses."""

import json

from pydantic import BaseModel

from tfraft import OldData, Replicated, command, query


class Car(BaseModel):
    seats: int


class Van(Car):
    pass


class OldGarage(Replicated, name="Garage"):
    seats: dict[str, int]

    @command
    def fill(self) -> None:
        self.seats.update(small=2, large=9)


class Garage(Replicated, schema=2):
    """Its migration is one entry of the log, and must not run again."""

    vehicles: dict[str, Car | Van]
    migrations: int = 0

    def migrate(self, old: OldData) -> None:
        self.migrations += 1
        for name, seats in old.take("seats", dict[str, int]).items():
            self.vehicles[name] = (Van if seats > 5 else Car)(seats=seats)

    @query
    def show(self) -> str:
        return f"{dict(self.vehicles)} after {self.migrations} migration"


class Journal:
    """A user's own state machine."""

    def __init__(self):
        self.lines, self.restored = [], 0

    def apply(self, command):
        self.lines.append(command.decode())
        return None if command == b"no result" else b"%d" % len(self.lines)

    def query(self, query):
        return json.dumps({"lines": self.lines, "in the snapshot": self.restored}).encode()

    def snapshot(self):
        yield json.dumps(self.lines).encode()

    def restore(self, pieces):
        self.lines = json.loads(b"".join(pieces))
        self.restored = len(self.lines)
