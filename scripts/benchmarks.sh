#!/usr/bin/env bash
# Measures the tables of docs/benchmarks.md, with medians of three passes:
#
#   scripts/benchmarks.sh prepare                              # fetches the peers, and compiles
#   scripts/benchmarks.sh [--out DIR] [--trial] [SECTION...]   # measures; by default all sections
#
# Each section goes to DIR/COMMIT/SECTION.md when it is complete, and all.md joins them. A section
# that has its file is skipped, so the same command continues an interrupted run. DIR is
# .bin/benchmarks by default. --trial runs one short pass, whose figures mean nothing.
# test/bench/README.md lists the sections.
set -euo pipefail

# These share their clusters, so that Kafka's JVM warms up once. Tails come last: they restart a node.
streams=(throughput everyday java spread tails)
others=(distance amqp-distance amqp sqs queues amqp-memory mirror registry)

die() {
  echo "benchmarks.sh: $*" >&2
  exit 2
}

version() { git describe --always --dirty --exclude='*'; }

prepare() {
  for tool in go make java mvn micromamba; do
    command -v $tool >/dev/null || die "$tool is not installed; test/bench/README.md lists the tools"
  done
  for module in test/clients/java/programs test/bench/elasticmq; do # Kafka and ElasticMQ
    mvn -q -B -f $module/pom.xml dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory=target/libs
  done
  test/schemas/install.sh
  go build -o /dev/null ./test/bench
  local said
  said=$(scripts/amqp-bench.sh -h 2>&1) || die "$said" # installs PerfTest and RabbitMQ, and builds balsa
}

# The flags of a trial follow those of the full run, and so replace them. No row is repeated for its
# steal time, because the run would have no bound.
bench() {
  go run ./test/bench -steal 100 -rest 1m "$@" ${trial:+-passes 1 -extra-passes 1 -warm-up 4s -produce 2s} \
    ${trial:+-latency 2s -disk 200ms -window 1s -event-bytes 150000000 -rate 10 -repeats 3 -settle 0}
}

amqp() {
  scripts/amqp-bench.sh "$@" ${trial:+-passes 1 -duration 2s -messages 5000 -connections 300 -queues 50 -repeats 3}
}

measure() {
  case $1 in
  streams)
    bench -run "$2" -out "$dir" -peers balsa-3,kafka-3 -costs -warm-up 4m -extra-passes 3 \
      -workloads 1x1024,12x1024,12x100 -java-workloads 12x1024,12x100 -produce 15s -disk 1s \
      -spreads 5000x12,5000x1000 -latency 1m -events nothing,deletion,compaction,creation,return
    ;;
  distance) bench -run distance -warm-up 5m -operations lone,rate,full,near-full -latency 20s -produce 15s ;;
  amqp-distance) amqp -measure distance ;;
  amqp) amqp -measure throughput,temporary,broadcast -duration 12s ;;
  sqs) bench -run sqs -warm-up 4m -produce 15s ;;
  queues)
    scripts/queue-bench.sh -systems balsa,balsa-amqp,rabbitmq -workloads 1x1024 -duration 10s -workers 100 \
      -latency 14s ${trial:+-passes 1 -duration 1s -latency 2s}
    ;;
  amqp-memory) amqp -measure backlog,connections,idle,idle-quorum -messages 200000 -connections 3000 -duration 6s ;;
  mirror) go run ./test/bench -run mirror ;;
  registry) # the test's log goes to the progress, and its tables to the result
    go test -count 1 -timeout 1h -tags schemas,speed -v -run TestSpeed ./test/schemas \
      ${trial:+-passes 1 -load 2s -warm-up 6s -versions 3000} | tee /dev/stderr | grep -E '^(\||$)'
    ;;
  esac
}

# run measures into NAME.incomplete, and keeps the progress in NAME.log. A failure does not end the run.
run() {
  [ "$(version)" = "$commit" ] || die "the checkout has changed from $commit to $(version)"
  local begin=$SECONDS
  echo "$(date +%T) ${2:-$1}; progress in $dir/$1.log"
  if ! measure "$@" >"$dir/$1.incomplete" 2>"$dir/$1.log"; then
    tail -n 5 "$dir/$1.log"
  elif [ "$1" != streams ]; then
    mv "$dir/$1.incomplete" "$dir/$1.md"
  fi
  rm -f "$dir/streams.incomplete" # test/bench has written the sections
  sync "$dir"/*
  echo "  took $((SECONDS - begin)) s"
  combine
}

combine() {
  {
    echo "# $("$BALSA_BINARY" version | head -n 1)"
    for section in "${streams[@]}" "${others[@]}"; do
      [ -s "$dir/$section.md" ] || continue
      printf '\n## %s\n\n%s\n' "$section" "$(cat "$dir/$section.md")"
      rm -f "$dir/$section.incomplete" # of an earlier attempt
    done
  } >"$dir/all.md"
}

# missing prints those of its arguments that are wanted, and have no result.
missing() {
  for section; do
    [[ " ${wanted[*]} " != *" $section "* || -s $dir/$section.md ]] || echo "$section"
  done
}

out=.bin/benchmarks trial='' wanted=()
while [ $# -gt 0 ]; do
  case $1 in
  --out) out=$(realpath -m "${2:?--out needs a directory}") && shift ;;
  --trial) trial=-trial ;;
  *)
    [[ " prepare ${streams[*]} ${others[*]} " == *" $1 "* ]] ||
      die "\"$1\": want --out DIR, --trial, prepare, or some of ${streams[*]} ${others[*]}"
    wanted+=("$1")
    ;;
  esac
  shift
done
[ ${#wanted[@]} -gt 0 ] || wanted=("${streams[@]}" "${others[@]}")
cd "$(dirname "${BASH_SOURCE[0]}")/.."

if [[ " ${wanted[*]} " == *" prepare "* ]]; then
  prepare
  [ ${#wanted[@]} -gt 1 ] || exit 0
fi
commit=$(version)
dir=$out/$commit$trial
mkdir -p "$dir"
[ -n "${BALSA_BINARY:-}" ] || make -s build
export BALSA_BINARY=${BALSA_BINARY:-$PWD/bin/balsa}
[ "$(ulimit -n)" -ge 16384 ] || ulimit -Sn 16384 # for the idle connections of amqp-memory
trap 'exit 130' INT TERM

kinds=$(missing "${streams[@]}" | paste -sd,)
[ -z "$kinds" ] || run streams "$kinds"
for name in $(missing "${others[@]}"); do run "$name"; done
combine
echo "results in $dir/all.md"
failed=$(missing "${streams[@]}" "${others[@]}" | xargs)
[ -z "$failed" ] || die "incomplete: $failed; the same command measures them again"
