package balsa;

import java.net.URI;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.IntStream;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.core.SdkBytes;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.sqs.SqsClient;
import software.amazon.awssdk.services.sqs.model.DeleteMessageBatchRequestEntry;
import software.amazon.awssdk.services.sqs.model.Message;
import software.amazon.awssdk.services.sqs.model.MessageAttributeValue;
import software.amazon.awssdk.services.sqs.model.MessageSystemAttributeName;
import software.amazon.awssdk.services.sqs.model.QueueAttributeName;
import software.amazon.awssdk.services.sqs.model.QueueDoesNotExistException;
import software.amazon.awssdk.services.sqs.model.SendMessageBatchRequestEntry;
import software.amazon.awssdk.services.sqs.model.SendMessageResponse;

/**
 * A day of a worker, as in python/day.py, with the AWS SDK for Java. The SDK checks the checksums of bodies and of
 * attributes. Arguments: the nodes' URLs.
 */
public final class Day {
    private final SqsClient sender, worker, admin;

    private Day(String[] urls) {
        sender = connect(urls[0]);
        worker = connect(urls[1 % urls.length]);
        admin = connect(urls[2 % urls.length]);
    }

    public static void main(String[] urls) {
        try {
            Day day = new Day(urls);
            day.run();
            day.fifo();
            System.out.println("PASS java day");
        } catch (Exception | AssertionError e) {
            System.out.println("FAIL java day: " + e);
            e.printStackTrace();
            System.exit(1);
        }
    }

    private static SqsClient connect(String url) {
        return SqsClient.builder().endpointOverride(URI.create(url)).region(Region.US_EAST_1)
            .credentialsProvider(StaticCredentialsProvider.create(AwsBasicCredentials.create("any", "any"))).build();
    }

    private static void expect(String what, Object got, Object want) {
        if (!Objects.equals(got, want)) throw new AssertionError(what + ": got " + got + ", want " + want);
    }

    private Message receive(String queue) {
        List<Message> got = worker.receiveMessage(r -> r.queueUrl(queue).waitTimeSeconds(20).messageAttributeNames("All")
            .messageSystemAttributeNames(MessageSystemAttributeName.ALL)).messages();
        expect("messages", got.size(), 1);
        return got.get(0);
    }

    private void giveBack(String queue, Message message) {
        worker.changeMessageVisibility(r -> r.queueUrl(queue).receiptHandle(message.receiptHandle()).visibilityTimeout(0));
    }

    /** Waits for the end of a move task, and returns its status. */
    private String moved(String arn) throws InterruptedException {
        for (;;) {
            String status = admin.listMessageMoveTasks(r -> r.sourceArn(arn)).results().get(0).status();
            if (!status.equals("RUNNING")) return status;
            Thread.sleep(100);
        }
    }

    private void run() throws InterruptedException {
        String letters = admin.createQueue(r -> r.queueName("java-letters")).queueUrl();
        String arn = admin.getQueueAttributes(r -> r.queueUrl(letters).attributeNames(QueueAttributeName.QUEUE_ARN))
            .attributes().get(QueueAttributeName.QUEUE_ARN);
        String redrive = "{\"deadLetterTargetArn\":\"" + arn + "\",\"maxReceiveCount\":\"1\"}";
        String queue = admin.createQueue(r -> r.queueName("java-day").attributes(Map.of(QueueAttributeName.REDRIVE_POLICY, redrive)))
            .queueUrl();

        Map<String, MessageAttributeValue> attributes = Map.of(
            "kind", MessageAttributeValue.builder().dataType("String").stringValue("größe & <b>").build(),
            "size", MessageAttributeValue.builder().dataType("Number.int").stringValue("12").build(),
            "raw", MessageAttributeValue.builder().dataType("Binary").binaryValue(SdkBytes.fromByteArray(new byte[] {0, 1, -1})).build());
        String id = sender.sendMessage(r -> r.queueUrl(queue).messageBody("first 😀").messageAttributes(attributes)).messageId();
        Message message = receive(queue);
        expect("body", message.body(), "first 😀");
        expect("id", message.messageId(), id);
        expect("attributes", message.messageAttributes(), attributes);

        // Released, it is a dead letter, which a task moves back.
        giveBack(queue, message);
        Message letter = receive(letters);
        expect("dead letter", letter.messageAttributes(), attributes);
        giveBack(letters, letter);
        admin.startMessageMoveTask(r -> r.sourceArn(arn));
        Message again = receive(queue);
        worker.deleteMessage(r -> r.queueUrl(queue).receiptHandle(again.receiptHandle()));
        expect("move", moved(arn), "COMPLETED");

        List<SendMessageBatchRequestEntry> entries = IntStream.range(0, 10)
            .mapToObj(i -> SendMessageBatchRequestEntry.builder().id("" + i).messageBody("" + i).messageAttributes(attributes).build()).toList();
        expect("sent", sender.sendMessageBatch(r -> r.queueUrl(queue).entries(entries)).successful().size(), 10);
        Set<String> bodies = new HashSet<>();
        while (bodies.size() < 10) {
            List<Message> got = worker.receiveMessage(r -> r.queueUrl(queue).maxNumberOfMessages(10).waitTimeSeconds(20)).messages();
            for (Message m : got) bodies.add(m.body());
            List<DeleteMessageBatchRequestEntry> done = got.stream()
                .map(m -> DeleteMessageBatchRequestEntry.builder().id(m.messageId()).receiptHandle(m.receiptHandle()).build()).toList();
            expect("deleted", worker.deleteMessageBatch(r -> r.queueUrl(queue).entries(done)).successful().size(), got.size());
        }

        admin.deleteQueue(r -> r.queueUrl(queue));
        admin.deleteQueue(r -> r.queueUrl(letters));
        try {
            sender.getQueueUrl(r -> r.queueName("java-day"));
            throw new AssertionError("a deleted queue is still there");
        } catch (QueueDoesNotExistException e) {
            expect("code", e.awsErrorDetails().errorCode(), "AWS.SimpleQueueService.NonExistentQueue");
        }
    }

    private static SendMessageResponse sendTo(SqsClient client, String queue, String body) {
        return client.sendMessage(r -> r.queueUrl(queue).messageBody(body).messageGroupId("g").messageDeduplicationId(body));
    }

    /** Sends two messages of a group, the first of them again to another node, and receives both in order. */
    private void fifo() {
        String queue = admin.createQueue(r -> r.queueName("java.fifo").attributes(Map.of(QueueAttributeName.FIFO_QUEUE, "true"))).queueUrl();
        List<SendMessageResponse> sent = List.of(sendTo(sender, queue, "first"), sendTo(sender, queue, "next"));
        expect("a repeated message", sendTo(admin, queue, "first").sequenceNumber(), sent.get(0).sequenceNumber());
        for (SendMessageResponse s : sent) {
            Message message = receive(queue);
            expect("id", message.messageId(), s.messageId());
            expect("sequence number", message.attributes().get(MessageSystemAttributeName.SEQUENCE_NUMBER), s.sequenceNumber());
            worker.deleteMessage(r -> r.queueUrl(queue).receiptHandle(message.receiptHandle()));
        }
        admin.deleteQueue(r -> r.queueUrl(queue));
    }
}
