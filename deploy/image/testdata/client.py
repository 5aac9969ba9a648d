"""client.py PROTOCOL ADDRESS [SETTINGS]: sends messages to a node of the Compose files, and receives them."""

import os
import sys
import uuid


def kafka(address: str, settings_file: str = "") -> None:
    from confluent_kafka import Consumer, Producer

    settings = {}
    if settings_file:  # of `balsa client-config librdkafka`
        os.chdir(os.path.dirname(settings_file))
        with open(settings_file) as lines:
            settings = dict(line.strip().split("=", 1) for line in lines if not line.startswith("#"))
    settings.setdefault("bootstrap.servers", address)
    name = uuid.uuid4().hex
    producer = Producer(settings)
    for partition in range(3):
        producer.produce("orders", name, partition=partition)
    assert producer.flush(60) == 0
    consumer = Consumer(settings | {"group.id": name, "auto.offset.reset": "earliest"})
    consumer.subscribe(["orders"])
    missing = 3
    while missing:
        missing -= consumer.poll(60).value() == name.encode()
    consumer.close()


def amqp(address: str) -> None:
    import pika

    channel = pika.BlockingConnection(pika.URLParameters("amqp://app:secret@" + address)).channel()
    channel.confirm_delivery()
    channel.basic_publish("shop", "order.paid", "paid", mandatory=True)
    channel.queue_declare("invoices", durable=True)
    assert channel.basic_get("invoices", auto_ack=True)[2] == b"paid"
    channel.connection.close()


def sqs(address: str) -> None:
    import boto3
    from botocore.config import Config

    endpoint = "http://" + address
    keys = {"aws_access_key_id": "any", "aws_secret_access_key": "any"}
    client = boto3.client("sqs", "eu-west-1", endpoint_url=endpoint, config=Config(proxies={}), **keys)
    for name, fifo in ("jobs", {}), ("orders.fifo", {"MessageGroupId": "a", "MessageDeduplicationId": "1"}):
        url = client.get_queue_url(QueueName=name)["QueueUrl"]
        client.send_message(QueueUrl=url, MessageBody="paid", **fifo)
        (message,) = client.receive_message(QueueUrl=url, WaitTimeSeconds=20)["Messages"]
        client.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
        assert message["Body"] == "paid" and url.startswith(endpoint)


{"kafka": kafka, "amqp": amqp, "sqs": sqs}[sys.argv[1]](*sys.argv[2:])
