"""The login test of test/clients (see README.md there): login.py confluent-kafka|kafka-python MECHANISM..."""

import os
import pathlib
import sys
import threading
import time

DIR = pathlib.Path(os.environ["LOGIN_DIR"])
USER, PASSWORD = os.environ["LOGIN_USER"], os.environ["LOGIN_PASSWORD"]
LIMIT = 180.0


def token():
    return (DIR / "token").read_text()


class Confluent:
    def __init__(self, topic, mechanism):
        import confluent_kafka as ck

        self.ck, self.topic = ck, topic
        self.conf = {
            "bootstrap.servers": os.environ["LOGIN_BROKERS"], "security.protocol": "SASL_SSL",
            "ssl.ca.location": os.environ["LOGIN_CA"], "sasl.mechanisms": mechanism,
        }
        if mechanism == "OAUTHBEARER":
            self.conf["oauth_cb"] = lambda _: (token(), time.time() + 30)
        else:
            self.conf |= {"sasl.username": USER, "sasl.password": PASSWORD}
        self.producer = ck.Producer(self.conf | {"enable.idempotence": True, "message.timeout.ms": LIMIT * 1000})

    def write(self, value):
        errors = []
        self.producer.produce(self.topic, value=value, on_delivery=lambda err, _: errors.append(err) if err else None)
        if self.producer.flush(LIMIT) or errors:
            raise RuntimeError(f"record {value}: {errors or 'not acknowledged'}")

    def read(self):
        consumer = self.ck.Consumer(self.conf | {"group.id": self.topic, "enable.auto.commit": False})
        consumer.assign([self.ck.TopicPartition(self.topic, 0, self.ck.OFFSET_BEGINNING)])
        while True:
            for m in consumer.consume(num_messages=100, timeout=1):
                if m.error():
                    raise RuntimeError(m.error())
                yield m.value().decode()
            yield None


class KafkaPython:
    def __init__(self, topic, mechanism):
        import kafka
        from kafka.net.sasl.oauth import AbstractTokenProvider

        class Provider(AbstractTokenProvider):
            def token(self):
                return token()

        self.kafka, self.topic = kafka, topic
        self.conf = {
            "bootstrap_servers": os.environ["LOGIN_BROKERS"].split(","), "security_protocol": "SASL_SSL",
            "ssl_cafile": os.environ["LOGIN_CA"], "sasl_mechanism": mechanism,
        }
        if mechanism == "OAUTHBEARER":
            self.conf["sasl_oauth_token_provider"] = Provider()
        else:
            self.conf |= {"sasl_plain_username": USER, "sasl_plain_password": PASSWORD}
        self.producer = kafka.KafkaProducer(**self.conf, acks="all", enable_idempotence=True, delivery_timeout_ms=int(LIMIT * 1000))

    def write(self, value):
        sent, end = self.producer.send(self.topic, value=value.encode()), time.monotonic() + LIMIT
        while not sent.is_done and time.monotonic() < end:
            self.revive_metadata(self.producer._metadata)
            time.sleep(0.01)
        sent.get(1)

    @staticmethod
    def revive_metadata(cluster):
        """kafka-python never asks for leaders again if a node dies between its TCP and TLS handshakes: the
        ConnectionResetError ends its loop for metadata. This starts the loop again."""
        if cluster._refresh_loop_future is not None and cluster._refresh_loop_future.failed():
            cluster._refresh_loop_future = None
            cluster.request_update()

    def read(self):
        consumer = self.kafka.KafkaConsumer(**self.conf, consumer_timeout_ms=1000)
        partition = self.kafka.TopicPartition(self.topic, 0)
        consumer.assign([partition])
        consumer.seek_to_beginning(partition)
        while True:
            for m in consumer:
                yield m.value.decode()
            yield None


def run(client, mechanism, topic):
    """Writes records until the file stop appears, and then reads them again."""
    c = client(topic, mechanism)
    written = 0
    while not (DIR / "stop").exists():
        c.write(str(written))
        written += 1
        if written == 1:
            (DIR / f"ready-{topic}").touch()
        time.sleep(0.05)
    read, end = 0, time.monotonic() + LIMIT
    for value in c.read():
        if read == written:
            return
        if time.monotonic() > end:
            raise TimeoutError(f"only {read} of {written} records")
        if value is not None:
            if value != str(read):
                raise RuntimeError(f"record {read} is {value}")
            read += 1


def main():
    name, results = sys.argv[1], []
    client = {"confluent-kafka": Confluent, "kafka-python": KafkaPython}[name]

    def report(mechanism):
        try:
            run(client, mechanism, f"login-{name}-{mechanism.lower()}")
        except Exception as e:
            results.append(f"{type(e).__name__}: {e}")
            print(f"FAIL {name} {mechanism}: {results[-1]}", flush=True)
        else:
            print(f"PASS {name} {mechanism}", flush=True)

    threads = [threading.Thread(target=report, args=(m,)) for m in sys.argv[2:]]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    sys.exit(1 if results else 0)


if __name__ == "__main__":
    main()
