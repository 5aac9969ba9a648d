# One node in place of an SQS emulator: docker compose -f deploy/compose-sqs.yaml up -d --wait
#
# The endpoint is http://localhost:9324 for programs on this machine, and http://sqs:9324 for other containers.
# Any region and credentials work. The console is at http://localhost:9292.
services:
  sqs:
    image: ${BALSA_IMAGE:-balsa:latest}
    ports: ["127.0.0.1:9324:9324", "127.0.0.1:9292:9292"]
    volumes: ["sqs:/var/lib/balsa"]
    environment:
      BALSA_SQS_LISTEN: ":9324"
      BALSA_ADMIN_LISTEN: ":9292"
      # --sqs gives a queue the defaults of CreateQueue. The flags of jobs are its redrive policy.
      BALSA_QUEUES: |
        orders.fifo --sqs
        jobs --sqs --visibility 1m --dead-letters=failed-jobs --max-deliveries 5
        failed-jobs --sqs
    healthcheck: {test: [CMD, balsa, ready], interval: 2s, start_period: 1m}

volumes:
  sqs:
