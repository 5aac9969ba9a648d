#!/usr/bin/env bash
# Copies the manual and the files that it links to, and rewrites it for a reader who has a package and no checkout.
#   manual.sh FOLDER
# The lines from <!-- checkout --> to <!-- /checkout --> of a page are left out.
set -euo pipefail
mkdir -p "$1/examples"
folder=$(cd "$1" && pwd)
cd "$(dirname "${BASH_SOURCE[0]}")/.."
git ls-files -z README.md CONTRIBUTING.md docs examples deploy/monitoring 'deploy/compose*' |
	xargs -0 cp --parents -t "$folder"
cd "$folder"
# shellcheck disable=SC2016 # the dollar signs are those of the pages
sed -E -i '
	/^<!-- checkout -->$/,/^<!-- \/checkout -->$/d
	/^\$ (make test|export PATH=\$PWD\/bin)/d
	s/^You need Go .*/Start a server:/
	s/^\$ make run.*/$ balsa server --sqs-listen localhost:9324 --amqp-listen localhost:5672 --registry-listen localhost:8081/
	s/ `make run` does that\.//
	s#scripts/cluster\.sh#balsa-cluster#g
' README.md docs/*.md
