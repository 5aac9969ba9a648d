// A day of a worker, as in python/day.py, with the AWS SDK for JavaScript. The SDK checks the checksums of bodies.
//   node day.mjs URL...
import assert from 'node:assert/strict'
import { setTimeout } from 'node:timers/promises'
import * as sdk from '@aws-sdk/client-sqs'

const urls = process.argv.slice(2)
const connect = (i) => {
  const client = new sdk.SQSClient({
    endpoint: urls[i % urls.length],
    region: 'us-east-1',
    credentials: { accessKeyId: 'any', secretAccessKey: 'any' },
  })
  return (action, request) => client.send(new sdk[`${action}Command`](request))
}
const [sender, worker, admin] = [0, 1, 2].map(connect)

// receive waits for one message.
async function receive(QueueUrl) {
  const got = await worker('ReceiveMessage', {
    QueueUrl, WaitTimeSeconds: 20, MessageSystemAttributeNames: ['All'], MessageAttributeNames: ['All'],
  })
  assert.equal(got.Messages?.length, 1)
  return got.Messages[0]
}

// moved waits for the end of a move task, and returns it.
async function moved(SourceArn) {
  for (;;) {
    const [task] = (await admin('ListMessageMoveTasks', { SourceArn })).Results
    if (task.Status !== 'RUNNING') return task
    await setTimeout(100)
  }
}

async function day() {
  const letters = (await admin('CreateQueue', { QueueName: 'node-letters' })).QueueUrl
  const { Attributes } = await admin('GetQueueAttributes', { QueueUrl: letters, AttributeNames: ['QueueArn'] })
  const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: Attributes.QueueArn, maxReceiveCount: 1 })
  const { QueueUrl } = await admin('CreateQueue', { QueueName: 'node-day', Attributes: { RedrivePolicy }, tags: { team: 'a b' } })
  assert.equal((await worker('ListQueueTags', { QueueUrl })).Tags.team, 'a b')

  const MessageAttributes = {
    kind: { DataType: 'String', StringValue: 'größe & <b>' },
    size: { DataType: 'Number.int', StringValue: '12' },
    raw: { DataType: 'Binary', BinaryValue: Uint8Array.from({ length: 256 }, (_, i) => i) },
  }
  const sent = await sender('SendMessage', { QueueUrl, MessageBody: 'first 😀', MessageAttributes })
  const message = await receive(QueueUrl)
  assert.equal(message.Body, 'first 😀')
  assert.equal(message.MessageId, sent.MessageId)
  assert.equal(message.MD5OfMessageAttributes, sent.MD5OfMessageAttributes)
  assert.deepEqual(message.MessageAttributes, MessageAttributes)
  assert.equal(message.Attributes.ApproximateReceiveCount, '1')

  // Released, it is a dead letter, which a task moves back.
  await worker('ChangeMessageVisibility', { QueueUrl, ReceiptHandle: message.ReceiptHandle, VisibilityTimeout: 0 })
  const letter = await receive(letters)
  assert.equal(letter.Body, 'first 😀')
  await worker('ChangeMessageVisibility', { QueueUrl: letters, ReceiptHandle: letter.ReceiptHandle, VisibilityTimeout: 0 })
  await admin('StartMessageMoveTask', { SourceArn: Attributes.QueueArn })
  await worker('DeleteMessage', { QueueUrl, ReceiptHandle: (await receive(QueueUrl)).ReceiptHandle })
  assert.equal((await moved(Attributes.QueueArn)).Status, 'COMPLETED')

  const Entries = Array.from({ length: 10 }, (_, i) => ({ Id: `${i}`, MessageBody: `${i}` }))
  assert.equal((await sender('SendMessageBatch', { QueueUrl, Entries })).Successful.length, 10)
  const bodies = new Set()
  while (bodies.size < 10) {
    const { Messages } = await worker('ReceiveMessage', { QueueUrl, MaxNumberOfMessages: 10, WaitTimeSeconds: 20 })
    for (const m of Messages) bodies.add(m.Body)
    const done = Messages.map((m) => ({ Id: m.MessageId, ReceiptHandle: m.ReceiptHandle }))
    assert.equal((await worker('DeleteMessageBatch', { QueueUrl, Entries: done })).Successful.length, done.length)
  }

  await admin('DeleteQueue', { QueueUrl })
  await admin('DeleteQueue', { QueueUrl: letters })
  await assert.rejects(sender('GetQueueUrl', { QueueName: 'node-day' }), sdk.QueueDoesNotExist)
}

// fifo sends two messages of a group, the first of them again to another node, and receives both in order.
async function fifo() {
  const { QueueUrl } = await admin('CreateQueue', { QueueName: 'node.fifo', Attributes: { FifoQueue: 'true' } })
  const send = (client, body) =>
    client('SendMessage', { QueueUrl, MessageBody: body, MessageGroupId: 'g', MessageDeduplicationId: body })
  const sent = [await send(sender, 'first'), await send(sender, 'next')]
  assert.equal((await send(admin, 'first')).SequenceNumber, sent[0].SequenceNumber)
  for (const { MessageId, SequenceNumber } of sent) {
    const message = await receive(QueueUrl)
    assert.deepEqual([message.MessageId, message.Attributes.SequenceNumber], [MessageId, SequenceNumber])
    await worker('DeleteMessage', { QueueUrl, ReceiptHandle: message.ReceiptHandle })
  }
  await admin('DeleteQueue', { QueueUrl })
}

try {
  await day()
  await fifo()
  console.log('PASS node day')
} catch (e) {
  console.log(`FAIL node day: ${e.name}: ${e.message.replaceAll('\n', ' ')}`)
  process.exitCode = 1
}
