#!/usr/bin/env bash
# Runs every fuzz target: scripts/fuzz.sh [TIME|quick] [PACKAGE...]. The defaults are 10s and ./...
# quick is for CI: a fixed seed, a fixed number of inputs, and no corpus of earlier runs.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

time=${1:-10s}
[ $# -gt 0 ] && shift
packages=("${@:-./...}")
failed=0 targets=0
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

if [ "$time" = quick ]; then
	# Only our own packages count coverage, so the libraries need not be compiled again.
	instrument=('-gcflags=balsa/...=-d=libfuzzer -dwarf=false')
	corpus=$work/corpus workers=1
	export GODEBUG=fuzzseed=1
else
	instrument=(-fuzz .)
	corpus=$(go env GOCACHE)/fuzz workers=$(getconf _NPROCESSORS_ONLN)
fi

# budget FILE: prints the -fuzztime for the targets in a file.
budget() {
	case $time:$1 in
	quick:*property_test.go) echo 200x ;; # each input plays a whole scenario
	quick:*) echo 8000x ;;
	*) echo "$time" ;;
	esac
}

while read -r package directory; do
	found=$(cd "$directory" && grep -sHoE '^func Fuzz[A-Za-z0-9_]+' ./*_test.go) || continue
	# `go test -fuzz` would link the package again for each target.
	go test -c -vet=off -ldflags=-w "${instrument[@]}" -o "$work/test" "$package"
	while IFS=': ' read -r file _ target; do
		targets=$((targets + 1))
		echo "== $target in ${directory#"$PWD"/}"
		(cd "$directory" && "$work/test" -test.run '^$' -test.fuzz "^$target\$" -test.fuzztime "$(budget "$file")" \
			-test.parallel "$workers" -test.fuzzcachedir "$corpus/$package" </dev/null) || failed=$((failed + 1))
	done <<<"$found"
done < <(go list -f '{{.ImportPath}} {{.Dir}}' "${packages[@]}")
echo "$targets fuzz targets, $failed failed"
[ "$failed" -eq 0 ] && [ "$targets" -gt 0 ]
