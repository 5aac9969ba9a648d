"""The parts that the Python programs share. Each takes one argument, and then the addresses of the nodes."""

import os
import sys
import time
import traceback
import uuid
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import pika
from pika.adapters.blocking_connection import BlockingChannel

ARGUMENT, *ADDRESSES = sys.argv[1:]
URLS = [f"amqp://guest:guest@{address}/" for address in ADDRESSES]
TIMEOUT = 90  # seconds; it only ends a run that hangs


def url(node: int) -> str:
    return URLS[node % len(URLS)]


def unique(prefix: str) -> str:
    return f"{prefix}-{uuid.uuid4().hex[:8]}"


def report(line: str) -> None:
    """Prints a line with one write, so that the lines of several processes do not mix."""
    os.write(1, f"{line}\n".encode())


@contextmanager
def step(name: str) -> Iterator[None]:
    """Reports the result of a block. A failure ends the program."""
    try:
        yield
    except Exception as error:
        traceback.print_exc()
        report(f"FAIL {name}: {error!r}")
        sys.exit(1)
    report(f"PASS {name}")


def expect(got: object, want: object) -> None:
    assert got == want, f"got {got!r}, want {want!r}"


def eventually(get: Callable[[], object], want: object) -> None:
    deadline = time.monotonic() + TIMEOUT
    while (got := get()) != want and time.monotonic() < deadline:
        time.sleep(0.05)
    expect(got, want)


@contextmanager
def connect(node: int) -> Iterator[BlockingChannel]:
    with pika.BlockingConnection(pika.URLParameters(url(node))) as connection:
        yield connection.channel()


def receive(
    channel: BlockingChannel, queue: str, auto_ack: bool = True
) -> tuple[pika.spec.Basic.Deliver, pika.BasicProperties, bytes]:
    """Returns the next delivery. The channel's consumer stays for further calls."""
    delivery = next(channel.consume(queue, auto_ack=auto_ack, inactivity_timeout=TIMEOUT))
    assert delivery[0], f"no message arrives from {queue}"
    return delivery
