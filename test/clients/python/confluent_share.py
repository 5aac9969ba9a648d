"""The rules of balsa's queues, as librdkafka's share consumer with its default settings sees them."""

import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from confluent_kafka import KafkaError, KafkaException, Producer, ShareConsumer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic, ResourceType

from scenario import STEP_TIMEOUT

CLIENT = "confluent-share"
BACKLOG = 5000
PARTITIONS = 6


class Queues:
    def __init__(self, bootstrap: str, replication_factor: int) -> None:
        self.conf = {"bootstrap.servers": bootstrap}
        self.replication_factor = replication_factor
        self.admin = AdminClient(self.conf)
        self.deadline = time.monotonic() + STEP_TIMEOUT

    def supported(self) -> bool:
        """Says whether the cluster has queues. Apache Kafka has none."""
        try:
            self.queue("probe", 1)
        except KafkaException as e:
            if e.args[0].code() == KafkaError.INVALID_CONFIG:
                return False
            raise
        return True

    def urgent_first(self) -> None:
        self.overtakes(self.queue("urgent", 1), "busy", {"balsa.priority": "high"})

    def quiet_first(self) -> None:
        queue = self.queue("quiet", 1)
        fair = ConfigEntry("share.fair", "true", incremental_operation=AlterConfigOpType.SET)
        group = ConfigResource(ResourceType.GROUP, queue, incremental_configs=[fair])
        self.admin.incremental_alter_configs([group])[group].result(STEP_TIMEOUT)
        self.overtakes(queue, "quiet", {})

    def hot_partition(self) -> None:
        """Each partition in turn is the only one with messages, and both members get some of them."""
        queue = self.queue("hot", PARTITIONS)
        producer = Producer(self.conf)
        with closing(self.consumer(queue)) as a, closing(self.consumer(queue)) as b:
            for hot in range(PARTITIONS):
                served: set[int] = set()
                while len(served) < 2:
                    self.check_time(f"{len(served)} of 2 members got messages of partition {hot}")
                    for i, member in enumerate((a, b)):
                        producer.produce(queue, "job", partition=hot)
                        producer.flush(STEP_TIMEOUT)
                        if any(m.partition() == hot and not m.error() for m in member.poll(0.05)):
                            served.add(i)

    def overtakes(self, queue: str, key: str, headers: dict[str, str]) -> None:
        """Sends a backlog and then a message, which must be the first that a new consumer sees."""
        results: list[KafkaError | None] = []
        producer = Producer(self.conf | {"enable.idempotence": True, "on_delivery": lambda e, _: results.append(e)})
        for _ in range(BACKLOG):
            producer.produce(queue, "backlog", "busy")
        producer.produce(queue, "ahead", key, headers=headers)
        producer.flush(STEP_TIMEOUT)
        if results.count(None) != BACKLOG + 1:
            raise AssertionError(f"{results.count(None)} of {BACKLOG + 1} messages were stored")
        seen: list[bytes | None] = []
        with closing(self.consumer(queue)) as consumer:
            while b"ahead" not in seen:
                self.check_time(f"it is not among {len(seen)} messages")
                seen += [m.value() for m in consumer.poll(0.2)]
        if seen[0] != b"ahead":
            raise AssertionError(f"it is number {seen.index(b'ahead') + 1}")

    def queue(self, name: str, partitions: int) -> str:
        name = f"{CLIENT}-{name}-{time.time_ns()}"
        topic = NewTopic(name, partitions, self.replication_factor, config={"cleanup.policy": "ack"})
        self.admin.create_topics([topic])[name].result(STEP_TIMEOUT)
        return name

    def consumer(self, queue: str) -> ShareConsumer:
        consumer = ShareConsumer(self.conf | {"group.id": queue})
        consumer.subscribe([queue])
        return consumer

    def check_time(self, state: str) -> None:
        if time.monotonic() > self.deadline:
            raise TimeoutError(state)


def run(steps: dict[str, Callable[[], None]]) -> bool:
    """Runs the steps side by side, and says whether all have passed."""
    with ThreadPoolExecutor(len(steps)) as pool:
        futures = {name: pool.submit(step) for name, step in steps.items()}
    for name, future in futures.items():
        error = future.exception()
        print(f"FAIL {CLIENT} {name}: {error!r}" if error else f"PASS {CLIENT} {name}")
    return not any(future.exception() for future in futures.values())


def main() -> bool:
    q = Queues(sys.argv[1], int(sys.argv[2]))
    if not q.supported():
        print(f"SKIP {CLIENT}: the cluster has no queues")
        return True
    return run({"urgent-first": q.urgent_first, "quiet-first": q.quiet_first, "hot-partition": q.hot_partition})


if __name__ == "__main__":
    sys.exit(0 if main() else 1)
