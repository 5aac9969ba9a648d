# What nfpm makes .deb and .rpm from. deploy/packages.sh sets the variables.
name: balsa
arch: ${ARCH}
version: ${VERSION}
section: net
maintainer: The balsa maintainers
description: |
  Distributed log and message queue
  One static binary that speaks Kafka's protocol.
  Every partition is a Raft group.

contents:
- {src: dist/work/linux/bin/balsa, dst: /usr/bin/balsa}
- {src: dist/work/linux/bin/balsa-cluster, dst: /usr/bin/balsa-cluster}
- {src: dist/work/linux/share/man, dst: /usr/share/man, type: tree}
- {src: dist/work/linux/share/bash-completion, dst: /usr/share/bash-completion, type: tree}
- {src: dist/work/linux/share/fish, dst: /usr/share/fish, type: tree}
- {src: dist/work/linux/share/zsh/site-functions/_balsa, dst: /usr/share/zsh/vendor-completions/_balsa, packager: deb}
- {src: dist/work/linux/share/zsh/site-functions/_balsa, dst: /usr/share/zsh/site-functions/_balsa, packager: rpm}
- {src: dist/work/linux/licences, dst: /usr/share/doc/balsa/licences, type: tree}
- {src: dist/work/linux/README.md, dst: /usr/share/doc/balsa/README.md}
- {src: dist/work/linux/CONTRIBUTING.md, dst: /usr/share/doc/balsa/CONTRIBUTING.md}
- {src: dist/work/linux/docs, dst: /usr/share/doc/balsa/docs, type: tree}
- {src: dist/work/linux/examples, dst: /usr/share/doc/balsa/examples, type: tree}
- {src: dist/work/linux/deploy, dst: /usr/share/doc/balsa/deploy, type: tree}
- {src: deploy/linux/balsa.service, dst: /usr/lib/systemd/system/balsa.service}
# Kept on an upgrade if it was changed.
- {src: deploy/linux/balsa.conf, dst: /etc/balsa/balsa.conf, type: config|noreplace}

rpm:
  buildhost: localhost # the same bytes on every machine

scripts:
  preinstall: deploy/linux/preinstall.sh
  postinstall: deploy/linux/postinstall.sh
  preremove: deploy/linux/preremove.sh
  postremove: deploy/linux/postremove.sh

overrides:
  deb:
    depends: [passwd]
    recommends: [tzdata] # the zones in the binary grow old
  rpm:
    depends: [shadow-utils]
    recommends: [tzdata]
