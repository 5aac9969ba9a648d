#!/usr/bin/env bash
# Lets unmodified clients of RabbitMQ use balsa (README.md): all parts, or those named.
#   run.sh [--strict] [pika|aio-pika|amqplib|go|spring|celery|celery-quorum|nameko|flower|upstream|mixed|kill[=CLIENT,...]]...
#   run.sh --addresses HOST:PORT,... [--sqs URL] [--management URL] [--control PROGRAM] [--rabbitmq] [PART]...
#   run.sh --install      only installs and builds the clients
# Without --addresses it starts three nodes on private ports and ends them. A part whose clients cannot be
# installed is skipped with the reason; --strict counts that as a failure.
set -uo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)
readonly here root
readonly all=(pika aio-pika amqplib go spring celery celery-quorum nameko flower upstream mixed kill)
readonly client_timeout=400
readonly base_port=${BALSA_CLIENTS_PORT:-30090}
unset BALSA_CLIENTS_PORT # the server takes every BALSA_ variable for a setting of its own
readonly cache=${XDG_CACHE_HOME:-$HOME/.cache}/balsa-amqp-clients

addresses=() sqs='' management='' control='' brokers='' expected=$here/go/expected-failures.txt strict=0 install=0 parts=()
while (($#)); do
  case $1 in
  --addresses) IFS=, read -ra addresses <<<"${2:?--addresses needs host:port}"; shift ;;
  --sqs) sqs=${2:?--sqs needs http://host:port}; shift ;;
  --management) management=${2:?--management needs http://host:port}; shift ;;
  --control) control=${2:?--control needs a program}; shift ;;
  --rabbitmq) expected=/dev/null ;;
  --strict) strict=1 ;;
  --install) install=1 ;;
  -h | --help) sed -n '2,7p' "$0"; exit 0 ;;
  kill=*) parts+=("$1") ;;
  *)
    [[ " ${all[*]} " == *" $1 "* ]] || { echo "run.sh: unknown part or option $1; parts: ${all[*]}" >&2; exit 2; }
    parts+=("$1")
    ;;
  esac
  shift
done
((${#parts[@]})) || parts=("${all[@]}")

# shellcheck source=test/clients/lib.sh
source "$root/test/clients/lib.sh"
export CLIENTS_CACHE=$cache CLIENTS_BUILD=$tmp PYTHONPYCACHEPREFIX=$cache/bytecode

start_cluster() {
  cluster_up --amqp --management --sqs --base-port "$base_port"
  for node in 1 2 3; do addresses+=("127.0.0.1:$((base_port + 400 + node))"); done
  brokers=127.0.0.1:$((base_port + 1)) sqs=http://127.0.0.1:$((base_port + 202)) control=$tmp/control
  management=http://127.0.0.1:$((base_port + 503))
  printf '#!/usr/bin/env bash\nexec %q "$@" --dir %q\n' "$root/scripts/cluster.sh" "$tmp/cluster" >"$control"
  chmod +x "$control"
}

install_python() {
  cmp -s "$here/python/requirements.txt" "$cache/python/installed.txt" && return
  python3 -m venv --clear "$cache/python" &&
    "$cache/python/bin/pip" install -q --disable-pip-version-check --no-compile -r "$here/python/requirements.txt" &&
    cp "$here/python/requirements.txt" "$cache/python/installed.txt"
}

install_node() { mkdir -p "$cache/node" && cp "$here"/node/package*.json "$cache/node" && node_modules "$cache/node"; }

install_go() { go build -C "$here/go" -o "$tmp/go-client" .; }

# Many tests fail if a message takes 200 ms, and on a busy machine one fsync can take longer. So in a copy of the
# tests, each timeout that fails a test is 25 times as long. One test counts its polls instead.
install_upstream() {
  local module=github.com/rabbitmq/amqp091-go source
  go mod download -C "$here/go" "$module" && source=$(go list -C "$here/go" -m -f '{{.Dir}}' "$module") || return
  cp -R "$source" "$tmp/amqp091-go" && chmod -R u+w "$tmp/amqp091-go" || return
  sed -E -e '/case <-time\.After\(/ { N; /t\.Fatal|panic\(/ s/time\.After\(/&25 * /; }' \
    -e '/spin-get until/,/for i/ s/i < /&25 * /' "$source/integration_test.go" >"$tmp/amqp091-go/integration_test.go"
  go test -C "$tmp/amqp091-go" -c -vet=off -tags integration -o "$tmp/upstream.test"
}

install_java() {
  local stamp
  stamp=$(cat "$here/java/pom.xml" "$here"/java/src/main/java/balsa/*.java | cksum)
  [[ $(cat "$cache/java/installed" 2>/dev/null) != "$stamp" ]] || return 0
  rm -rf "$cache/java" && mkdir -p "$cache" && cp -R "$here/java" "$cache/java" &&
    mvn -q -B -f "$cache/java" compile dependency:copy-dependencies -DoutputDirectory=target/libs &&
    echo "$stamp" >"$cache/java/installed"
}

skip() { echo "$*" >"$tmp/skip"; return 1; }

# prepare NAME... calls install_NAME for each, and skips the current part if one fails.
prepare() {
  local name
  for name; do
    "install_$name" >"$tmp/prepare" 2>&1 && continue
    tail -20 "$tmp/prepare" >&2
    skip "cannot install the $name client" || return
  done
}

check() { prepare "$2" && record "$1" "$here/client.sh" "$1" check "${addresses[@]}"; }
script() { prepare python && record "$1" "$cache/python/bin/python" "$here/python/$1.py" "${@:2}" "${addresses[@]}"; }

run_client() {
  case $1 in
  pika | aio-pika | celery | celery-quorum | nameko) check "$1" python ;;
  amqplib) check "$1" node ;;
  go) check "$1" go ;;
  spring) check "$1" java ;;
  upstream) prepare upstream && script upstream "$expected" ;;
  flower)
    [[ $management ]] || skip "--addresses needs --management for this part" || return
    prepare python && record flower "$cache/python/bin/python" "$here/python/flower_client.py" "$management" "${addresses[@]}"
    ;;
  mixed)
    [[ $sqs ]] || skip "--addresses needs --sqs for this part" || return
    script mixed "$sqs"
    ;;
  kill) run_client kill=aio-pika,amqplib,go,pika,spring,celery ;;
  kill=*)
    [[ $control ]] || skip "--addresses needs --control for this part" || return
    prepare node go java &&
      CONTROL=$control BROKERS=$brokers BINARY=${BALSA_BINARY:-$root/bin/balsa} script kill "${1#kill=}"
    ;;
  esac
}

if ((install)); then
  prepare python node go upstream java
  exit
fi
((${#addresses[@]})) || start_cluster
run_clients "${parts[@]}"
