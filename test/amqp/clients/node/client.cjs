// amqplib, with its promise API: client.cjs check|load HOST:PORT...
const assert = require('node:assert/strict');
const { once } = require('node:events');
const { setTimeout: sleep } = require('node:timers/promises');
const amqp = require('amqplib');

const [mode, ...addresses] = process.argv.slice(2);
const url = (node) => `amqp://guest:guest@${addresses[node % addresses.length]}`;
const receive = (channel, queue) => new Promise((resolve, reject) => channel.consume(queue, resolve).catch(reject));

async function check() {
  const [one, other] = await Promise.all([amqp.connect(url(0)), amqp.connect(url(1))]);
  const sender = await one.createConfirmChannel();
  const receiver = await other.createChannel();
  const dead = await receiver.assertQueue('', { exclusive: true });
  const options = { exclusive: true, deadLetterExchange: '', deadLetterRoutingKey: dead.queue };
  const { queue } = await receiver.assertQueue('', options);

  await receiver.bindQueue(queue, 'amq.headers', '', { 'x-match': 'all', kind: 'scan', pages: 3 });
  const headers = { kind: 'scan', pages: 3, nested: { list: [1.5, true, 'a'] } };
  const body = Buffer.alloc(300_000, 'several frames');
  sender.publish('amq.headers', '', Buffer.from('no match'), { headers: { kind: 'scan' } });
  sender.publish('amq.headers', '', body, { headers });
  await sender.waitForConfirms();
  const message = await receive(receiver, queue);
  assert.deepEqual(message.properties.headers, headers);
  assert.ok(message.content.equals(body));
  console.log('PASS amqplib: a headers exchange, nested headers and a large body');

  receiver.nack(message, false, false);
  const [death] = (await receive(receiver, dead.queue)).properties.headers['x-death'];
  assert.deepEqual([death.reason, death.queue, death.count], ['rejected', queue, 1]);
  console.log('PASS amqplib: a rejected message becomes a dead letter');

  await Promise.all([once(sender, 'error'), assert.rejects(sender.checkQueue(queue), { code: 405 })]);
  await Promise.all([one.close(), other.close()]);
  console.log('PASS amqplib: an exclusive queue refuses another connection');
}

async function load() {
  const name = 'load-amqplib';
  let current;
  async function setup(model) {
    const channel = await model.createConfirmChannel();
    channel.on('error', console.error);
    const { queue } = await channel.assertQueue('', { exclusive: true });
    await channel.bindQueue(queue, 'amq.direct', name);
    await channel.prefetch(10);
    await channel.consume(name, (message) => {
      console.log(`received ${message.content}`);
      channel.ack(message);
    });
    current = channel;
  }
  const connection = await amqp.connect(url(0), { recovery: { maxDelay: 1000, setup } });
  connection.on('error', console.error);
  for (let number = 0; ; number++) {
    const confirmed = (error) => (error ? console.error(error.message) : console.log(`confirmed ${number}`));
    try {
      current.publish(name, '', Buffer.from(`${number}`), { persistent: true }, confirmed);
    } catch (error) {
      confirmed(error);
    }
    await sleep(20);
  }
}

if (mode === 'load') {
  load();
} else {
  setTimeout(() => assert.fail('the check hangs'), 90_000).unref();
  check();
}
