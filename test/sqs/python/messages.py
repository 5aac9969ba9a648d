"""The rows of the table about messages, and about faults that many actions share."""

from table import (
    BAD_ID, BAD_RECEIPT, BAD_TEXT, BAD_VALUE, EMPTY, INVALID, JOBS, MISSING, NOT_HELD, NO_QUEUE, OK, Ours, SAME_ID,
    TOO_LONG, TOO_MANY, entries, text,
)

# The actions that need a queue, with the rest of a valid request.
ON_A_QUEUE = {
    "DeleteQueue": {},
    "PurgeQueue": {},
    "GetQueueAttributes": {"AttributeNames": ["All"]},
    "SetQueueAttributes": {"Attributes": {"VisibilityTimeout": "30"}},
    "SendMessage": {"MessageBody": "x"},
    "SendMessageBatch": {"Entries": entries(1, MessageBody="x")},
    "ReceiveMessage": {},
    "DeleteMessage": {"ReceiptHandle": "${receipt:held}"},
    "DeleteMessageBatch": {"Entries": entries(1, ReceiptHandle="${receipt:held}")},
    "ChangeMessageVisibility": {"ReceiptHandle": "${receipt:held}", "VisibilityTimeout": 1},
    "ChangeMessageVisibilityBatch": {"Entries": entries(1, ReceiptHandle="${receipt:held}", VisibilityTimeout=1)},
    "ListDeadLetterSourceQueues": {},
    "TagQueue": {"Tags": {"a": "b"}},
    "UntagQueue": {"TagKeys": ["a"]},
    "ListQueueTags": {},
}

# The batches, with the fields of an entry besides its id.
BATCHES = {
    "SendMessageBatch": {"MessageBody": "x"},
    "DeleteMessageBatch": {"ReceiptHandle": "${receipt:deleted}"},
    "ChangeMessageVisibilityBatch": {"ReceiptHandle": "${receipt:held}", "VisibilityTimeout": 30},
}


def faults_of_all():
    for action, rest in ON_A_QUEUE.items():
        yield action, "no such queue", {"QueueUrl": "${url:none}"} | rest, NO_QUEUE
    for action, rest in ON_A_QUEUE.items():
        yield action, "no queue named", rest, MISSING
    for action, fields in BATCHES.items():
        yield action, "no entries", JOBS | {"Entries": []}, EMPTY
        yield action, "11 entries", JOBS | {"Entries": entries(11, **fields)}, TOO_MANY
        yield action, "two entries with one id", JOBS | {"Entries": entries(1, **fields) * 2}, SAME_ID
        for why, id in ("empty", ""), ("with a colon", "a:b"), ("of 81 letters", "i" * 81):
            yield action, f"an id that is {why}", JOBS | {"Entries": [{"Id": id} | fields]}, BAD_ID
        yield action, "an id of 80 letters", JOBS | {"Entries": [{"Id": "i" * 80} | fields]}, {"Successful": [{"Id": "i" * 80}]}


def limits():
    """Numbers at their limits, and one beyond."""
    for name, least, most in (
        ("VisibilityTimeout", 0, 43200), ("MessageRetentionPeriod", 60, 1209600), ("DelaySeconds", 0, 900),
        ("ReceiveMessageWaitTimeSeconds", 0, 20), ("MaximumMessageSize", 1024, 1048576),
    ):
        for value in least, most, least - 1, most + 1, "many":
            answer = OK if value in (least, most) else BAD_VALUE
            yield "SetQueueAttributes", f"{name}={value}", {"QueueUrl": "${url:spare}", "Attributes": {name: str(value)}}, answer
    for name, least, most in ("MaxNumberOfMessages", 1, 10), ("WaitTimeSeconds", 0, 20), ("VisibilityTimeout", 0, 43200):
        for value in least, least - 1, most + 1:
            yield "ReceiveMessage", f"{name}={value}", {"QueueUrl": "${url:empty}", name: value}, OK if value == least else INVALID
    for value, answer in (0, OK), (900, OK), (-1, INVALID), (901, INVALID):
        yield "SendMessage", f"DelaySeconds={value}", JOBS | {"MessageBody": "x", "DelaySeconds": value}, answer
    for value, answer in (0, OK), (43200, OK), (-1, INVALID), (43201, INVALID):
        request = JOBS | {"ReceiptHandle": "${receipt:held}", "VisibilityTimeout": value}
        yield "ChangeMessageVisibility", f"VisibilityTimeout={value}", request, answer


def bodies_and_attributes():
    """Message bodies and message attributes."""

    def send(case, answer, body="x", **more):
        return "SendMessage", case, JOBS | {"MessageBody": body} | more, answer

    def attribute(case, answer, name="a", value=text("b")):
        return send(f"attribute {case}", answer, MessageAttributes={name: value})

    yield send("hello", {"MD5OfMessageBody": "5d41402abc4b2a76b9719d911017c592"}, "hello")
    yield send("every kind of space", OK, "\t\n\r ")
    yield send("characters of many languages", OK, "größe 大きさ 😀")
    yield send("no body", MISSING, "")
    yield send("a NUL character", BAD_TEXT, "a\0b")
    yield send("a character that XML lacks", BAD_TEXT, "a\ufffeb")
    yield send("a mebibyte", OK, "x" * 1048576)
    yield send("a byte more", INVALID, "x" * 1048577)
    yield send("body and attributes that are too long together", INVALID, "x" * 1048576, MessageAttributes={"a": text("b")})
    yield "SendMessage", "longer than the queue allows", {"QueueUrl": "${url:small}", "MessageBody": "x" * 1025}, INVALID
    yield "SendMessage", "as long as the queue allows", {"QueueUrl": "${url:small}", "MessageBody": "x" * 1024}, OK
    yield attribute("with a dot", OK, "a.b-c_d")
    yield attribute("with letters of other languages", OK, "attr.1øßä")
    yield attribute("without a value", INVALID, value=text(""))
    yield attribute("without a type", INVALID, value={"StringValue": "b"})
    yield attribute("of an unknown type", INVALID, value=text("b", "Text"))
    yield attribute("with a type of its own", OK, value=text("b", "String.colour"))
    yield attribute("that is a number", OK, value=text("-1.5e3", "Number"))
    yield attribute("that should be a number", INVALID, value=text("one", "Number"))
    yield attribute("of bytes", OK, value={"DataType": "Binary", "BinaryValue": b"\0\xff"})
    yield attribute("of bytes, with a text", INVALID, value=text("b", "Binary"))
    for name in "a b", "a!", ".a", "a.", "a..b", "AWS.a", "amazon.a", "n" * 257:
        yield attribute(f"named {name[:9]!r}", INVALID, name)
    yield send("11 attributes", INVALID, MessageAttributes={f"a{i}": text("b") for i in range(11)})
    yield send("10 attributes", OK, MessageAttributes={f"a{i}": text("b") for i in range(10)})
    yield send("a system attribute", OK, MessageSystemAttributes={"AWSTraceHeader": text("Root=1-2")})
    yield send("an unknown system attribute", INVALID, MessageSystemAttributes={"Other": text("b")})
    for why, group in ("with a space", "a b"), ("of 129 letters", "g" * 129):
        yield send(f"a group {why}", INVALID, MessageGroupId=group)
    yield send("a group, for a fair share", OK, MessageGroupId="customer-1")


def batches():
    def batch(case, answer, *messages, queue="jobs"):
        request = {"QueueUrl": f"${{url:{queue}}}", "Entries": [{"Id": str(i)} | m for i, m in enumerate(messages)]}
        return "SendMessageBatch", case, request, answer

    failed = {"Successful": [{"Id": "0"}], "Failed": [{"Id": "1", "Code": INVALID, "SenderFault": True}]}
    good, half = {"MessageBody": "x"}, {"MessageBody": "x" * 524289}
    yield batch("more than a mebibyte", TOO_LONG, half, half)
    yield batch("one too long for the queue", failed, good, {"MessageBody": "x" * 1025}, queue="small")
    yield batch("one with a wrong delay", failed, good, good | {"DelaySeconds": 901})
    mixed = [{"Id": "good", "ReceiptHandle": "${receipt:held}"}, {"Id": "bad", "ReceiptHandle": "garbage"}]
    answer = {"Successful": [{"Id": "good"}], "Failed": [{"Id": "bad", "Code": BAD_RECEIPT, "SenderFault": True}]}
    yield "DeleteMessageBatch", "one receipt is garbage", JOBS | {"Entries": mixed}, answer
    yield "ChangeMessageVisibilityBatch", "one receipt is garbage", JOBS | {"Entries": [e | {"VisibilityTimeout": 9} for e in mixed]}, answer


def receipts():
    late = Ours(NOT_HELD, "another worker may have it by now; SQS's reference names this error, AWS answers otherwise")
    for state, deleted, changed in (
        ("held", OK, OK), ("deleted", OK, late), ("released", OK, late),
        ("other", BAD_RECEIPT, BAD_RECEIPT),
    ):
        receipt = JOBS | {"ReceiptHandle": f"${{receipt:{state}}}"}
        yield "DeleteMessage", f"receipt: {state}", receipt, deleted
        yield "ChangeMessageVisibility", f"receipt: {state}", receipt | {"VisibilityTimeout": 42}, changed
    yield "DeleteMessage", "receipt: garbage", JOBS | {"ReceiptHandle": "garbage"}, BAD_RECEIPT
    yield "ChangeMessageVisibility", "receipt: garbage", JOBS | {"ReceiptHandle": "garbage", "VisibilityTimeout": 1}, BAD_RECEIPT
    yield "DeleteMessage", "no receipt", JOBS, MISSING
    yield "ChangeMessageVisibility", "no receipt", JOBS | {"VisibilityTimeout": 1}, MISSING
    yield "ChangeMessageVisibility", "no time", JOBS | {"ReceiptHandle": "${receipt:held}"}, MISSING


def rows():
    for part in faults_of_all, limits, bodies_and_attributes, batches, receipts:
        yield from part()
