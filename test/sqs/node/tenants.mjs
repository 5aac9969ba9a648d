// The roles of python/tenants.py, with the AWS SDK for JavaScript.
//   node tenants.mjs URL QUEUE quiet TENANTS | burst MESSAGES | work WORKERS MS
import { setTimeout } from 'node:timers/promises'
import { SQS } from '@aws-sdk/client-sqs'

const [endpoint, QueueName, role, ...numbers] = process.argv.slice(2)
const sqs = new SQS({ endpoint, region: 'us-east-1', credentials: { accessKeyId: 'any', secretAccessKey: 'any' } })
const { QueueUrl } = await sqs.createQueue({ QueueName })
const senders = 4

const now = () => Math.round((performance.timeOrigin + performance.now()) * 1000)
const atOnce = (length, task) => Promise.all(Array.from({ length }, (_, i) => task(i)))

function quiet(tenants) {
  const began = performance.now()
  return atOnce(senders, async (first) => {
    for (let n = first; ; n += senders) {
      await setTimeout(Math.max(0, began + (1000 * n) / tenants - performance.now()))
      const sent = now()
      console.log(`sent ${sent}`)
      await sqs.sendMessage({ QueueUrl, MessageBody: `${sent}`, MessageGroupId: `tenant-${n % tenants}` })
    }
  })
}

function burst(messages) {
  const entries = Array.from({ length: 10 }, (_, i) => ({ Id: `${i}`, MessageBody: '0', MessageGroupId: 'noisy' }))
  return atOnce(senders, async (first) => {
    for (let n = 10 * first; n < messages; n += 10 * senders) {
      const { Failed } = await sqs.sendMessageBatch({ QueueUrl, Entries: entries.slice(0, messages - n) })
      if (Failed?.length) throw new Error(JSON.stringify(Failed))
    }
  })
}

function work(workers, milliseconds) {
  return atOnce(workers, async () => {
    for (;;) {
      const { Messages = [] } = await sqs.receiveMessage({ QueueUrl, WaitTimeSeconds: 20 })
      for (const { Body, ReceiptHandle } of Messages) {
        console.log(`got ${Body} ${now()}`)
        await setTimeout(milliseconds)
        await sqs.deleteMessage({ QueueUrl, ReceiptHandle })
      }
    }
  })
}

await { quiet, burst, work }[role](...numbers.map(Number))
