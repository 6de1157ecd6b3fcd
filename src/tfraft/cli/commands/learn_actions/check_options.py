"""The options of `learn check` and `learn debug`."""

from tfraft.errors import SettingError
from tfraft.learn.course.syllabus import NODE, AnyStep
from tfraft.support.record import record


@record
class CheckOptions:
    """The options of the command line that choose what is checked, and how the result is shown."""

    secret: str | None
    trace: str | None = None
    replay: bool = False
    scene: str | None = None
    verbose: bool = False
    save_input: str | None = None
    server: str | None = None
    snapshots: bool = False
    as_json: bool = False
    time_limit_s: int | None = None
    moves: str | None = None
    http_hosts: tuple[str, ...] = ()
    insecure: bool = False

    @property
    def asks_for_the_run(self) -> bool:
        """Whether an option shows or saves the run that has failed."""
        return self.verbose or self.replay or self.trace is not None or self.save_input is not None

    def require_valid(self, step: AnyStep) -> None:
        """Raises SettingError for an option that would be ignored."""
        if self.replay and self.as_json:
            raise SettingError("--replay opens a browser, so omit --json")
        if self.time_limit_s is not None and self.time_limit_s < 1:
            raise SettingError("--time-limit takes at least 1 s")
        if step.name != NODE.name and any((self.scene, self.moves, self.verbose, self.save_input, self.snapshots)):
            raise SettingError("--scene, --moves, --verbose, --save-input and --snapshots are only for the step node")
        others = (self.scene, self.secret, self.trace, self.save_input)
        if self.moves is not None and (self.replay or any(value is not None for value in others)):
            raise SettingError("--moves has its own run, so omit --scene, --secret, --trace, --replay and --save-input")
        if self.server is not None and self.save_input is None:
            raise SettingError("--server needs --save-input", remedy="--save-input input.jsonl --server s2")
