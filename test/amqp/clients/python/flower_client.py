"""Flower shows the lengths of Celery's queues. The argument is the management API's URL, or "flower" for the child."""

import json
import os
import socket
import subprocess
import sys
from urllib.request import urlopen

from celery import Celery

from suite import ADDRESSES, ARGUMENT, TIMEOUT, connect, eventually, step, unique, url

QUEUE = os.environ.setdefault("SUITE_QUEUE", unique("flower"))
app = Celery("suite", broker=url(0))
app.conf.update(task_default_queue=QUEUE, broker_transport_options={"confirm_publish": True})


def lengths(port: int) -> list[tuple[object, ...]] | None:
    try:
        with urlopen(f"http://127.0.0.1:{port}/api/queues/length", timeout=TIMEOUT) as response:
            queues = json.load(response)["active_queues"]
    except OSError:  # Flower is starting
        return None
    return [(q["name"], q["messages"], q["messages_ready"], q["messages_unacknowledged"]) for q in queues]


def check() -> None:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    settings = {
        "FLOWER_ADDRESS": "127.0.0.1",
        "FLOWER_PORT": str(port),
        "FLOWER_BROKER_API": f"{ARGUMENT}/api/",
        "FLOWER_UNAUTHENTICATED_API": "true",
    }
    flower = subprocess.Popen([sys.executable, __file__, "flower", *ADDRESSES], env=os.environ | settings)
    try:
        with step("flower: the length of a queue"), connect(1) as channel:
            for _ in range(7):
                app.send_task("anything")
            eventually(lambda: lengths(port), [(QUEUE, 7, 7, 0)])
            channel.basic_get(QUEUE)
            eventually(lambda: lengths(port), [(QUEUE, 7, 6, 1)])
            channel.queue_delete(QUEUE)
    finally:
        flower.kill()
        flower.wait()


if ARGUMENT == "flower":
    app.start(["--quiet", "flower"])
else:
    check()
