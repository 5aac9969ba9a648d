"""A day of a worker, with boto3: messages with attributes, retries, a dead letter and its way back.

  day.py URL...
"""

import json
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from check import connect, name


def expect(what, got, want):
    if got != want:
        raise AssertionError(f"{what}: got {got!r}, want {want!r}")


def receive(sqs, url, **more):
    """Waits for one message."""
    got = sqs.receive_message(QueueUrl=url, WaitTimeSeconds=20, AttributeNames=["All"], MessageAttributeNames=["All"], **more)
    return got["Messages"][0] | {"QueueUrl": url}


def moved(sqs, arn):
    """Waits for the end of a move task, and returns it."""
    while (task := sqs.list_message_move_tasks(SourceArn=arn)["Results"][0])["Status"] == "RUNNING":
        time.sleep(0.1)
    return task


def main():
    # Three nodes: one that sends, one that works, and one that looks after the queues.
    sender, worker, admin = (connect(sys.argv[i % (len(sys.argv) - 1) + 1]) for i in range(3))
    letters = admin.create_queue(QueueName="day-letters")["QueueUrl"]
    arn = admin.get_queue_attributes(QueueUrl=letters, AttributeNames=["QueueArn"])["Attributes"]["QueueArn"]
    redrive = json.dumps({"deadLetterTargetArn": arn, "maxReceiveCount": 2})
    queue = admin.create_queue(QueueName="day", Attributes={"RedrivePolicy": redrive})["QueueUrl"]
    expect("the URL has the host of the request", queue.startswith(sys.argv[min(3, len(sys.argv) - 1)]), True)

    # boto3 compares the checksums of bodies; the server must return attributes as they were sent.
    attributes = {
        "kind": {"DataType": "String", "StringValue": "größe & <b>"},
        "size": {"DataType": "Number.int", "StringValue": "12"},
        "raw": {"DataType": "Binary", "BinaryValue": bytes(range(256))},
    }
    sent = sender.send_message(QueueUrl=queue, MessageBody="first", MessageAttributes=attributes)
    message = receive(worker, queue)
    expect("body", message["Body"], "first")
    expect("id", message["MessageId"], sent["MessageId"])
    expect("attributes", message["MessageAttributes"], attributes)
    expect("checksum of the attributes", message["MD5OfMessageAttributes"], sent["MD5OfMessageAttributes"])
    expect("receive count", message["Attributes"]["ApproximateReceiveCount"], "1")
    counts = admin.get_queue_attributes(QueueUrl=queue, AttributeNames=["All"])["Attributes"]
    expect("in flight", (counts["ApproximateNumberOfMessages"], counts["ApproximateNumberOfMessagesNotVisible"]), ("0", "1"))

    # Released, it comes again; released too often, it is a dead letter.
    receipt = {"QueueUrl": queue, "ReceiptHandle": message["ReceiptHandle"]}
    worker.change_message_visibility(**receipt, VisibilityTimeout=600)
    worker.change_message_visibility(**receipt, VisibilityTimeout=0)
    message = receive(worker, queue)
    expect("receive count", message["Attributes"]["ApproximateReceiveCount"], "2")
    worker.change_message_visibility(QueueUrl=queue, ReceiptHandle=message["ReceiptHandle"], VisibilityTimeout=0)
    letter = receive(worker, letters)
    expect("dead letter", (letter["Body"], letter["MessageAttributes"]), ("first", attributes))
    worker.change_message_visibility(QueueUrl=letters, ReceiptHandle=letter["ReceiptHandle"], VisibilityTimeout=0)
    admin.start_message_move_task(SourceArn=arn)
    message = receive(worker, queue)
    expect("moved back", (message["Body"], message["MessageAttributes"]), ("first", attributes))
    worker.delete_message(QueueUrl=queue, ReceiptHandle=message["ReceiptHandle"])
    task = moved(admin, arn)
    expect("move", (task["Status"], task["ApproximateNumberOfMessagesMoved"]), ("COMPLETED", 1))

    entries = [{"Id": str(i), "MessageBody": str(i), "DelaySeconds": i % 2} for i in range(10)]
    expect("sent", len(sender.send_message_batch(QueueUrl=queue, Entries=entries)["Successful"]), 10)
    bodies = set()
    while len(bodies) < 10:
        got = worker.receive_message(QueueUrl=queue, MaxNumberOfMessages=10, WaitTimeSeconds=20)["Messages"]
        bodies |= {m["Body"] for m in got}
        done = [{"Id": m["MessageId"], "ReceiptHandle": m["ReceiptHandle"]} for m in got]
        expect("deleted", len(worker.delete_message_batch(QueueUrl=queue, Entries=done)["Successful"]), len(got))
    expect("received", bodies, {str(i) for i in range(10)})

    # A queue can be deleted while a worker waits for messages.
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(worker.receive_message, QueueUrl=queue, WaitTimeSeconds=20)
        for url in queue, letters:
            admin.delete_queue(QueueUrl=url)
        expect("answer to the worker", type(waiting.exception()), worker.exceptions.QueueDoesNotExist)


if __name__ == "__main__":
    client = name(connect(sys.argv[1]))
    try:
        main()
    except Exception as e:
        print(f"FAIL {client} day: {type(e).__name__}: {e}")
        sys.exit(1)
    print(f"PASS {client} day")
