"""A fair queue: a wholesaler wants 200 shipping labels, and then two customers want one each.

`labels.py order` sends them, and `labels.py print` works them off. Each message names its customer in
MessageGroupId. The customers take turns, so nobody waits for the wholesaler's backlog.
"""

import sys

from shop import connect

sqs = connect()
# A queue that a client of SQS creates is fair. Others need `balsa queue create --fair`.
url = sqs.create_queue(QueueName="labels")["QueueUrl"]

if sys.argv[1:] == ["order"]:
    for customer, labels in ("wholesaler", 200), ("ada", 1), ("grace", 1):
        for number in range(1, labels + 1):
            sqs.send_message(QueueUrl=url, MessageBody=f"label {number} for {customer}", MessageGroupId=customer)
elif sys.argv[1:] == ["print"]:
    while messages := sqs.receive_message(QueueUrl=url, WaitTimeSeconds=1).get("Messages"):
        print(messages[0]["Body"], flush=True)
        sqs.delete_message(QueueUrl=url, ReceiptHandle=messages[0]["ReceiptHandle"])
else:
    sys.exit("usage: labels.py order|print")
