"""The last step of each procedure: `doctor` finds nothing that it has left behind."""

import re

from tests.support.server_processes import eventually


def wait_until_nothing_is_found(doctor):
    """`doctor` runs that command. Its notes include the replies that sessions keep."""

    def finds_nothing():
        done = doctor()
        notes = re.findall(r"^NOTE\s+(?!\s|Slow commands)", done.stdout, re.MULTILINE)  # This machine may be busy.
        return done.returncode == 0 and not notes

    eventually(finds_nothing, "the doctor to find nothing")
