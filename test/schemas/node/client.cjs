// client.cjs BROKERS REGISTRY DESCRIPTORS write ORDER | read COUNT
// Writes an order to a topic for each format, or prints the first records of each as JSON.
const { readFileSync } = require("node:fs");
const pb = require("@bufbuild/protobuf");
const { FileDescriptorSetSchema } = require("@bufbuild/protobuf/wkt");
const sr = require("@confluentinc/schemaregistry");
const { Kafka, logLevel } = require("kafkajs");

// Apicurio fails at ?format=serialized. Without it, it returns the descriptors as they were registered.
class Apicurio extends sr.SchemaRegistryClient {
  getBySubjectAndId = (subject, id) => super.getBySubjectAndId(subject, id);
  getSchemaMetadata = (subject, version, deleted) => super.getSchemaMetadata(subject, version, deleted);
}

const [brokers, url, descriptors, action, argument] = process.argv.slice(2);
const kafka = new Kafka({ brokers: brokers.split(","), logLevel: logLevel.NOTHING });
const registry = new Apicurio({ baseURLs: [url] });
const types = pb.createFileRegistry(pb.fromBinary(FileDescriptorSetSchema, readFileSync(descriptors)));
const Order = types.getMessage("shop.Order");
const { KEY, VALUE } = sr.SerdeType;
const byTopic = { subjectNameStrategyType: "TOPIC" };
const latest = { ...byTopic, useLatestVersion: true };

async function register(topic, schemaType, suffix, name) {
  const text = (file) => readFileSync(`testdata/${file}.${suffix}`, "utf8");
  const subject = `node/${name}`;
  await registry.register(subject, { schemaType, schema: text("address") });
  const references = [{ name, subject, version: 1 }];
  await registry.register(`${topic}-value`, { schemaType, schema: text("order"), references });
}

async function write(order) {
  await register("node-avro", "AVRO", "avsc", "shop.Address");
  await register("node-json", "JSON", "json", "address.json");
  const protobuf = { ...byTopic, autoRegisterSchemas: true, registry: types };
  const producer = kafka.producer();
  await producer.connect();
  for (const [topic, serializer, value] of [
    ["node-avro", new sr.AvroSerializer(registry, VALUE, latest), { ...order, at: Date.parse(order.at) }],
    ["node-protobuf", new sr.ProtobufSerializer(registry, VALUE, protobuf), pb.fromJson(Order, order)],
    ["node-json", new sr.JsonSerializer(registry, VALUE, { ...latest, validate: true }), order],
  ]) {
    await registry.register(`${topic}-key`, { schemaType: "AVRO", schema: '"string"' });
    const key = await new sr.AvroSerializer(registry, KEY, latest).serialize(topic, "ada");
    await producer.send({ topic, messages: [{ key, value: await serializer.serialize(topic, value) }] });
  }
  await producer.disconnect();
}

async function read(count) {
  const keys = new sr.AvroDeserializer(registry, KEY, byTopic);
  const readers = {
    "node-avro": [new sr.AvroDeserializer(registry, VALUE, byTopic), (v) => ({ ...v, at: new Date(v.at) })],
    "node-protobuf": [new sr.ProtobufDeserializer(registry, VALUE, byTopic), (v) => pb.toJson(Order, v)],
    "node-json": [new sr.JsonDeserializer(registry, VALUE, { ...byTopic, validate: true }), (v) => v],
  };
  const topics = Object.keys(readers);
  const consumer = kafka.consumer({ groupId: "node", maxWaitTimeInMs: 100 });
  await consumer.subscribe({ topics, fromBeginning: true });
  const records = [];
  await new Promise((done) =>
    consumer.run({ eachMessage: async (record) => records.push(record) === count * topics.length && done() }),
  );
  await consumer.disconnect();
  for (const { topic, message } of records) {
    const [deserializer, plain] = readers[topic];
    const value = plain(await deserializer.deserialize(topic, message.value));
    console.log(topic, message.offset, await keys.deserialize(topic, message.key), JSON.stringify(value));
  }
}

({ write, read })[action](JSON.parse(argument));
