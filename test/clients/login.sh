#!/usr/bin/env bash
# Logs in with each client and each mechanism that it knows, over TLS, while every node is killed once. See README.md.
#   login.sh PROGRAMS BASE_PORT
# PROGRAMS is a directory with the programs franz-login and sarama-login; run.sh has built them, and fetched what the others need.
# The cluster is one of `cluster.sh up --secure`. The clients are the user client, who may use only the topics login-*, and run at the
# same time: each writes records until the file stop is there, and then reads them again.
set -uo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../.." && pwd)
readonly here root programs=$1 base_port=$2 timeout=100
balsa=${BALSA_BINARY:-$root/bin/balsa}
unset BALSA_BINARY
LOGIN_DIR=$(mktemp -d)
readonly balsa cluster=$LOGIN_DIR/cluster
export LOGIN_DIR LOGIN_USER=client LOGIN_PASSWORD=a,b=c%20d LOGIN_CA=$cluster/1/data/security/ca.pem
export XDG_CONFIG_HOME=$LOGIN_DIR # for the profile of the admin

pids=()
nodes() { BALSA_BINARY=$balsa "$root/scripts/cluster.sh" "$1" --dir "$cluster" "${@:2}"; }
cleanup() {
  touch "$LOGIN_DIR/stop"
  local pid
  for pid in ${pids[@]+"${pids[@]}"}; do kill "$pid" 2>/dev/null; done
  nodes wipe >/dev/null 2>&1
  rm -rf "$LOGIN_DIR"
}
trap cleanup EXIT
trap 'exit 130' INT TERM

# clients prints the name, the mechanisms and the command of each client. TOKEN is SCRAM with a delegation token, which the client
# makes first.
clients() {
  local passwords=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512 python="$here/python/.venv/bin/python -B $here/python/login.py"
  cat <<END
kcat $passwords bash $here/kcat/login.sh
franz-go $passwords,OAUTHBEARER,TOKEN $programs/franz-login
sarama $passwords,OAUTHBEARER $programs/sarama-login
kafka-python $passwords,OAUTHBEARER $python kafka-python
confluent-kafka $passwords,OAUTHBEARER $python confluent-kafka
kafkajs $passwords,OAUTHBEARER node $here/kafkajs/login.js
java $passwords,OAUTHBEARER,TOKEN java -Xmx256m -cp $here/java/target/classes:$here/java/target/libs/* balsa.Login
END
}

# topics prints the topic of each client and mechanism, which the programs name in the same way.
topics() {
  local client mechanisms mechanism
  clients | while read -r client mechanisms _; do
    for mechanism in ${mechanisms//,/ }; do echo "login-$client-${mechanism,,}"; done
  done
}

# missing prints the topics that no client has written to.
missing() {
  local topic
  for topic in $(topics); do [ -e "$LOGIN_DIR/ready-$topic" ] || echo "$topic"; done
}

# step runs a command of the preparation. If it fails, no client can be tested.
step() {
  local what=$1
  shift
  "$@" >"$LOGIN_DIR/step" 2>&1 </dev/null && return
  tail -5 "$LOGIN_DIR/step" >&2
  echo "FAIL login: $what: $(tail -1 "$LOGIN_DIR/step")"
  exit 1
}

step "issuing a token" "$programs/franz-login" -issue "$LOGIN_USER"
# A short session, so that clients authenticate again during the test. kafkajs does so 10 s before the end.
step "starting a secure cluster" nodes up --secure --base-port "$base_port" -- \
  --oauth-jwks "$LOGIN_DIR/jwks.json" --oauth-audience balsa --connections-max-reauth 15s
LOGIN_BROKERS=$(sed -n 's/^bootstrap=//p' "$LOGIN_DIR/step")
export LOGIN_BROKERS BALSA_BROKERS=$LOGIN_BROKERS
printf %s "$LOGIN_PASSWORD" >"$LOGIN_DIR/password"
step "creating the user" "$balsa" user create "$LOGIN_USER" --new-password-file "$LOGIN_DIR/password"
step "creating ACLs" "$balsa" acl add --user "$LOGIN_USER" --producer --consumer --topic 'login-*' --group 'login-*'
# shellcheck disable=SC2046 # the names have no spaces
step "creating topics" "$balsa" topic create $(topics) --partitions 1 --replicas 3
unset BALSA_BROKERS

while read -r client mechanisms command; do
  # shellcheck disable=SC2086 # the command has arguments
  $command ${mechanisms//,/ } >"$LOGIN_DIR/out-$client" 2>"$LOGIN_DIR/err-$client" </dev/null &
  pids+=($!)
done < <(clients)
# A client that ends already has failed.
until [ -z "$(missing)" ] || ((SECONDS > timeout)) || (($(jobs -r | wc -l) < ${#pids[@]})); do sleep 0.2; done
for node in 1 2 3; do
  step "killing node $node" nodes kill "$node"
  sleep 1
  step "starting node $node again" nodes start "$node"
done
touch "$LOGIN_DIR/stop"
for pid in "${pids[@]}"; do wait "$pid"; done
pids=()

failed=0
while read -r client mechanisms _; do
  passed=1
  for mechanism in ${mechanisms//,/ }; do
    result=$(grep -E "^(PASS|FAIL) $client $mechanism\>" "$LOGIN_DIR/out-$client") ||
      result="FAIL $client $mechanism: it ended with $(tail -1 "$LOGIN_DIR/err-$client")"
    echo "${result/ $client / $client login-}"
    [[ $result == PASS* ]] || passed=0
  done
  ((passed)) || { failed=1; tail -5 "$LOGIN_DIR/err-$client" >&2; }
done < <(clients)
exit $failed
