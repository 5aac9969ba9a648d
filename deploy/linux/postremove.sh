#!/bin/sh
# Never deletes data. The user stays, too: the data belongs to it.
set -e
case "$1" in
remove | purge | 0)
	if [ -d /run/systemd/system ]; then systemctl daemon-reload || true; fi
	[ ! -d /var/lib/balsa ] || echo "balsa: the data stays in /var/lib/balsa (unless data-dir named another place)"
	;;
esac
