#!/usr/bin/env bash
# Runs the story of two teams in docs/security.md with boto3, which the Go tests alone do not have.
#   teams.sh DIRECTORY      the directory of a python3 with boto3
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
PATH=$1:$PATH BALSA_BINARY=${BALSA_BINARY:-$PWD/bin/balsa} go test -tags e2e -count 1 ./test/e2e -run TestSecurityPage/Two_teams >&2
echo "PASS teams: the story of docs/security.md"
