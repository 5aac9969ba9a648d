#!/usr/bin/env bash
# shellcheck shell=bash disable=SC2154 # the caller sets root, base_port, client_timeout and strict
# The common part of test/clients/run.sh and test/sqs/run.sh: a cluster, and the results of clients.

tmp=$(mktemp -d)
readonly tmp
: >"$tmp/results"
cluster=0
cleanup() {
  ((cluster)) && "$root/scripts/cluster.sh" wipe --base-port "$base_port" --dir "$tmp/cluster" >/dev/null 2>&1
  rm -rf "$tmp"
}
trap cleanup EXIT
trap 'exit 130' INT TERM

# cluster_up FLAG... starts three fresh nodes.
cluster_up() {
  cluster=1
  if ! "$root/scripts/cluster.sh" up "$@" --dir "$tmp/cluster" >"$tmp/cluster.out" 2>&1; then
    cat "$tmp/cluster.out" >&2
    echo "run.sh: the cluster does not start" >&2
    exit 1
  fi
}

# node_modules DIR installs the packages of a client in JavaScript.
node_modules() {
  cmp -s "$1/package-lock.json" "$1/node_modules/.installed" && return
  (cd "$1" && npm ci --no-audit --no-fund && cp package-lock.json node_modules/.installed)
}

# record CLIENT COMMAND... runs a program, which prints a line for each of its results.
record() {
  local code
  timeout -k 5 "$client_timeout" "${@:2}" 2>"$tmp/stderr" |
    grep --line-buffered -E '^(PASS|FAIL|SKIP) ' | tee "$tmp/lines"
  code=${PIPESTATUS[0]}
  cat "$tmp/lines" >>"$tmp/results"
  ((code)) || return 0
  tail -20 "$tmp/stderr" >&2
  # The client died without naming the failed step.
  grep -q '^FAIL ' "$tmp/lines" || echo "FAIL $1: ended with status $code" | tee -a "$tmp/results"
}

count() { grep -c "^$1 " "$tmp/results"; }

# run_clients CLIENT... calls the caller's run_client for each, and fails unless all have passed.
# run_client skips a client by writing the reason to $tmp/skip.
run_clients() {
  local client passed failed skipped
  for client; do
    rm -f "$tmp/skip"
    run_client "$client"
    [[ ! -f $tmp/skip ]] || echo "SKIP $client: $(cat "$tmp/skip")" | tee -a "$tmp/results"
  done
  passed=$(count PASS) failed=$(count FAIL) skipped=$(count SKIP)
  echo "$passed passed, $failed failed, $skipped skipped"
  ((failed == 0 && passed > 0 && (strict == 0 || skipped == 0)))
}
