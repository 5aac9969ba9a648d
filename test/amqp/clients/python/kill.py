"""Kills each node in turn while clients publish and consume. The argument lists the clients.

A client publishes numbers to the exchange load-CLIENT, and consumes the queue of that name. It prints
`confirmed N` and `received N`. It also binds a temporary queue to amq.direct, with that name as the key.
The queue load-CLIENT-backlog gets a copy of each message, which waits there through all kills.
Celery uses its default queue instead, and the temporary queues of its worker.
"""

import os
import signal
import subprocess
import tempfile
import threading
from contextlib import ExitStack, suppress
from pathlib import Path

from pika.exceptions import UnroutableError

from suite import ADDRESSES, ARGUMENT, connect, eventually, expect, receive, report, step

PROGRESS = 20  # messages that each client must get through in each stage
SINGLE_ADDRESS = "aio-pika", "amqplib", "go"  # their recovery returns to the same node


class Client:
    def __init__(self, name: str, node: int) -> None:
        self.name, self.node = name, node
        self.confirmed: list[int] = []
        self.received: list[int] = []
        self.restarts = 0  # of Celery's worker
        self.queues = [f"load-{name}", f"load-{name}-backlog"]
        self.temporary_bindings = [("amq.direct", f"load-{name}")]
        if name == "celery":
            self.queues = ["celery"]
            self.temporary_bindings = [("celery.pidbox", ""), ("celeryev", "worker.probe")]

    def declare(self) -> None:
        with connect(self.node) as channel:
            for queue in self.queues:
                channel.queue_delete(queue)
                if self.name == "celery":
                    channel.queue_declare(queue, durable=True)
                else:
                    channel.queue_declare(queue, durable=True, arguments={"x-queue-type": "quorum"})
                    channel.exchange_declare(f"load-{self.name}", "fanout", durable=True)
                    channel.queue_bind(queue, f"load-{self.name}")

    def start(self, logs: Path) -> None:
        addresses = ADDRESSES[self.node :] + ADDRESSES[: self.node]
        command = [str(Path(__file__).parent.parent / "client.sh"), self.name, "load", *addresses]
        with (logs / self.name).open("w") as log:
            self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log, text=True, process_group=0)
        threading.Thread(target=self.read, daemon=True).start()

    def read(self) -> None:
        for line in self.process.stdout or ():
            match line.split():
                case "confirmed", number:
                    self.confirmed.append(int(number))
                case "received", number:
                    self.received.append(int(number))
                case ["restarted"]:
                    self.restarts += 1

    def kill(self) -> None:
        with suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def works_without(self, node: int) -> bool:
        """Celery may wait for the node: its default queue is a classic one, which RabbitMQ does not replicate."""
        return self.name != "celery" and not (self.name in SINGLE_ADDRESS and self.node == node)


def await_progress(clients: list[Client]) -> None:
    marks = {client: len(client.confirmed) for client in clients}

    def stalled() -> list[str]:
        return [c.name for c in clients if len(set(c.confirmed[marks[c] :]) & set(c.received)) < PROGRESS]

    eventually(stalled, [])


def check_arrival(client: Client) -> None:
    confirmed = set(client.confirmed)
    eventually(lambda: [f"{client.name} misses {n}" for n in confirmed - set(client.received)], [])


def check_backlog(client: Client, queue: str) -> None:
    missing = set(client.confirmed)
    with connect(0) as channel:
        channel.basic_publish("", queue, b"end")
        while (body := receive(channel, queue)[2]) != b"end":
            missing.discard(int(body))
    assert not missing, f"{queue} misses {sorted(missing)}"


def bound(clients: list[Client]) -> list[tuple[str, str]]:
    """Returns the temporary bindings that still lead to a queue."""
    found = []
    with connect(0) as channel:
        channel.confirm_delivery()
        for client in clients:
            for binding in client.temporary_bindings:
                with suppress(UnroutableError):
                    channel.basic_publish(*binding, b"", mandatory=True)
                    found.append(binding)
    return found


def topics() -> set[str]:
    """Lists balsa's topics, if run.sh has started the cluster."""
    if not os.environ["BROKERS"]:
        return set()
    command = [os.environ["BINARY"], "topic", "list", "--brokers", os.environ["BROKERS"]]
    return {line.split()[0] for line in subprocess.check_output(command, text=True).splitlines() if line}


def run(clients: list[Client]) -> None:
    with step("kill: all clients work"):
        await_progress(clients)
        probed = [client for client in clients if client.name != "celery"]  # its worker would parse the probe
        expect(len(bound(probed)), len(probed))
    for node in range(len(ADDRESSES)):
        with step(f"kill: clients work without node {node + 1}"):
            subprocess.run([os.environ["CONTROL"], "kill", str(node + 1)], check=True)
            try:
                await_progress([client for client in clients if client.works_without(node)])
            finally:
                subprocess.run([os.environ["CONTROL"], "start", str(node + 1)], check=True)
        with step(f"kill: all clients work after the restart of node {node + 1}"):
            await_progress(clients)
    with step("kill: each confirmed message has arrived"):
        for client in clients:
            check_arrival(client)


def main() -> None:
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the clients are ended
    clients = [Client(name, i % len(ADDRESSES)) for i, name in enumerate(ARGUMENT.split(","))]
    for client in clients:
        client.declare()
    before = topics()
    with ExitStack() as stack:
        logs = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        for client in clients:
            client.start(logs)
            stack.callback(client.kill)
        try:
            run(clients)
        except SystemExit:
            report(f"FAIL kill: the logs of the clients are in {logs.rename(f'{logs}-amqp-clients')}")
            raise
    with step("kill: each confirmed message is in its backlog"):
        for client in clients:
            for queue in client.queues[1:]:
                check_backlog(client, queue)
    for client in clients:
        duplicates = len(client.received) - len(set(client.received))
        restarts = f", {client.restarts} restarts of the worker" if client.restarts else ""
        report(f"PASS kill: {client.name}: {len(client.confirmed)} confirmed, {duplicates} duplicates{restarts}")
    with step("kill: no temporary queue is left"):
        eventually(lambda: bound(clients), [])
        eventually(lambda: topics() - before, set())


main()
