"""Tests that start their own balsa with Testcontainers. Run them with pytest."""

from collections.abc import Iterator

import boto3
import pika
import pytest
from confluent_kafka import Consumer, Producer
from testcontainers.core.container import DockerContainer
from testcontainers.core.wait_strategies import HttpWaitStrategy


@pytest.fixture
def brokers() -> Iterator[str]:
    balsa = DockerContainer("balsa:latest").with_exposed_ports(9092)
    with balsa.waiting_for(HttpWaitStrategy(9092, "/advertise")):
        yield f"{balsa.get_container_host_ip()}:{balsa.get_exposed_port(9092)}"


def test_record_comes_back(brokers: str) -> None:
    producer = Producer({"bootstrap.servers": brokers})
    producer.produce("orders", b"paid")
    assert producer.flush(60) == 0

    consumer = Consumer({"bootstrap.servers": brokers, "group.id": "billing", "auto.offset.reset": "earliest"})
    consumer.subscribe(["orders"])
    record = consumer.poll(60)
    consumer.close()
    assert record is not None and record.value() == b"paid"


def test_message_goes_from_sqs_to_amqp() -> None:
    balsa = DockerContainer("balsa:latest").with_exposed_ports(9092, 9324, 5672)
    balsa.with_envs(BALSA_SQS_LISTEN=":9324", BALSA_AMQP_LISTEN=":5672", BALSA_QUEUES="jobs")
    with balsa.waiting_for(HttpWaitStrategy(9092, "/advertise")):
        host = balsa.get_container_host_ip()
        endpoint = f"http://{host}:{balsa.get_exposed_port(9324)}"
        sqs = boto3.client(
            "sqs", "eu-west-1", endpoint_url=endpoint, aws_access_key_id="any", aws_secret_access_key="any"
        )
        sqs.send_message(QueueUrl=sqs.get_queue_url(QueueName="jobs")["QueueUrl"], MessageBody="paid")

        with pika.BlockingConnection(pika.ConnectionParameters(host, balsa.get_exposed_port(5672))) as connection:
            _, _, body = next(connection.channel().consume("jobs", auto_ack=True, inactivity_timeout=60))
        assert body == b"paid"
