#!/usr/bin/env bash
# Starts a client that run.sh has installed: client.sh CLIENT check|load HOST:PORT...
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
cache=${CLIENTS_CACHE:?run.sh sets it}
python=$cache/python/bin/python
client=$1
shift

case $client in
pika) exec "$python" "$here/python/pika_client.py" "$@" ;;
aio-pika) exec "$python" "$here/python/aio_pika_client.py" "$@" ;;
celery | celery-quorum) CLIENT=$client exec "$python" "$here/python/celery_client.py" "$@" ;;
nameko) exec "$python" -W ignore "$here/python/nameko_client.py" "$@" ;;
amqplib) NODE_PATH=$cache/node/node_modules exec node "$here/node/client.cjs" "$@" ;;
go) exec "${CLIENTS_BUILD:?run.sh sets it}/go-client" "$@" ;;
spring)
  exec java -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 \
    -cp "$cache/java/target/classes:$cache/java/target/libs/*" balsa.Client "$@"
  ;;
*) echo "client.sh: unknown client $client" >&2; exit 2 ;;
esac
