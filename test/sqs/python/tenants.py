"""Tenants share a queue, and name themselves in MessageGroupId. `go run ./test/bench -run tenants` starts these roles:

  tenants.py boto3|celery URL QUEUE quiet TENANTS    each tenant sends one message a second, until the process ends
  tenants.py boto3|celery URL QUEUE burst MESSAGES   one tenant sends its messages as fast as it can
  tenants.py boto3|celery URL QUEUE work WORKERS MS  each worker takes one message, and works on it for MS milliseconds

Times are microseconds since 1970. A message holds the time before its call, or 0 for the burst. A sender prints "sent TIME", and
a worker "got TIME NOW".
"""

import multiprocessing
import os
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urlsplit

import boto3
from botocore.config import Config
from celery import Celery

NOISY = "noisy"
SENDERS = 4  # threads


def now():
    return time.time_ns() // 1000


def say(*words):
    os.write(1, (" ".join(map(str, words)) + "\n").encode())  # Celery replaces sys.stdout


def handle(sent, milliseconds):
    say("got", sent, now())
    time.sleep(milliseconds / 1000)


def in_threads(threads, task, arguments):
    """Ends the process at the first error, although other threads never end."""

    def guarded(argument):
        try:
            task(argument)
        except Exception as e:
            say("error", repr(e))
            os._exit(1)

    with ThreadPoolExecutor(threads) as pool:
        list(pool.map(guarded, arguments))


def in_processes(processes, task):
    """Ends when the first one does. Threads would wait for each other: Python runs one at a time."""
    for _ in range(processes):
        multiprocessing.get_context("fork").Process(target=task, daemon=True).start()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())  # ends the others as well
    os.wait()
    sys.exit(1)


class Boto3:
    def __init__(self, url, queue):
        keys = {"aws_access_key_id": "any", "aws_secret_access_key": "any"}
        self.sqs = boto3.client("sqs", endpoint_url=url, region_name="us-east-1", config=Config(max_pool_connections=100), **keys)
        self.queue = {"QueueUrl": self.sqs.create_queue(QueueName=queue)["QueueUrl"]}

    def send(self, tenant, sent):
        self.sqs.send_message(**self.queue, MessageBody=str(sent), MessageGroupId=tenant)

    def burst(self, messages, body="0"):
        entries = [{"Id": str(i), "MessageBody": body, "MessageGroupId": NOISY} for i in range(10)]

        def batch(first):
            if failed := self.sqs.send_message_batch(**self.queue, Entries=entries[: messages - first]).get("Failed"):
                raise RuntimeError(failed)

        in_threads(SENDERS, batch, range(0, messages, 10))

    def work(self, workers, milliseconds):
        def worker():
            while True:
                for message in self.sqs.receive_message(**self.queue, WaitTimeSeconds=20).get("Messages", []):
                    handle(int(message["Body"]), milliseconds)
                    self.sqs.delete_message(**self.queue, ReceiptHandle=message["ReceiptHandle"])

        self.sqs.close()  # each process makes a connection of its own
        in_processes(workers, worker)


class Jobs:
    def __init__(self, url, queue):
        self.url, self.queue, self.milliseconds = url, queue, 0
        self.app = Celery("tenants", broker=f"sqs://any:any@{urlsplit(url).netloc}/")
        self.app.conf.update(
            task_default_queue=queue,
            broker_transport_options={"region": "us-east-1", "is_secure": False, "wait_time_seconds": 20, "polling_interval": 0},
            worker_enable_remote_control=False,
            # A worker takes no job in advance: no broker can reorder the jobs that wait in a worker.
            worker_prefetch_multiplier=1,
            task_acks_late=True,
        )

        @self.app.task(name="job")
        def job(sent):
            handle(sent, self.milliseconds)

        self.job = job

    def send(self, tenant, sent):
        self.job.apply_async((sent,), MessageGroupId=tenant)

    def burst(self, messages):
        """Celery makes one call for each job, which would take minutes. So boto3 sends copies of a job in batches."""
        sample = Boto3(self.url, self.queue + "-sample")
        self.job.apply_async((0,), queue=self.queue + "-sample")
        body = sample.sqs.receive_message(**sample.queue, WaitTimeSeconds=20)["Messages"][0]["Body"]
        Boto3(self.url, self.queue).burst(messages, body)

    def work(self, workers, milliseconds):
        self.milliseconds = milliseconds
        self.app.worker_main(["worker", f"--concurrency={workers}", "--loglevel=warning", "--without-mingle", "--without-gossip"])


def quiet(client, tenants):
    def send(tenant):
        sent = now()
        say("sent", sent)
        client.send(f"tenant-{tenant}", sent)

    def sender(first):
        for n in range(first, sys.maxsize, SENDERS):
            time.sleep(max(0, began + n / tenants - time.monotonic()))
            send(n % tenants)

    send(0)  # connects
    began = time.monotonic()
    in_threads(SENDERS, sender, range(SENDERS))


def main():
    kind, url, queue, role, *numbers = sys.argv[1:]
    client = {"boto3": Boto3, "celery": Jobs}[kind](url, queue)
    roles = {"quiet": lambda tenants: quiet(client, tenants), "burst": client.burst, "work": client.work}
    roles[role](*map(int, numbers))


if __name__ == "__main__":
    main()
