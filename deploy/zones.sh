#!/usr/bin/env bash
# Prints the folder of zone files for the container image. That is ZONEINFO if it is set. Else it is Debian's current
# package tzdata, unpacked below FOLDER; on a system without apt, its own files. deploy/image refuses old ones.
#   deploy/zones.sh FOLDER
set -euo pipefail
if [ -n "${ZONEINFO:-}" ] || ! command -v apt-get >/dev/null; then
	echo "${ZONEINFO:-/usr/share/zoneinfo}"
	exit
fi
mkdir -p "$1"
cd "$1"
apt-get -qq download tzdata >&2 || { echo "zones.sh: run apt-get update, or set ZONEINFO to a folder of zone files" >&2; exit 1; }
dpkg-deb --extract tzdata_*.deb .
echo "$PWD/usr/share/zoneinfo"
