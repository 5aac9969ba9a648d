"""pika and boto3 share one queue. The argument is the URL of a node's SQS port."""

import boto3
import pika

from suite import ARGUMENT, connect, expect, receive, step, unique

sqs = boto3.client("sqs", endpoint_url=ARGUMENT, region_name="eu", aws_access_key_id="-", aws_secret_access_key="-")
queue = unique("mixed")

with connect(0) as channel:
    with step("mixed: pika publishes, boto3 receives"):
        channel.queue_declare(queue, durable=True)
        channel.confirm_delivery()
        channel.basic_publish("", queue, "grüße", pika.BasicProperties(headers={"sender": "pika"}))
        url = sqs.get_queue_url(QueueName=queue)["QueueUrl"]
        [message] = sqs.receive_message(QueueUrl=url, WaitTimeSeconds=20, MessageAttributeNames=["All"])["Messages"]
        expect((message["Body"], message["MessageAttributes"]["sender"]["StringValue"]), ("grüße", "pika"))
        sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])

    with step("mixed: boto3 sends, pika consumes"):
        attributes = {"sender": {"DataType": "String", "StringValue": "boto3"}}
        sqs.send_message(QueueUrl=url, MessageBody="zurück", MessageAttributes=attributes)
        _, properties, body = receive(channel, queue)
        expect((body.decode(), properties.headers["sender"]), ("zurück", "boto3"))
        channel.queue_delete(queue)
