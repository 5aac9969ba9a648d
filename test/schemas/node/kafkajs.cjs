// The registry client of kafkajs.
const { SchemaRegistry, SchemaType } = require("@kafkajs/confluent-schema-registry");
const { url, text, run } = require("./jobs.cjs");

const registry = new SchemaRegistry({ host: url });
const formats = {
  avro: { type: SchemaType.AVRO, file: "order.avsc", name: "shop.Address", address: "address.avsc" },
  json: { type: SchemaType.JSON, file: "order.json", name: "address.json", address: "address.json" },
  protobuf: {
    type: SchemaType.PROTOBUF,
    file: "shop/parcel.proto",
    name: "shop/address.proto",
    address: "shop/address.proto",
  },
};

async function encode({ topic, format, key, value }) {
  const { type, file, name, address } = formats[format];
  await registry.register({ type, schema: text(address) }, { subject: name });
  const references = [{ name, subject: name, version: 1 }];
  await registry.register({ type, schema: text(file), references }, { subject: `${topic}-value` });
  const customer = { type: SchemaType.AVRO, schema: text("customer.avsc") };
  await registry.register(customer, { subject: `${topic}-key` });
  if (format === "avro") value = { ...value, at: Date.parse(value.at) };
  return {
    key: await registry.encode(await registry.getRegistryIdBySchema(`${topic}-key`, customer), key),
    value: await registry.encode(await registry.getLatestSchemaId(`${topic}-value`), value),
  };
}

async function decode({ format }, record) {
  const value = await registry.decode(record.value);
  return {
    key: await registry.decode(record.key),
    value: format === "avro" ? { ...value, at: new Date(value.at) } : value,
  };
}

run(encode, decode);
