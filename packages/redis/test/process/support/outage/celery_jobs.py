"""Usage: celery_jobs.py worker|producer, with REDIS_URL. See outages.release.test.ts for the output."""
import itertools
import os
import sys
import time

from celery import Celery
from kombu.exceptions import OperationalError

app = Celery(broker=os.environ["REDIS_URL"])


def report(line):
    os.write(1, f"{line}\n".encode())


@app.task(name="job")
def job(number):
    report(f"ran {number}")


if sys.argv[1] == "worker":
    app.worker_main(["worker", "--concurrency=1"])
else:
    for number in itertools.count(1):
        start = time.monotonic()
        try:
            job.delay(number)
            report(f"added {number}")
        except OperationalError as error:
            report(f"failed {number} {error}")
        # A job takes the worker three writes and the producer one, so a slow server would let the backlog grow.
        time.sleep(0.1 + min(3 * (time.monotonic() - start), 2))
