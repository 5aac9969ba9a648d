"""Celery with its defaults, or with quorum queues. The program starts itself once more, as the worker."""

import itertools
import os
import subprocess
import sys
import threading
import time
import traceback
from datetime import UTC, datetime, timedelta

from celery import Celery, Task

from suite import ADDRESSES, ARGUMENT, TIMEOUT, URLS, eventually, expect, report, step

CLIENT = os.environ["CLIENT"]
WORKER = f"{CLIENT}@suite"

app = Celery("suite", broker=URLS, backend="rpc://")
if CLIENT == "celery-quorum":
    # Delays in the broker need a topic exchange.
    app.conf.update(task_default_queue=CLIENT, task_default_queue_type="quorum", task_default_exchange_type="topic")
if CLIENT == "celery-quorum" or ARGUMENT == "load":
    app.conf.broker_transport_options = {"confirm_publish": True}


@app.task
def add(a: int, b: int) -> int:
    return a + b


@app.task
def clock() -> float:
    return time.time()


@app.task(bind=True)
def flaky(task: Task) -> int:
    if task.request.retries < 1:
        raise task.retry(countdown=1)
    return task.request.retries


@app.task(ignore_result=True)
def note(number: int) -> None:
    report(f"received {number}")


def start_worker() -> subprocess.Popen[bytes]:
    """Starts a worker that connects to the next node."""
    return subprocess.Popen([sys.executable, __file__, "worker", *ADDRESSES[1:], ADDRESSES[0]])


def watch_events() -> list[dict[str, object]]:
    """Returns a list that grows by each event."""
    events: list[dict[str, object]] = []
    receiver = app.events.Receiver(app.connection(), handlers={"*": events.append})
    threading.Thread(target=receiver.capture, daemon=True).start()
    eventually(lambda: any(event["type"] == "worker-heartbeat" for event in events), True)
    return events


def check_tasks() -> None:
    with step(f"{CLIENT}: results through rpc://"):
        results = [add.delay(n, n) for n in range(20)]
        expect([result.get(TIMEOUT) for result in results], list(range(0, 40, 2)))
        expect((add.s(1, 2) | add.s(3)).delay().get(TIMEOUT), 6)
    with step(f"{CLIENT}: ETA"):
        eta = datetime.now(UTC) + timedelta(seconds=2)
        early = eta.timestamp() - clock.apply_async(eta=eta).get(TIMEOUT)
        # With quorum queues, Celery rounds a delay down to whole seconds.
        assert early < (1 if CLIENT == "celery-quorum" else 0.01), f"the task ran {early} s early"
    with step(f"{CLIENT}: retry"):
        expect(flaky.delay().get(TIMEOUT), 1)


def check_control() -> None:
    reply = {"destination": [WORKER], "timeout": TIMEOUT}
    with step(f"{CLIENT}: ping and inspect"):
        expect(app.control.ping(**reply), [{WORKER: {"ok": "pong"}}])
        queues = app.control.inspect(**reply).active_queues()[WORKER]
        expect([queue["name"] for queue in queues], [CLIENT])
    with step(f"{CLIENT}: events"):
        events = watch_events()
        app.control.enable_events(reply=True, **reply)
        task = add.delay(1, 1).id
        eventually(
            lambda: {event["type"] for event in events if event.get("uuid") == task},
            {"task-received", "task-started", "task-succeeded"},
        )


def check() -> None:
    expired = add.apply_async((0, 0), expires=0.05)
    worker = start_worker()
    try:
        check_tasks()
        with step(f"{CLIENT}: the broker drops an expired task"):
            expect(expired.state, "PENDING")  # a worker would have reported it as revoked
        check_control()
        with step(f"{CLIENT}: shutdown by broadcast"):
            app.control.shutdown(destination=[WORKER])
            expect(worker.wait(TIMEOUT), 0)
    finally:
        worker.terminate()


def supervise() -> None:
    """Restarts the worker, as a service manager does.

    A worker exits with RESOURCE_LOCKED if it reconnects before the broker has deleted its exclusive
    control queue. That happens with RabbitMQ too.
    """
    while True:
        start_worker().wait()
        report("restarted")


def load() -> None:
    threading.Thread(target=supervise, daemon=True).start()  # kill.py ends the whole process group
    for number in itertools.count():
        try:
            note.delay(number)
            report(f"confirmed {number}")
        except Exception:
            traceback.print_exc(limit=0)
        time.sleep(0.05)


if ARGUMENT == "worker":
    app.worker_main(["--quiet", "worker", "--concurrency=1", f"--hostname={WORKER}"])
elif ARGUMENT == "load":
    load()
else:
    check()
