"""Usage: celery_app.py worker|client. CELERY_BROKER_URL and CELERY_RESULT_BACKEND name the servers. The client prints its results as JSON."""
import json
import os
import sys

from celery import Celery, chord

TIMEOUT_S = 60

app = Celery(broker=os.environ["CELERY_BROKER_URL"], backend=os.environ["CELERY_RESULT_BACKEND"])


@app.task(name="add")
def add(a, b):
    return a + b


@app.task(name="total")
def total(numbers):
    return sum(numbers)


@app.task(name="flaky", bind=True)
def flaky(self):
    if self.request.retries < 2:
        raise self.retry(countdown=0)
    return self.request.retries


def run_client():
    calls = {
        "task": add.delay(1, 2),
        "countdown": add.apply_async((3, 4), countdown=0.2, priority=6),
        "retries": flaky.delay(),
        "chain": (add.s(1, 1) | add.s(10)).delay(),
        "chord": chord(add.s(n, n) for n in range(20))(total.s()),
        "failure": add.delay(1, "text"),
    }
    results = {name: call.get(timeout=TIMEOUT_S, propagate=False) for name, call in calls.items()}
    results["ping"] = app.control.ping(timeout=TIMEOUT_S, limit=1)
    print(json.dumps(results, default=lambda error: type(error).__name__))


if sys.argv[1] == "worker":
    app.worker_main(["worker", "--concurrency=1", "--hostname=worker@test", "--task-events"])
else:
    run_client()
