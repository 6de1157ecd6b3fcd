"""An atheris target: each reader of files and messages in `readers` reads its input, or refuses it.

make fuzz ARGS="-max_total_time=600"
"""

import sys
from pathlib import Path
from tempfile import TemporaryDirectory

import atheris  # type: ignore[import-untyped, import-not-found, unused-ignore]

with atheris.instrument_imports(include=["tfraft"]):
    from tests.project.fuzz.readers import READERS

ALL = list(READERS.values())


def check(data: bytes) -> None:
    """The first byte selects the reader for the rest."""
    if data:
        ALL[data[0] % len(ALL)].try_on(data[1:])


if __name__ == "__main__":
    with TemporaryDirectory() as corpus:
        for number, reader in enumerate(ALL):
            Path(corpus, str(number)).write_bytes(bytes([number]) + reader.sample)
        atheris.Setup([*sys.argv, corpus], check)
        atheris.Fuzz()
