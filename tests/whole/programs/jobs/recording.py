"""Records which jobs were acknowledged, on standard output, and which were executed, in the file DONE."""

import os
import sys
import time

INTERVAL_S = 0.5


def done(number):
    """Record that a job was executed."""
    file = os.open(os.environ["DONE"], os.O_WRONLY | os.O_APPEND | os.O_CREAT)
    os.write(file, b"%d\n" % number)
    os.close(file)


def produce(enqueue, count):
    """Try to enqueue this many jobs, and print the number of each that is acknowledged."""
    for number in range(count):
        try:
            enqueue(number)
            print(number, flush=True)
        except Exception as error:
            print(f"job {number}: {error!r}", file=sys.stderr)
        time.sleep(INTERVAL_S)
