#!/bin/sh
# Installs balsa, balsa-cluster, the manual page and the completions for shells.
#   install.sh BINARY FOLDER [HOST]     FOLDER is for example /usr/local
#   install.sh --remove FOLDER
# If BINARY is for another kind of machine, HOST is a balsa that runs on this one.
set -eu
if [ "$1" = --remove ]; then
	cd "$2"
	rm -f bin/balsa bin/balsa-cluster share/man/man1/balsa.1 share/bash-completion/completions/balsa \
		share/zsh/site-functions/_balsa share/fish/vendor_completions.d/balsa.fish
	exit
fi
binary=$1 folder=$2 host=${3:-$1}
install -d "$folder/bin"
install -m 0755 "$binary" "$folder/bin/balsa"
sed -E 's#(scripts/)?cluster\.sh#balsa-cluster#g' "$(dirname "$0")/../scripts/cluster.sh" >"$folder/bin/balsa-cluster"
chmod 0755 "$folder/bin/balsa-cluster"

# write FILE ARGUMENTS...: what balsa prints becomes a file.
write() {
	file=$folder/share/$1
	shift
	install -d "${file%/*}"
	"$host" "$@" >"$file"
	chmod 0644 "$file"
}
write man/man1/balsa.1 help --man
write bash-completion/completions/balsa completion bash
write zsh/site-functions/_balsa completion zsh
write fish/vendor_completions.d/balsa.fish completion fish
