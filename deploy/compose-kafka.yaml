# One node in place of Kafka: docker compose -f deploy/compose-kafka.yaml up -d --wait
#
# Programs on this machine connect to localhost:9092, and other containers to kafka:19092.
# The schema registry is at http://localhost:8081 or http://kafka:8081, and the console at http://localhost:9292.
services:
  kafka:
    image: ${BALSA_IMAGE:-balsa:latest}
    ports: ["127.0.0.1:9092:9092", "127.0.0.1:8081:8081", "127.0.0.1:9292:9292"]
    volumes: ["kafka:/var/lib/balsa"]
    environment:
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9092,DOCKER://kafka:19092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,DOCKER:PLAINTEXT
      BALSA_REGISTRY_LISTEN: ":8081"
      BALSA_ADMIN_LISTEN: ":9292"
      BALSA_TOPICS: orders --partitions 3; customers --config cleanup.policy=compact
    healthcheck: {test: [CMD, balsa, ready], interval: 2s, start_period: 1m}

volumes:
  kafka:
