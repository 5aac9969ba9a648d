#!/usr/bin/env bash
# Runs the linters and the type checker on the examples in Python, Java and JavaScript.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

tools=$(test/examples/venv.sh lint test/examples/requirements-lint.txt)
sources=(examples/python/*.py examples/clients/python/*.py examples/testcontainers/python/*.py)
"$tools/ruff" check --no-cache --line-length 120 --extend-select ANN,B,E,I,UP --config 'src=["examples/python"]' \
	"${sources[@]}"
"$tools/ruff" format --no-cache --line-length 120 --check "${sources[@]}"
"$tools/ruff" check --no-cache --line-length 120 --extend-select B,E,I,UP test/engines
"$tools/ruff" format --no-cache --line-length 120 --check test/engines
"$tools/mypy" --strict --cache-dir .bin/examples/mypy "${sources[@]}"

mvn -q -B -f examples/clients/java/pom.xml compile # fails on a warning
mvn -q -B -f examples/testcontainers/java/pom.xml test-compile
cd examples/clients/node
npm ci --silent
npm run --silent lint
