"""Scripts from a pipe: one reply for each line, in order."""

import asyncio
import io
import json
import os
import select
from pathlib import Path

import pytest

from tests.cli.fake_cluster import FakeCluster
from tests.support.recorder import eventually
from tests.support.systems import needs_unix, takes_long
from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.prompt.batch import MAX_LINE_BYTES, BatchStreams, lines, run_batch
from tfraft.cli.prompt.event_watcher import EventWatcher
from tfraft.cli.prompt.session import UserSession
from tfraft.cli.prompt.verb import Context
from tfraft.cli.prompt.verbs.table import VERBS


def run(
    script: bytes,
    path: Path,
    *,
    as_json: bool = False,
    stdout: io.BytesIO | None = None,
    max_line_bytes: int = MAX_LINE_BYTES,
) -> tuple[int, bytes, str]:
    """The exit code, standard output and standard error of a script."""
    (path / "script").write_bytes(script)
    stdout = stdout or io.BytesIO()
    told: list[str] = []

    async def run() -> ExitCode:
        cluster, watcher = FakeCluster(), EventWatcher()
        cluster.observe(watcher.on_event)
        streams = BatchStreams(stdout, told.append, as_json=as_json)
        session = UserSession(Context(cluster, streams.output, watcher, VERBS, 10.0))
        with (path / "script").open("rb") as file:
            return await run_batch(session, streams, lines(file.fileno(), max_line_bytes))

    return asyncio.run(run()), stdout.getvalue(), "".join(f"{line}\n" for line in told)


def test_a_script_prints_raw_replies_in_order(tmp_path: Path) -> None:
    script = b"SET a 1\n\n# a comment\nGET a\nGET b\nHSET h f:http://x\nHGET h f\nSSET s x\nSHAS s x\nSET e ''\nGET e\n"
    assert run(script, tmp_path) == (ExitCode.OK, b"OK\n1\n(nil)\n1\nhttp://x\n1\ntrue\nOK\n\n", "")


def test_a_failed_line_is_reported_with_its_number_and_the_script_continues(tmp_path: Path) -> None:
    script = b"SET a 1\n\nBAD\nGET\nGET a\n"
    assert run(script, tmp_path) == (
        ExitCode.COMMAND_FAILED,
        b"OK\n1\n",
        "error line 3: unknown command BAD. HELP lists the commands.\n"
        "error line 4: GET command requires a key argument (0 given). Usage: GET key\n",
    )


def test_exit_ends_the_script(tmp_path: Path) -> None:
    assert run(b"SET a 1\nEXIT\nGET a\n", tmp_path) == (ExitCode.OK, b"OK\n", "")
    assert run(b"BAD\nEXIT\n", tmp_path)[0] == ExitCode.COMMAND_FAILED


def test_scripts_may_have_crlf_and_no_final_newline(tmp_path: Path) -> None:
    assert run(b"SET a 1\r\nGET a\r\nGET a", tmp_path) == (ExitCode.OK, b"OK\n1\n1\n", "")


@pytest.mark.parametrize(
    "script",
    [b"# It's a comment\rSET a 1\rGET a\r", b"SET a 1\r\r# comment\rGET a", b"\r # comment\rSET a 1\rGET a\r\n"],
)
def test_lines_may_end_with_cr_alone(script: bytes, tmp_path: Path) -> None:
    assert run(script, tmp_path) == (ExitCode.OK, b"OK\n1\n", "")


def test_lines_that_end_with_cr_are_counted(tmp_path: Path) -> None:
    assert run(b"# one\r\n# two\r\rBAD\r", tmp_path)[2].startswith("error line 4:")


def test_cr_within_a_command_that_ends_with_lf_does_not_end_it(tmp_path: Path) -> None:
    assert run(b'SET a "x\ry"\nSTRLEN a\n', tmp_path) == (ExitCode.OK, b"OK\n3\n", "")


@takes_long
def test_an_empty_script_is_a_success(tmp_path: Path) -> None:
    assert run(b"", tmp_path) == (ExitCode.OK, b"", "")


def test_binary_values_are_printed_unchanged(tmp_path: Path) -> None:
    assert run(b'SET a \xff\xfe\nGET a\nSET b "\\x00\\x80"\nGET b\n', tmp_path)[1] == b"OK\n\xff\xfe\nOK\n\x00\x80\n"


def test_json_output_has_one_object_per_line_even_for_errors(tmp_path: Path) -> None:
    code, stdout, stderr = run(b"SET a 1\nGET b\nBAD\nSTATUS\nKILL n1\nGET a", tmp_path, as_json=True)
    documents = [json.loads(line) for line in stdout.splitlines()]
    assert (code, stderr) == (ExitCode.COMMAND_FAILED, "")
    assert documents[:3] == [
        {"ok": True, "value": "OK"},
        {"ok": True, "value": None},
        {"ok": False, "error": "unknown command BAD. HELP lists the commands.", "outcome": "error"},
    ]
    assert [row["node"] for row in documents[3]["value"]] == ["n1", "n2", "n3"]
    assert documents[4:] == [
        {"ok": True, "value": "n1 killed. 2 of 3 left: still a quorum."},
        {"ok": True, "value": "1"},
    ]


class ClosedPipe(io.BytesIO):
    def flush(self) -> None:
        raise BrokenPipeError


def test_a_closed_output_pipe_ends_the_script(tmp_path: Path) -> None:
    with pytest.raises(BrokenPipeError):
        run(b"SET a 1\n" * 10, tmp_path, stdout=ClosedPipe())


def gathered(data: bytes, max_line_bytes: int) -> list[str | None]:
    """The lines of `data` as read from a pipe."""

    async def gather() -> list[str | None]:
        read_end, write_end = os.pipe()
        try:
            os.write(write_end, data)
            os.close(write_end)
            return [line async for line in lines(read_end, max_line_bytes)]
        finally:
            os.close(read_end)

    return asyncio.run(gather())


@pytest.mark.parametrize(
    ("data", "found"),
    [
        (b"", []),
        (b"a\nb", ["a", "b"]),
        (b"a\n\nb\n", ["a", "", "b"]),
        (b"12345\n123456\n1\n", ["12345", None, "1"]),
        (b"1\n123456", ["1", None]),
        (b"\xff\n", ["\udcff"]),
    ],
)
def test_a_line_above_the_limit_is_discarded(data: bytes, found: list[str | None]) -> None:
    assert gathered(data, max_line_bytes=5) == found


def test_a_closed_terminal_is_the_end_of_the_input() -> None:
    async def gather() -> list[str | None]:
        return [line async for line in lines(-1)]

    assert asyncio.run(gather()) == []


@pytest.mark.parametrize(
    ("pieces", "found"),
    [
        ([b"SET a", b" 1\nGE", b"T a\n"], ["SET a 1", "GET a"]),
        ([b"12345678", b"9\n1\n"], [None, "1"]),
    ],
)
@needs_unix("it polls a pipe")
def test_a_line_can_arrive_in_many_pieces(pieces: list[bytes], found: list[str | None]) -> None:
    async def gather() -> list[str | None]:
        read_end, write_end = os.pipe()
        gathered: list[str | None] = []

        async def read() -> None:
            gathered.extend([line async for line in lines(read_end, max_line_bytes=7)])

        reading = asyncio.create_task(read())
        for piece in pieces:
            os.write(write_end, piece)
            await eventually(lambda: not select.select([read_end], [], [], 0)[0])
        os.close(write_end)
        await reading
        os.close(read_end)
        return gathered

    assert asyncio.run(gather()) == found


def test_a_line_that_is_too_long_fails_and_the_next_is_answered(tmp_path: Path) -> None:
    code, stdout, stderr = run(b"SET a 12345678901\nDBSIZE\n", tmp_path, max_line_bytes=10)
    assert (code, stdout) == (ExitCode.COMMAND_FAILED, b"0\n")
    assert stderr.startswith("error line 1: a line can have at most ")


def test_an_ambiguous_line_fails_with_the_lines_to_type(tmp_path):
    assert run(b"SET keep 1\nDEL old # keep\nGET keep\n", tmp_path) == (
        ExitCode.COMMAND_FAILED,
        b"OK\n1\n",
        "error line 2: a comment needs a line of its own, and an argument that starts with # needs quotes. "
        'Type what you mean:\n  DEL old\n  DEL old "#" keep\n',
    )


def test_json_output_has_the_lines_to_type(tmp_path):
    _, output, _ = run(b"DEL a # old\nGET a\n", tmp_path, as_json=True)
    assert [json.loads(line).get("choices") for line in output.splitlines()] == [["DEL a", 'DEL a "#" old'], None]
