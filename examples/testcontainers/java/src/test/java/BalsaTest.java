import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.wait.strategy.Wait;
import org.testcontainers.junit.jupiter.Container;
import org.testcontainers.junit.jupiter.Testcontainers;

/** A test that starts its own balsa with Testcontainers. */
@Testcontainers
class BalsaTest {
    @Container
    final GenericContainer<?> balsa = new GenericContainer<>("balsa:latest")
        .withExposedPorts(9092)
        .waitingFor(Wait.forHttp("/advertise").forPort(9092));

    String brokers() {
        return balsa.getHost() + ":" + balsa.getMappedPort(9092);
    }

    @Test
    void recordComesBack() throws Exception {
        Map<String, Object> producing = Map.of("bootstrap.servers", brokers());
        try (var producer = new KafkaProducer<>(producing, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>("orders", "paid")).get();
        }

        Map<String, Object> consuming =
            Map.of("bootstrap.servers", brokers(), "group.id", "billing", "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(consuming, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("orders"));
            assertEquals("paid", consumer.poll(Duration.ofMinutes(1)).iterator().next().value());
        }
    }
}
