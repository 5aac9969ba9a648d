# One node in place of RabbitMQ: docker compose -f deploy/compose-rabbitmq.yaml up -d --wait
#
# Programs on this machine connect to amqp://localhost:5672, and other containers to amqp://rabbitmq:5672.
# Any user and password work. The console is at http://localhost:9292.
services:
  rabbitmq:
    image: ${BALSA_IMAGE:-balsa:latest}
    ports: ["127.0.0.1:5672:5672", "127.0.0.1:15672:15672", "127.0.0.1:9292:9292"]
    volumes:
      - rabbitmq:/var/lib/balsa
      - ./compose-rabbitmq.json:/definitions.json:ro # in the format that RabbitMQ exports
    environment:
      BALSA_AMQP_LISTEN: ":5672"
      BALSA_AMQP_MANAGEMENT_LISTEN: ":15672"
      BALSA_AMQP_DEFINITIONS: /definitions.json
      BALSA_ADMIN_LISTEN: ":9292"
    healthcheck: {test: [CMD, balsa, ready], interval: 2s, start_period: 1m}

volumes:
  rabbitmq:
