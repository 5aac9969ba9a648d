#!/usr/bin/env bash
# Measures balsa's queue mode beside RabbitMQ and NATS JetStream on this machine:
# scripts/queue-bench.sh [FLAGS OF test/bench/queue]. RabbitMQ is installed from conda-forge into .bin,
# which needs micromamba. NATS is built from its Go module. All servers run on loopback, and end
# afterwards. BALSA_BINARY names a binary to measure in place of this checkout.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

version=4.2.5
rabbitmq=$PWD/.bin/rabbitmq-$version
if [[ $* != *-systems* || $* == *rabbitmq* ]]; then
  [ -x "$rabbitmq/bin/rabbitmq-server" ] || micromamba create -qy -p "$rabbitmq" -c conda-forge "rabbitmq-server=$version"
fi
export RABBITMQ_VERSION=$version RABBITMQ_SBIN=$rabbitmq/lib/rabbitmq/sbin PATH=$rabbitmq/lib/erlang/bin:$PATH
[ -n "${BALSA_BINARY:-}" ] || make build >&2
BALSA_BINARY=$(realpath "${BALSA_BINARY:-bin/balsa}")
export BALSA_BINARY
cd test/bench/queue
exec go run . "$@"
