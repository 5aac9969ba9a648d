"""pika: the patterns of RabbitMQ's six tutorials, with publishers and consumers on different nodes."""

import itertools
import time
import traceback
from contextlib import ExitStack

import pika
from pika.adapters.blocking_connection import BlockingChannel

from suite import ARGUMENT, URLS, connect, expect, receive, report, step, unique

PERSISTENT = pika.BasicProperties(delivery_mode=pika.DeliveryMode.Persistent)


def hello_world() -> None:
    queue = unique("hello")
    with connect(0) as sender:  # closes at once, without confirms
        sender.queue_declare(queue)
        sender.basic_publish("", queue, b"hello")
    with connect(1) as receiver:
        receiver.queue_declare(queue)
        expect(receive(receiver, queue)[2], b"hello")
        receiver.queue_delete(queue)


def work_queues() -> None:
    queue = unique("work")
    with connect(0) as sender, connect(1) as fast:
        sender.queue_declare(queue, durable=True)
        for job in b"1", b"2", b"3":
            sender.basic_publish("", queue, job, PERSISTENT)

        def work() -> tuple[bytes, bool]:
            method, _, body = receive(fast, queue, auto_ack=False)
            fast.basic_ack(method.delivery_tag)
            return body, method.redelivered

        fast.basic_qos(prefetch_count=1)
        with connect(2) as slow:
            slow.basic_qos(prefetch_count=1)
            expect(receive(slow, queue, auto_ack=False)[2], b"1")
            expect([work(), work()], [(b"2", False), (b"3", False)])
        expect(work(), (b"1", True))
        sender.queue_delete(queue)


def route(kind: str, keys: str, subscribers: dict[str, str]) -> None:
    """Publishes with each key. `subscribers` maps binding keys to the routing keys that must arrive."""
    exchange = unique(kind)
    with connect(0) as sender, ExitStack() as stack:
        sender.exchange_declare(exchange, kind)
        inboxes = []
        for node, (bindings, want) in enumerate(subscribers.items(), 1):
            channel = stack.enter_context(connect(node))
            queue = channel.queue_declare("", exclusive=True).method.queue
            for binding in [*bindings.split(), "end"]:  # the last message shows that no other follows
                channel.queue_bind(queue, exchange, binding)
            inboxes.append((channel, queue, [*want.split(), "end"]))
        for key in [*keys.split(), "end"]:
            sender.basic_publish(exchange, key, b"event")
        for channel, queue, wanted in inboxes:
            expect([receive(channel, queue)[0].routing_key for _ in wanted], wanted)
        sender.exchange_delete(exchange)


def publish_subscribe() -> None:
    route("fanout", "a b", {"": "a b", "ignored": "a b"})


def routing() -> None:
    route("direct", "paid sent lost", {"lost": "lost", "paid lost": "paid lost", "other": ""})


def topics() -> None:
    subscribers = {"*.paid": "eu.paid us.paid", "eu.# *.*.late": "eu eu.paid eu.paid.late", "us.*.*": ""}
    route("topic", "eu eu.paid us.paid eu.paid.late", subscribers)


def rpc() -> None:
    queue = unique("rpc")
    with connect(0) as server, connect(1) as client:
        server.queue_declare(queue)
        server.basic_qos(prefetch_count=1)
        replies = client.queue_declare("", exclusive=True).method.queue
        for word in "one", "two":
            client.basic_publish("", queue, word, pika.BasicProperties(reply_to=replies, correlation_id=word))
            method, request, body = receive(server, queue, auto_ack=False)
            properties = pika.BasicProperties(correlation_id=request.correlation_id)
            server.basic_publish("", request.reply_to, body.upper(), properties)
            server.basic_ack(method.delivery_tag)
            _, reply, body = receive(client, replies)
            expect((reply.correlation_id, body.decode()), (word, word.upper()))
        server.queue_delete(queue)


def load() -> None:
    """pika has no recovery: programs connect again, with a list of addresses."""

    def handle(channel: BlockingChannel, method: pika.spec.Basic.Deliver, _: object, body: bytes) -> None:
        report(f"received {body.decode()}")
        channel.basic_ack(method.delivery_tag)

    numbers = itertools.count()
    while True:
        try:
            with pika.BlockingConnection([pika.URLParameters(url) for url in URLS]) as connection:
                channel = connection.channel()
                channel.queue_bind(channel.queue_declare("", exclusive=True).method.queue, "amq.direct", "load-pika")
                channel.confirm_delivery()
                channel.basic_qos(prefetch_count=10)
                channel.basic_consume("load-pika", handle)
                for number in numbers:
                    channel.basic_publish("load-pika", "", str(number), PERSISTENT)
                    report(f"confirmed {number}")
                    connection.sleep(0.02)
        except pika.exceptions.AMQPError:
            traceback.print_exc()
            time.sleep(0.5)


if ARGUMENT == "load":
    load()
else:
    for pattern in hello_world, work_queues, publish_subscribe, routing, topics, rpc:
        with step(f"pika: {pattern.__name__.replace('_', ' ')}"):
            pattern()
