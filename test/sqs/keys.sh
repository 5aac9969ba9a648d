#!/usr/bin/env bash
# Lets a user of a secure cluster use her access key with boto3. She may only receive.
#   keys.sh PYTHON PORT      the node uses the ports PORT+1, PORT+101, PORT+201 and PORT+301
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
python=$1 port=$2
dir=$(mktemp -d)
export XDG_CONFIG_HOME=$dir/config
trap '"$root/scripts/cluster.sh" wipe --dir "$dir/cluster" >/dev/null 2>&1; rm -rf "$dir"' EXIT

balsa() { "$root/bin/balsa" "$@" --profile "cluster-$port"; }

"$root/scripts/cluster.sh" up --nodes 1 --secure --sqs --base-port "$port" --dir "$dir/cluster" >/dev/null
balsa queue create jobs
balsa queue send jobs hello
balsa user create ada --save
balsa acl add --user ada --worker --topic jobs
key=$(balsa user create-key --as ada)
eval "$key"
"$python" -B "$root/test/sqs/python/keys.py" hello
balsa user list-keys ada | grep -q "$AWS_ACCESS_KEY_ID"
balsa user delete-key "$AWS_ACCESS_KEY_ID"
"$python" -B "$root/test/sqs/python/keys.py" deleted
