"""python with_celery.py PORT COUNT: prints the seconds until a producer and a worker have finished the jobs."""

import sys
from threading import Semaphore
from time import perf_counter

from celery import Celery
from celery.contrib.testing.worker import start_worker

app = Celery("bench", broker=f"redis://127.0.0.1:{sys.argv[1]}")
app.conf.update(task_acks_late=True, task_ignore_result=True)
finished = Semaphore(0)


@app.task(name="job")
def job() -> None:
    """One job."""
    finished.release()


with start_worker(app, perform_ping_check=False):
    began, count = perf_counter(), int(sys.argv[2])
    for _ in range(count):
        job.delay()
    assert all(finished.acquire(timeout=60) for _ in range(count))
    print(perf_counter() - began)
