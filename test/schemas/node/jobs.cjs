// The common part of both clients. The package comment in ../doc.go describes the arguments.
const { readFileSync } = require("node:fs");
const { Kafka, logLevel } = require("kafkajs");

const [brokers, url, descriptors, action] = process.argv.slice(2);
const kafka = new Kafka({ brokers: brokers.split(","), logLevel: logLevel.NOTHING });
const text = (file) => readFileSync(`testdata/${file}`, "utf8");

async function write(jobs, encode) {
  const producer = kafka.producer();
  await producer.connect();
  for (const job of jobs) await producer.send({ topic: job.topic, messages: [await encode(job)] });
  await producer.disconnect();
}

async function read(jobs, decode) {
  const consumer = kafka.consumer({ groupId: crypto.randomUUID(), maxWaitTimeInMs: 100 });
  await consumer.subscribe({ topics: jobs.map((job) => job.topic), fromBeginning: true });
  const messages = new Map();
  await new Promise((done) =>
    consumer.run({ eachMessage: async (m) => messages.set(m.topic, m.message).size === jobs.length && done() }),
  );
  await consumer.disconnect();
  for (const job of jobs) {
    const result = await decode(job, messages.get(job.topic)).catch((error) => ({ error: String(error) }));
    console.log(JSON.stringify({ topic: job.topic, ...result }));
  }
}

// run takes a function that makes a job's record, and one that returns a record's key and value.
function run(encode, decode) {
  const jobs = JSON.parse(readFileSync(0, "utf8"));
  return action === "write" ? write(jobs, encode) : read(jobs, decode);
}

module.exports = { url, descriptors, text, run };
