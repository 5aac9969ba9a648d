#!/usr/bin/env bash
# Puts a Docker engine, Compose, Kubernetes and Helm into a folder. It installs nothing on the machine and starts nothing.
#   install.sh TOOLS [docker]     with "docker": without Kubernetes and Helm
# Needs Debian 12, micromamba, iproute2, util-linux, openssl and python3. Go on with box.sh.
set -euo pipefail
mkdir -p "$1/debs"; tools=$(realpath "$1"); cd "$tools/debs"
apt-cache show docker.io >/dev/null 2>&1 || apt-get -qq update
apt-get -qq download docker.io containerd runc tini containernetworking-plugins busybox-static iptables libip4tc2 libip6tc2 \
	libxtables12 libnetfilter-conntrack3 libnfnetlink0 libnftnl11 libmnl0 libdevmapper1.02.1 conntrack
for deb in *.deb; do dpkg-deb --extract "$deb" "$tools/root"; done
mkdir -p "$tools/bin"
for name in {iptables,ip6tables}{,-save,-restore}; do ln -sf ../root/usr/sbin/xtables-legacy-multi "$tools/bin/$name"; done
ln -sf ../root/usr/bin/tini-static "$tools/bin/docker-init"
packages=('docker-compose<3')
[ "${2:-}" = docker ] || packages+=(etcd 'kubernetes-helm=4.2.0' kubernetes-{server,node,client}'=1.34.3')
micromamba create -qy -p "$tools/conda" -c conda-forge "${packages[@]}"
for name in docker-compose etcd helm kubectl kubelet kube-{apiserver,controller-manager,scheduler,proxy}; do
	[ ! -e "$tools/conda/bin/$name" ] || ln -sf "../conda/bin/$name" "$tools/bin/$name"
done
