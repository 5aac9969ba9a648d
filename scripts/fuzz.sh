#!/usr/bin/env bash
# Runs every fuzz target of the module for a time: scripts/fuzz.sh [TIME] [PACKAGE...], default 10s
# ./...
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

time=${1:-10s}
[ $# -gt 0 ] && shift
packages=("${@:-./...}")
failed=0 targets=0
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
corpus=$(go env GOCACHE)/fuzz
while read -r package directory; do
	mapfile -t names < <(cat "$directory"/*_test.go 2>/dev/null | sed -nE 's/^func (Fuzz[A-Za-z0-9_]+)\(.*/\1/p')
	[ ${#names[@]} -gt 0 ] || continue
	# `go test -fuzz` would link the package again for each target.
	go test -c -vet=off -ldflags=-w -fuzz . -o "$work/test" "$package"
	for target in "${names[@]}"; do
		targets=$((targets + 1))
		echo "== $target in ${directory#"$PWD"/}"
		(cd "$directory" && "$work/test" -test.run '^$' -test.fuzz "^$target\$" -test.fuzztime "$time" \
			-test.fuzzcachedir "$corpus/$package" </dev/null) || failed=$((failed + 1))
	done
done < <(go list -f '{{.ImportPath}} {{.Dir}}' "${packages[@]}")
echo "$targets fuzz targets, $failed failed"
[ "$failed" -eq 0 ] && [ "$targets" -gt 0 ]
