#!/bin/sh
# Stops the server before its files go. An upgrade (.deb: upgrade, .rpm: 1) lets it run until the new files are there.
set -e
case "$1" in
remove | 0)
	if [ -d /run/systemd/system ]; then
		systemctl disable --now balsa.service || echo "balsa: the server may still run; see: systemctl status balsa" >&2
	fi
	;;
esac
