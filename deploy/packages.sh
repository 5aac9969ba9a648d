#!/usr/bin/env bash
# Builds the packages of balsa into dist/: archives, .deb, .rpm, container images and the Helm chart. `make packages`
# runs it, with VERSION and COMMIT in the environment. TARGETS limits it to some kinds of machines, such as
# "linux/amd64". The same commit makes the same bytes; for an image, with the same release of the time zones.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
: "${VERSION:?run make packages}" "${COMMIT:?run make packages}"
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH
# The binaries are static, and contain no path of this machine.
export CGO_ENABLED=0 GOFLAGS="${GOFLAGS:-} -trimpath"
dist=$PWD/dist
work=$dist/work # one folder for each kind of machine
rm -rf "$dist"
mkdir -p "$work"

# pack FILE DIR NAME: an archive whose bytes depend on the content alone.
pack() {
	tar --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" -C "$2" -c "$3" | gzip -9n >"$1"
}

deploy/licences.sh "$work/licences"
read -ra targets <<<"${TARGETS:-linux/amd64 linux/arm64 darwin/amd64 darwin/arm64}"
for target in "${targets[@]}"; do
	os=${target%/*} arch=${target#*/}
	GOOS=$os GOARCH=$arch make -s build BINARY="$work/balsa-$os-$arch"
	name=balsa-$VERSION-$os-$arch
	deploy/install.sh "$work/balsa-$os-$arch" "$work/$name" bin/balsa
	gzip -9n "$work/$name/share/man/man1/balsa.1"
	deploy/manual.sh "$work/$name"
	cp -r "$work/licences" "$work/$name"
	find "$work/$name" -exec touch -d "@$SOURCE_DATE_EPOCH" {} + # nfpm keeps the times of files
	pack "$dist/$name.tar.gz" "$work" "$name"
	[ "$os" = linux ] || continue
	ln -sfn "balsa-$VERSION-linux-$arch" "$work/linux"
	for kind in deb rpm; do
		ARCH=$arch go tool -modfile=scripts/tools/go.mod nfpm package --config deploy/linux/nfpm.yaml --packager $kind --target "$dist"
	done
	[ -n "${zones:-}" ] || zones=$(deploy/zones.sh "$work/zones")
	go run ./deploy/image -binary "$work/balsa-linux-$arch" -arch "$arch" -version "$VERSION" -commit "$COMMIT" \
		-zones "$zones" -goroot "$(go env GOROOT)" \
		-licences "$work/licences" -created "$SOURCE_DATE_EPOCH" -o "$dist/balsa-$VERSION-image-$arch.tar"
done

cp -r deploy/helm/balsa "$work/"
sed -i "s/^version: .*/version: $VERSION/; s/^appVersion: .*/appVersion: \"$VERSION\"/" "$work/balsa/Chart.yaml"
pack "$dist/balsa-$VERSION-chart.tgz" "$work" balsa

rm -rf "$work"
cd "$dist"
sha256sum -- * >SHA256SUMS
ls -lh
