"""Confluent's serializers for Python. The package comment in ../doc.go describes the arguments."""

import faulthandler
import json
import sys
from datetime import datetime
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import (
    Schema,
    SchemaReference,
    SchemaRegistryClient,
    header_schema_id_serializer,
)
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import SerializationContext as Context
from google.protobuf import descriptor_pb2, json_format, message_factory

faulthandler.dump_traceback_later(150)  # shows where it hangs, before the test ends it
brokers, url, descriptors, action = sys.argv[1:]
# Apicurio may never finish an answer. The client repeats a request only after a timeout, and has none by default.
registry = SchemaRegistryClient({"url": url, "timeout": 20 if "/apis/ccompat/" in url else None})
messages = message_factory.GetMessages(descriptor_pb2.FileDescriptorSet.FromString(Path(descriptors).read_bytes()).file)


def text(file):
    return Path("testdata", file).read_text()


def order_schema(kind, suffix, reference):
    registry.register_schema(reference, Schema(text(f"address.{suffix}"), kind))
    return Schema(text(f"order.{suffix}"), kind, [SchemaReference(reference, reference, 1)])


def serializer(job, conf):
    """Returns the job's serializer, and the value in the form that it takes."""
    value = job["value"]
    match job["format"]:
        case "avro":
            schema = order_schema("AVRO", "avsc", "shop.Address")
            return AvroSerializer(registry, schema, conf=conf), {**value, "at": datetime.fromisoformat(value["at"])}
        case "json":
            return JSONSerializer(order_schema("JSON", "json", "address.json"), registry, conf=conf), value
        case "protobuf":
            message = messages[job["message"]]
            return ProtobufSerializer(message, registry, conf), json_format.ParseDict(value, message())


def write(jobs):
    producer = Producer({"bootstrap.servers": brokers})
    for job in jobs:
        topic, headers = job["topic"], []
        conf = {"schema.id.serializer": header_schema_id_serializer} if job["framing"] == "guid" else {}
        key = AvroSerializer(registry, text("customer.avsc"), conf=conf)(job["key"], Context(topic, "key", headers))
        serialize, value = serializer(job, conf)
        producer.produce(topic, serialize(value, Context(topic, "value", headers)), key, headers=headers)
    assert producer.flush(60) == 0


def deserializer(job):
    match job["format"]:
        case "avro":
            return AvroDeserializer(registry)
        case "json":
            return JSONDeserializer(None, schema_registry_client=registry)
        case "protobuf":
            return ProtobufDeserializer(messages[job["message"]], schema_registry_client=registry)


def plain(value):
    if isinstance(value, datetime):
        return value.isoformat(timespec="milliseconds").replace("+00:00", "Z")
    return json_format.MessageToDict(value)


def read(jobs):
    jobs = {job["topic"]: job for job in jobs}
    consumer = Consumer({"bootstrap.servers": brokers, "group.id": "python"})
    consumer.assign([TopicPartition(topic, 0, 0) for topic in jobs])
    for m in consumer.consume(len(jobs), 60):
        result = {"topic": (topic := m.topic())}
        try:
            result["key"] = AvroDeserializer(registry)(m.key(), Context(topic, "key", m.headers()))
            result["value"] = deserializer(jobs[topic])(m.value(), Context(topic, "value", m.headers()))
        except Exception as error:
            result["error"] = repr(error)
        print(json.dumps(result, default=plain))
    consumer.close()


{"write": write, "read": read}[action](json.load(sys.stdin))
