"""client.py BROKERS REGISTRY DESCRIPTORS write ORDER | read COUNT

Writes an order to a topic for each format, or prints the first records of each as JSON.
"""

import json
import sys
from datetime import datetime
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import SerializationContext as Context
from google.protobuf import descriptor_pb2, json_format, message_factory

brokers, url, descriptors, action, argument = sys.argv[1:]
registry = SchemaRegistryClient({"url": url})
files = descriptor_pb2.FileDescriptorSet.FromString(Path(descriptors).read_bytes()).file
Order = message_factory.GetMessages(files)["shop.Order"]
BY_TOPIC = {"subject.name.strategy.type": "TOPIC"}


def order_schema(kind, suffix, reference):
    registry.register_schema(reference, Schema(Path(f"testdata/address.{suffix}").read_text(), kind))
    return Schema(Path(f"testdata/order.{suffix}").read_text(), kind, [SchemaReference(reference, reference, 1)])


def write(order):
    producer = Producer({"bootstrap.servers": brokers})
    key = AvroSerializer(registry, '"string"', conf=BY_TOPIC)
    avro = AvroSerializer(registry, order_schema("AVRO", "avsc", "shop.Address"), conf=BY_TOPIC)
    for topic, serialize, value in [
        ("python-avro", avro, {**order, "at": datetime.fromisoformat(order["at"])}),
        ("python-protobuf", ProtobufSerializer(Order, registry, BY_TOPIC), json_format.ParseDict(order, Order())),
        ("python-json", JSONSerializer(order_schema("JSON", "json", "address.json"), registry, conf=BY_TOPIC), order),
    ]:
        producer.produce(topic, serialize(value, Context(topic, "value")), key("ada", Context(topic, "key")))
    assert producer.flush(60) == 0


def plain(value):
    if isinstance(value, datetime):
        return value.isoformat(timespec="milliseconds").replace("+00:00", "Z")
    return json_format.MessageToDict(value)


def read(count):
    avro = AvroDeserializer(registry, conf=BY_TOPIC)
    readers = {
        "python-avro": avro,
        # Without the registry: Apicurio cannot return the serialized form of what this client registers.
        "python-protobuf": ProtobufDeserializer(Order, BY_TOPIC),
        "python-json": JSONDeserializer(None, schema_registry_client=registry, conf=BY_TOPIC),
    }
    consumer = Consumer({"bootstrap.servers": brokers, "group.id": "python"})
    consumer.assign([TopicPartition(topic, 0, 0) for topic in readers])
    for m in consumer.consume(count * len(readers), 60):
        value = readers[m.topic()](m.value(), Context(m.topic(), "value", m.headers()))
        text = json.dumps(value, default=plain, ensure_ascii=False, separators=(",", ":"))
        print(m.topic(), m.offset(), avro(m.key(), Context(m.topic(), "key")), text)
    consumer.close()


{"write": write, "read": read}[action](json.loads(argument))
