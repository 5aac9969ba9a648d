#!/usr/bin/env bash
# Measures balsa's AMQP front end beside RabbitMQ on this machine, with RabbitMQ's PerfTest:
# scripts/amqp-bench.sh [FLAGS; -h lists them]. PerfTest is installed from Maven Central into .bin, which
# needs mvn. queue-bench.sh installs RabbitMQ.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

pom=test/bench/queue/perftest/pom.xml
export PERFTEST_LIBS=$PWD/.bin/perftest
if ! cmp -s $pom "$PERFTEST_LIBS/pom.xml"; then
  rm -rf "$PERFTEST_LIBS"
  mvn -q -B -f $pom dependency:copy-dependencies -DoutputDirectory="$PERFTEST_LIBS" >&2
  cp $pom "$PERFTEST_LIBS"
fi
exec scripts/queue-bench.sh amqp "$@"
