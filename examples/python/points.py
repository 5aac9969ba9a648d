"""A worker for RabbitMQ: each order earns a loyalty point for every 100 cents.

The worker holds a message for as long as its connection lives. After a crash the message comes back at
once, marked as redelivered. The mark is only a hint: a repeated checkout has none. So the order's id is
the key of the table.
"""

import json
import os
import sqlite3
import sys

import pika
from pika.adapters.blocking_connection import BlockingChannel
from pika.spec import Basic, BasicProperties

from shop import Order, crash_if_asked

db = sqlite3.connect("points.db")
db.execute("CREATE TABLE IF NOT EXISTS points (order_id TEXT PRIMARY KEY, customer TEXT, points INTEGER)")


def credit(channel: BlockingChannel, delivery: Basic.Deliver, _: BasicProperties, body: bytes) -> None:
    assert delivery.delivery_tag is not None  # each delivery has one
    try:
        order = Order(**json.loads(body))
        points = order.cents // 100
    except (TypeError, ValueError) as error:
        print(f"no order: {error}", file=sys.stderr)
        channel.basic_reject(delivery.delivery_tag, requeue=False)
        return
    with db:
        db.execute("INSERT OR IGNORE INTO points VALUES (?, ?, ?)", (order.id, order.customer, points))
    print(f"order {order.id}: {points} points{', redelivered' if delivery.redelivered else ''}", flush=True)
    crash_if_asked(order)
    channel.basic_ack(delivery.delivery_tag)


with pika.BlockingConnection(pika.URLParameters(os.environ.get("AMQP_URL", "amqp://localhost"))) as connection:
    channel = connection.channel()
    channel.basic_qos(prefetch_count=1)
    channel.basic_consume("points", credit)
    channel.start_consuming()
