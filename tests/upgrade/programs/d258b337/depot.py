"""The classes that the program in this folder uses."""

from tfraft import Replicated, command, query


class Queue(Replicated):
    jobs: dict[int, str]
    count: int = 0

    @command
    def put(self, job: str, copies: int = 1) -> int:
        self.count += 1
        self.jobs[self.count] = job * copies
        if not job:
            raise ValueError("empty")
        return self.count

    @command
    def take(self) -> str:
        return self.jobs.pop(next(iter(self.jobs)))

    @query
    def show(self) -> list[str]:
        return [f"{number} of {self.count}: {job[:9]} {len(job)}" for number, job in self.jobs.items()]
