#!/usr/bin/env bash
# What a user does with one package. It runs in the copy of this machine that deploy/test.sh makes, where the
# repository is in /mnt.
set -euo pipefail
dist=/mnt/dist
export HOME=/root
unset BALSA_BINARY BALSA_BROKERS
cd /tmp # not the repository: packages stand alone

fail() { echo "try.sh: $*" >&2; exit 1; }
server=

# serve COMMAND...: runs a server until halt.
serve() {
	"$@" >/tmp/server.log 2>&1 &
	server=$!
	balsa cluster status --wait 30s >/dev/null || { cat /tmp/server.log; fail "the server does not serve"; }
}

halt() {
	kill "$server"
	wait "$server" || fail "the server did not end cleanly: $(tail /tmp/server.log)"
}

# serve_unit runs what the unit runs, as its user.
serve_unit() {
	local unit=/usr/lib/systemd/system/balsa.service
	systemd-analyze verify "$unit"
	# shellcheck disable=SC2046 # the words of a command
	serve setpriv --reuid balsa --regid balsa --clear-groups env HOME=/var/lib/balsa $(sed -n 's/^ExecStart=//p' "$unit")
}

produce() { echo "$1" | balsa produce greetings; }
expect() { [ "$(balsa consume greetings --exit)" = "$1" ] || fail "not the records that were produced"; }

work_off() {
	balsa queue create jobs
	balsa queue send jobs 'resize cat.png'
	[ "$(balsa queue receive jobs --format %v --ack)" = 'resize cat.png' ] || fail "not the message that was sent"
}

# A server that does not start again must not leave the package half installed. systemctl is a stand-in.
fail_to_restart() {
	mkdir -p /run/systemd/system
	mv /usr/bin/systemctl /tmp/systemctl
	ln -s false /usr/bin/systemctl
	$1 2>&1 | tee /tmp/upgraded || fail "a failed restart fails the upgrade"
	grep -q 'did not start again' /tmp/upgraded || fail "nothing says that the server is down"
	mv /tmp/systemctl /usr/bin/systemctl
	rmdir /run/systemd/system
}

# The way into a secure server, as docs/install.md tells it.
log_in() {
	local as_balsa=(setpriv --reuid balsa --regid balsa --clear-groups env HOME=/var/lib/balsa) # sudo -Hu balsa
	echo 'secure: true' >>/etc/balsa/balsa.conf
	"${as_balsa[@]}" balsa server --config /etc/balsa/balsa.conf >/tmp/server.log 2>&1 &
	server=$!
	for _ in $(seq 150); do [ -e /var/lib/balsa/.config/balsa/default.yaml ] || sleep 0.2; done
	! balsa topic list 2>/dev/null || fail "a secure server needs no login"
	"${as_balsa[@]}" balsa user create alice >/dev/null
	install -D -m 600 /var/lib/balsa/.config/balsa/default.yaml ~/.config/balsa/default.yaml
	expect $'one\ntwo'
	halt
	rm -r ~/.config/balsa
}

# The manual tells its stories with three nodes on one machine.
three_nodes() {
	local bootstrap
	bootstrap=$(balsa-cluster up --secure)
	balsa topic create orders --replicas 3 --brokers "${bootstrap#*=}"
	balsa-cluster wipe
}

# upgrade_and_remove INSTALL REMOVE [PURGE]: commands of the package manager.
upgrade_and_remove() {
	[[ $(getent passwd balsa) == *nologin ]] || fail "the user balsa can log in"
	man balsa | grep 'topic create' >/dev/null || fail "no manual"
	serve_unit
	produce one
	echo 'rack: kept' >>/etc/balsa/balsa.conf
	halt
	fail_to_restart "$1"
	grep -q kept /etc/balsa/balsa.conf || fail "an upgrade replaced the settings"
	serve_unit
	produce two
	expect $'one\ntwo'
	work_off
	halt
	log_in
	$2 | tee /tmp/removed
	grep -q 'data stays in /var/lib/balsa' /tmp/removed || fail "nothing says where the data is"
	[ ! -e /usr/bin/balsa ] && [ ! -e /usr/lib/systemd/system/balsa.service ] || fail "files are left"
	[ -n "$(ls /var/lib/balsa)" ] || fail "removal deleted data"
}

try_deb() {
	local package
	package=$(echo $dist/balsa_*_"$(dpkg --print-architecture)".deb)
	mkdir -p /var/lib/balsa # as if a disk were mounted there
	dpkg -i "$package"
	three_nodes
	upgrade_and_remove "dpkg -i $package" "dpkg -r balsa"
	[ -f /etc/balsa/balsa.conf ] || fail "removal deleted the settings"
	dpkg -P balsa
	[ ! -e /etc/balsa ] || fail "purge left settings"
	[ -n "$(ls /var/lib/balsa)" ] || fail "purge deleted data"
}

try_rpm() {
	local package
	package=$(echo $dist/balsa-*."$(uname -m)".rpm)
	# This machine's packages are no .rpm, so rpm does not find what the package needs.
	rpm -i --nodeps "$package"
	upgrade_and_remove "rpm -U --nodeps --replacepkgs $package" "rpm -e balsa"
}

try_archive() {
	tar -xzf $dist/balsa-*-linux-"$(dpkg --print-architecture)".tar.gz
	PATH=$(echo /tmp/balsa-*/bin):$PATH
	serve balsa server
	produce one
	expect one
	work_off
	halt
}

# The image has no shell, so the server runs alone in its files, as its user.
try_image() {
	local file
	file=$(echo $dist/balsa-*-image-"$(dpkg --print-architecture)".tar)
	skopeo --insecure-policy copy -q "docker-archive:$file" dir:/tmp/docker # both formats, read by another program
	skopeo --insecure-policy copy -q "oci-archive:$file:latest" dir:/tmp/oci
	mkdir layout image
	tar -xf "$file" -C layout
	python3 - >run.sh <<-'END'
		import json, shlex
		manifest = json.load(open('layout/manifest.json'))[0]
		config = json.load(open('layout/' + manifest['Config']))['config']
		quote = lambda words: ' '.join(map(shlex.quote, words))
		print('layers=(%s)' % quote('layout/' + layer for layer in manifest['Layers']))
		print('inside=(env -i %s /usr/sbin/chroot --userspec=%s image)' % (quote(config['Env']), config['User']))
		print('command=(%s)' % quote(config['Entrypoint'] + config['Cmd']))
		print('health=(%s)' % quote(config['Healthcheck']['Test'][1:]))
	END
	local layers=() inside=() command=() health=()
	# shellcheck source=/dev/null
	. ./run.sh
	for layer in "${layers[@]}"; do tar -xf "$layer" -C image; done
	[ -s image/usr/share/zoneinfo/Canada/Pacific ] || fail "the image has no time zones"
	PATH=/tmp/image/usr/bin:$PATH
	serve "${inside[@]}" "${command[@]}"
	produce one
	expect one
	work_off
	"${inside[@]}" "${health[@]}" || fail "the health check fails"
	halt
}

# A clone, as docs/install.md tells it.
try_source() {
	git clone -q /mnt balsa
	make -s -C balsa install PREFIX=/tmp/installed
	PATH=/tmp/installed/bin:$PATH
	serve balsa server
	produce one
	expect one
	work_off
	halt
	make -s -C balsa uninstall PREFIX=/tmp/installed
	[ -z "$(find /tmp/installed -type f)" ] || fail "uninstall left files"
}

"try_$1"
