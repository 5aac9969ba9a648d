#!/usr/bin/env bash
# Runs the client scenario (README.md) with every Kafka client, or with those named.
#   run.sh [--bootstrap HOST:PORT,...] [--replication-factor N] [--strict] [--calm] [kcat|franz-go|sarama|kafka-python|confluent-kafka|confluent-share|kafkajs|java|java-admin|java-transactions|java-groups|java-share|login]...
# Without --bootstrap it starts three nodes of balsa on private ports and ends them. A client whose language is missing is
# skipped with the reason; --strict counts that as a failure. Our nodes are killed while java-transactions, java-groups and java-share
# run, except with --calm.
set -uo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../.." && pwd)
readonly here root
readonly all=(kcat franz-go sarama kafka-python confluent-kafka confluent-share kafkajs java java-admin java-transactions java-groups java-share login)
readonly client_timeout=300
readonly base_port=${BALSA_CLIENTS_PORT:-31490}
unset BALSA_CLIENTS_PORT # the server takes every BALSA_ variable for a setting of its own
# The Java programs end too soon to gain from the optimising compiler.
export JDK_JAVA_OPTIONS='-XX:+UseSerialGC -XX:TieredStopAtLevel=1'

bootstrap='' replication=3 strict=0 calm=0 clients=()
while (($#)); do
  case $1 in
  --bootstrap) bootstrap=${2:?--bootstrap needs host:port}; shift ;;
  --replication-factor) replication=${2:?--replication-factor needs a number}; shift ;;
  --strict) strict=1 ;;
  --calm) calm=1 ;;
  -h | --help) sed -n '2,7p' "$0"; exit 0 ;;
  -*) echo "run.sh: unknown option $1 (see --help)" >&2; exit 2 ;;
  *)
    [[ " ${all[*]} " == *" $1 "* ]] || { echo "run.sh: unknown client $1; known: ${all[*]}" >&2; exit 2; }
    clients+=("$1")
    ;;
  esac
  shift
done
((${#clients[@]})) || clients=("${all[@]}")

# shellcheck source=test/clients/lib.sh
source "$root/test/clients/lib.sh"

# start_cluster sets bootstrap to three fresh nodes.
start_cluster() {
  cluster_up --base-port "$base_port"
  bootstrap=$(sed -n 's/^bootstrap=//p' "$tmp/cluster.out" | tail -1)
  [[ -n $bootstrap ]] || { cat "$tmp/cluster.out" >&2; echo "run.sh: cluster.sh printed no bootstrap=" >&2; exit 1; }
}

# write_restart writes a program that kills a node and starts it again, for clients that test that.
write_restart() {
  local flags
  printf -v flags '%q ' --base-port "$base_port" --dir "$tmp/cluster"
  cat >"$tmp/restart" <<END
#!/usr/bin/env bash
${BALSA_BINARY:+export BALSA_BINARY=$(printf %q "$BALSA_BINARY")}
$(printf %q "$root/scripts/cluster.sh") kill "\$1" $flags && sleep 0.5 && $(printf %q "$root/scripts/cluster.sh") start "\$1" $flags
END
  chmod +x "$tmp/restart"
}

# need TOOL... skips the current client when a tool is missing.
need() {
  local tool
  for tool; do
    command -v "$tool" >/dev/null || { echo "$tool is not installed" >"$tmp/skip"; return 1; }
  done
}

# prepare WHAT COMMAND... skips the current client if its dependencies cannot be fetched or built.
prepare() {
  local what=$1
  shift
  "$@" >"$tmp/prepare" 2>&1 || { echo "$what: $(tail -1 "$tmp/prepare")" >"$tmp/skip"; return 1; }
}

python_venv() {
  local stamp=$here/python/.venv/requirements.txt
  cmp -s "$here/python/requirements.txt" "$stamp" && return
  python3 -m venv --clear "$here/python/.venv" &&
    "$here/python/.venv/bin/pip" install -q --disable-pip-version-check -r "$here/python/requirements.txt" &&
    cp "$here/python/requirements.txt" "$stamp"
}

java_classes() {
  [[ ! -e $tmp/java-built ]] || return 0
  (cd "$here/java" && rm -rf target/libs &&
    mvn -q -B compile dependency:copy-dependencies -DoutputDirectory=target/libs) && touch "$tmp/java-built"
}

go_build() { (cd "$1" && go build -o "$2" .); }

# The commands of each client. cmd runs the scenario.
setup() {
  case $1 in
  kcat)
    need kcat go && prepare "building the helper that creates topics" go_build "$here/franz" "$tmp/franz" || return
    cmd=(bash "$here/kcat/scenario.sh" "$bootstrap" "$replication"
      "$tmp/franz" -bootstrap "$bootstrap" -replication-factor "$replication" -create)
    ;;
  franz-go)
    need go && prepare "building" go_build "$here/franz" "$tmp/franz" || return
    cmd=("$tmp/franz" -bootstrap "$bootstrap" -replication-factor "$replication")
    ;;
  sarama)
    need go && prepare "building" go_build "$here/sarama" "$tmp/sarama" || return
    cmd=("$tmp/sarama" -bootstrap "$bootstrap" -replication-factor "$replication")
    ;;
  kafka-python | confluent-kafka | confluent-share)
    need python3 && prepare "installing Python packages" python_venv || return
    local script=kafka_python_client.py
    [[ $1 == confluent-kafka ]] && script=confluent_client.py
    [[ $1 == confluent-share ]] && script=confluent_share.py
    cmd=("$here/python/.venv/bin/python" -B "$here/python/$script" "$bootstrap" "$replication")
    ;;
  kafkajs)
    need node npm && prepare "installing Node packages" node_modules "$here/kafkajs" || return
    cmd=(node "$here/kafkajs/scenario.js" "$bootstrap" "$replication")
    ;;
  java)
    need java mvn && prepare "building with Maven" java_classes || return
    cmd=(java -Xmx256m -cp "$here/java/target/classes:$here/java/target/libs/*" balsa.Scenario "$bootstrap" "$replication")
    ;;
  java-admin) # every call of the Admin interface, with what Kafka answers
    need java mvn && prepare "building with Maven" java_classes || return
    cmd=(java -Xmx256m -cp "$here/java/target/classes:$here/java/target/libs/*" balsa.AdminSweep "$bootstrap" "$here/java/admin-sweep.txt")
    ;;
  java-transactions | java-groups | java-share)
    need java mvn && prepare "building with Maven" java_classes || return
    local class=Transactions
    [[ $1 == java-groups ]] && class=Groups
    [[ $1 == java-share ]] && class=Shares
    cmd=(java -Xmx256m -cp "$here/java/target/classes:$here/java/target/libs/*" "balsa.$class" "$bootstrap" "$replication")
    if ((cluster && !calm)); then cmd+=("$tmp/restart"); fi
    ;;
  login) # every client and mechanism at once, on a secure cluster of its own
    ((cluster)) || { echo "it needs a cluster of its own" >"$tmp/skip"; return 1; }
    need kcat go python3 node npm java mvn && prepare "building franz-go's" go_build "$here/franz/login" "$tmp/franz-login" &&
      prepare "building sarama's" go_build "$here/sarama/login" "$tmp/sarama-login" && prepare "installing Python packages" python_venv &&
      prepare "installing Node packages" node_modules "$here/kafkajs" &&
      prepare "building with Maven" java_classes || return
    cmd=(bash "$here/login.sh" "$tmp" $((base_port + 400)))
    ;;
  esac
}

run_client() { setup "$1" && record "$1" "${cmd[@]}"; }

[[ -n $bootstrap ]] || { start_cluster && write_restart; }
run_clients "${clients[@]}"
