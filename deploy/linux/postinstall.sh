#!/bin/sh
# Does not start a new server, because a node of a cluster needs its id before the first start. An upgrade restarts a
# server that runs, and returns when it serves again.
set -e
# A disk that is mounted there belongs to root at first.
[ "$(stat -c %U /var/lib/balsa 2>/dev/null)" = balsa ] || install -d -o balsa -g balsa -m 0750 /var/lib/balsa
if [ -d /run/systemd/system ]; then
	# A failure here would leave the package half installed, and later runs of the package manager would fail.
	systemctl daemon-reload || true
	systemctl try-restart balsa.service ||
		echo "balsa: the package is installed, but the server did not start again; see: journalctl -u balsa" >&2
fi
case "$1:$2" in
configure: | 1:*) # the first installation, of a .deb and of an .rpm
	echo "balsa: settings are in /etc/balsa/balsa.conf; start the server with: systemctl enable --now balsa"
	;;
esac
