package balsa;

import static balsa.Cluster.await;
import static balsa.Cluster.check;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.InvalidConfigurationException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The rules of balsa's queues, as a KafkaShareConsumer with its default settings sees them. */
final class Queues {
    private static final int BACKLOG = 5000;
    private static final int PARTITIONS = 6;

    private final Cluster cluster;

    Queues(Cluster cluster) {
        this.cluster = cluster;
    }

    /** Says whether the cluster has queues. Apache Kafka has none. */
    boolean supported() throws Exception {
        try {
            queue("queue-probe", 1);
            return true;
        } catch (ExecutionException e) {
            if (e.getCause() instanceof InvalidConfigurationException) {
                return false;
            }
            throw e;
        }
    }

    void urgentFirst() throws Exception {
        var urgent = new ProducerRecord<>(queue("queue-urgent", 1), "busy", "ahead");
        urgent.headers().add("balsa.priority", "high".getBytes(StandardCharsets.UTF_8));
        overtakes(urgent);
    }

    void quietFirst() throws Exception {
        var queue = queue("queue-quiet", 1);
        cluster.configureGroup(queue, "share.fair", "true");
        overtakes(new ProducerRecord<>(queue, "quiet", "ahead"));
    }

    /** Each partition in turn is the only one with messages, and both members get some of them. */
    void hotPartition() throws Exception {
        var queue = queue("queue-hot", PARTITIONS);
        try (var p = producer(); var a = consumer(queue); var b = consumer(queue)) {
            for (int i = 0; i < PARTITIONS; i++) {
                int hot = i;
                var served = new HashSet<KafkaShareConsumer<String, String>>();
                await("both members to get messages of partition " + hot, () -> {
                    for (var c : List.of(a, b)) {
                        p.send(new ProducerRecord<>(queue, hot, null, "job")).get(60, TimeUnit.SECONDS);
                        for (var r : c.poll(Duration.ofMillis(50))) {
                            if (r.partition() == hot) {
                                served.add(c);
                            }
                        }
                    }
                    return served.size() == 2;
                });
            }
        }
    }

    /** Sends a backlog and then a message, which must be the first that a new consumer sees. */
    private void overtakes(ProducerRecord<String, String> last) throws Exception {
        try (var p = producer()) {
            var acks = new ArrayList<Future<?>>();
            for (int i = 0; i < BACKLOG; i++) {
                acks.add(p.send(new ProducerRecord<>(last.topic(), "busy", "backlog")));
            }
            acks.add(p.send(last));
            for (var ack : acks) {
                ack.get(60, TimeUnit.SECONDS);
            }
        }
        var seen = new ArrayList<String>();
        try (var c = consumer(last.topic())) {
            await("the last message", () -> {
                c.poll(Duration.ofMillis(200)).forEach(r -> seen.add(r.value()));
                return seen.contains(last.value());
            });
        }
        check(seen.get(0).equals(last.value()), "it is number %d", seen.indexOf(last.value()) + 1);
    }

    private String queue(String name, int partitions) throws Exception {
        return cluster.topic(name, partitions, Map.of("cleanup.policy", "ack"));
    }

    private KafkaProducer<String, String> producer() {
        return new KafkaProducer<>(cluster.config(), new StringSerializer(), new StringSerializer());
    }

    private KafkaShareConsumer<String, String> consumer(String queue) {
        var config = cluster.config("group.id", queue);
        var c = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        c.subscribe(List.of(queue));
        return c;
    }
}
