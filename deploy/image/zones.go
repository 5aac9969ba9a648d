package main

import (
	"archive/tar"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// zoneDir is where Go looks for zone files. It prefers them to those in the binary, which Go renews
// only twice a year.
const zoneDir = "usr/share/zoneinfo"

// zones are the files of a release of IANA's time zone database.
type zones struct {
	release string            // such as 2026f
	files   map[string][]byte // by the name of the zone
	aliases map[string]string // the zone of each
}

var (
	zonesRelease = regexp.MustCompile(`\A# version (\d{4}[a-z]+)`) // in tzdata.zi
	goRelease    = regexp.MustCompile(`(?m)^DATA=(\d{4}[a-z]+)$`)  // in update.bash
)

// readZones reads a folder such as /usr/share/zoneinfo. It refuses a release that is older than that of
// the Go in goroot.
//
// The names come from tzdata.zi, because some systems lack the files of aliases such as Canada/Pacific.
func readZones(folder, goroot fs.FS) (*zones, error) {
	list, listErr := fs.ReadFile(folder, "tzdata.zi")
	script, scriptErr := fs.ReadFile(goroot, "lib/time/update.bash")
	if err := errors.Join(listErr, scriptErr); err != nil {
		return nil, err
	}
	own, ofGo := zonesRelease.FindSubmatch(list), goRelease.FindSubmatch(script)
	switch {
	case own == nil || ofGo == nil:
		return nil, errors.New("tzdata.zi or Go's lib/time/update.bash names no release")
	case string(own[1]) < string(ofGo[1]):
		return nil, fmt.Errorf("release %s is older than Go's own, %s: run apt-get update, or set ZONEINFO",
			own[1], ofGo[1])
	}
	z := &zones{release: string(own[1]), files: map[string][]byte{}, aliases: map[string]string{}}
	for line := range strings.Lines(string(list)) {
		switch words := strings.Fields(line); {
		case len(words) == 3 && words[0] == "L":
			z.aliases[words[2]] = words[1]
		case len(words) > 1 && words[0] == "Z":
			content, err := fs.ReadFile(folder, words[1])
			if err == nil {
				z.files[words[1]] = content
			} else if strings.Contains(words[1], "/") { // Debian has names such as EST5EDT in another package
				return nil, err
			}
		}
	}
	return z, nil
}

// addTo writes the zones below zoneDir. Aliases are hard links.
func (z *zones) addTo(f *folder) {
	folders := map[string]bool{}
	for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(z.files)), maps.Keys(z.aliases)) {
		for dir := path.Dir(path.Join(zoneDir, name)); dir != "usr"; dir = path.Dir(dir) {
			folders[dir] = true
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(folders)) {
		f.add(&tar.Header{Typeflag: tar.TypeDir, Name: dir + "/", Mode: 0o755}, nil)
	}
	for _, name := range slices.Sorted(maps.Keys(z.files)) {
		f.file(path.Join(zoneDir, name), z.files[name])
	}
	for _, name := range slices.Sorted(maps.Keys(z.aliases)) {
		if zone := z.aliases[name]; z.files[zone] != nil {
			link := tar.Header{
				Typeflag: tar.TypeLink, Name: path.Join(zoneDir, name),
				Linkname: path.Join(zoneDir, zone), Mode: 0o644,
			}
			f.add(&link, nil)
		}
	}
}
