package schedule

import (
	"archive/zip"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// ZoneSources returns the places where package time looks for a zone before it takes the one in the
// binary.
func ZoneSources() []string {
	return []string{
		os.Getenv("ZONEINFO"),
		"/usr/share/zoneinfo", "/usr/share/lib/zoneinfo", "/usr/lib/locale/TZ", "/etc/zoneinfo",
	}
}

// IsBuiltIn says whether none of the sources has a valid zone, so that its rules are as old as the Go
// that built this program. A source is a folder or a zip file. UTC has no rules.
func IsBuiltIn(zone string, sources []string) bool {
	has := func(source string) bool {
		if !strings.HasSuffix(source, ".zip") {
			_, err := os.Stat(filepath.Join(source, zone))
			return source != "" && err == nil
		}
		archive, err := zip.OpenReader(source)
		if err != nil {
			return false
		}
		defer func() { _ = archive.Close() }() // it was only read
		_, err = fs.Stat(archive, zone)
		return err == nil
	}
	return zone != "UTC" && !slices.ContainsFunc(sources, has)
}
