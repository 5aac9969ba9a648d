#!/usr/bin/env bash
# Runs a command beside a Docker engine or a Kubernetes that exists only for it. See README.md.
#   test/engines/with.sh docker make compose
#   test/engines/with.sh kubernetes make kubernetes
set -euo pipefail
here=$(dirname "$(realpath "$0")")
tools=${ENGINE_TOOLS:-$here/../../.bin/engines}
case ${1:-} in
docker) start=docker.sh ;;
kubernetes) start=kube.sh; export CONTEXT=box LOAD='ctr -n k8s.io images import' HELM=helm ;;
*) echo "usage: with.sh docker|kubernetes COMMAND..." >&2; exit 2 ;;
esac
[ -e "$tools/bin/kubelet" ] || "$here/install.sh" "$tools"
box=$(mktemp -d /tmp/box.XXXX) # short, because sockets lie in it
trap '"$here/box.sh" down "$box" && rm -rf "$box"' EXIT
"$here/box.sh" up "$box" "$tools"
"$here/box.sh" in "$box" "$here/$start"
"$here/box.sh" in "$box" "${@:2}"
