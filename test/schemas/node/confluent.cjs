// Confluent's serializers for JavaScript.
const { readFileSync } = require("node:fs");
const pb = require("@bufbuild/protobuf");
const { FileDescriptorSetSchema } = require("@bufbuild/protobuf/wkt");
const sr = require("@confluentinc/schemaregistry");
const { url, descriptors, text, run } = require("./jobs.cjs");

const registry = new sr.SchemaRegistryClient({ baseURLs: [url] });
const types = pb.createFileRegistry(pb.fromBinary(FileDescriptorSetSchema, readFileSync(descriptors)));
const { KEY, VALUE } = sr.SerdeType;

async function registerOrder(topic, schemaType, suffix, name) {
  await registry.register(name, { schemaType, schema: text(`address.${suffix}`) });
  const references = [{ name, subject: name, version: 1 }];
  await registry.register(`${topic}-value`, { schemaType, schema: text(`order.${suffix}`), references });
}

// serializer returns the job's serializer, and the value in the form that it takes.
async function serializer({ topic, format, message, value }, framing) {
  const latest = { ...framing, useLatestVersion: true };
  switch (format) {
    case "avro":
      await registerOrder(topic, "AVRO", "avsc", "shop.Address");
      return [new sr.AvroSerializer(registry, VALUE, latest), { ...value, at: Date.parse(value.at) }];
    case "json":
      await registerOrder(topic, "JSON", "json", "address.json");
      return [new sr.JsonSerializer(registry, VALUE, { ...latest, validate: true }), value];
    case "protobuf": {
      const config = { ...framing, autoRegisterSchemas: true, registry: types };
      return [new sr.ProtobufSerializer(registry, VALUE, config), pb.fromJson(types.getMessage(message), value)];
    }
  }
}

async function encode(job) {
  const framing = job.framing === "guid" ? { schemaIdSerializer: sr.HeaderSchemaIdSerializer } : {};
  await registry.register(`${job.topic}-key`, { schemaType: "AVRO", schema: text("customer.avsc") });
  const keys = new sr.AvroSerializer(registry, KEY, { ...framing, useLatestVersion: true });
  const [values, value] = await serializer(job, framing);
  const headers = {};
  return {
    key: await keys.serialize(job.topic, job.key, headers),
    value: await values.serialize(job.topic, value, headers),
    headers,
  };
}

async function decode({ topic, format, message }, { key, value, headers }) {
  const [values, plain] = {
    avro: [new sr.AvroDeserializer(registry, VALUE, {}), (v) => ({ ...v, at: new Date(v.at) })],
    json: [new sr.JsonDeserializer(registry, VALUE, { validate: true }), (v) => v],
    protobuf: [new sr.ProtobufDeserializer(registry, VALUE, {}), (v) => pb.toJson(types.getMessage(message), v)],
  }[format];
  return {
    key: await new sr.AvroDeserializer(registry, KEY, {}).deserialize(topic, key, headers),
    value: plain(await values.deserialize(topic, value, headers)),
  };
}

run(encode, decode);
