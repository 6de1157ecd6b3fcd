"""Rules for the data directories of servers that are not running."""

from collections.abc import Iterator

from tfraft.errors import SEE_WHAT_IS_LEFT
from tfraft.tools.doctor.diagnosis import Diagnosis, Severity
from tfraft.tools.doctor.facts import Facts


def damaged_data(facts: Facts) -> Iterator[Diagnosis]:
    """The data of a server are damaged, so that it cannot start with all of them."""
    for stored in facts.stored:
        if stored.problems:
            yield Diagnosis(
                "damaged-data",
                Severity.CRITICAL,
                f"The data of {stored.server_id} in {stored.directory} cannot be used.",
                " ".join(f"{problem}." for problem in stored.problems),
                "If a majority of the others is running, start it: it sets a damaged log aside and recovers from them. "
                f"Otherwise, or if it refuses to start, keep its files, and {SEE_WHAT_IS_LEFT}.",
                (stored.server_id,),
            )


def removed_server(facts: Facts) -> Iterator[Diagnosis]:
    """A server was removed from its cluster, and cannot return."""
    for stored in facts.stored:
        if stored.removed:
            yield Diagnosis(
                "removed",
                Severity.NOTE,
                f"{stored.server_id} was removed from its cluster, and its data is no longer needed.",
                f"{stored.directory} records this. The id of a removed server cannot be reused (§4.2.2).",
                "To run a server there again, move that directory away, and join with a new id.",
                (stored.server_id,),
            )


def data_remarks(facts: Facts) -> Iterator[Diagnosis]:
    """A data directory has an irregularity that is harmless, and that the next start repairs."""
    for stored in facts.stored:
        for remark in stored.remarks:
            yield Diagnosis(
                "data-remark",
                Severity.NOTE,
                f"The data of {stored.server_id} is intact, but not as after a clean shutdown.",
                f"In {stored.directory}: {remark}.",
                "Nothing: the next start repairs this.",
                (stored.server_id,),
            )
