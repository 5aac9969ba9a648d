// Command image writes a container image with balsa, root certificates and time zones. It needs
// neither a container engine nor root, and equal input makes equal bytes.
//
// The file is an OCI layout and has Docker's manifest.json as well, so docker, podman, skopeo and
// containerd all load it.
package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

func main() {
	var i image
	binary := flag.String("binary", "", "balsa, built for linux and -arch")
	out := flag.String("o", "", "the file to write")
	created := flag.Int64("created", 0, "time of all files, in Unix seconds")
	licences := flag.String("licences", "", "a directory that deploy/licences.sh has filled")
	zoneFiles := flag.String("zones", "", "the directory that deploy/zones.sh prints")
	goroot := flag.String("goroot", "", "GOROOT of the Go that has built balsa")
	flag.StringVar(&i.arch, "arch", "", "amd64 or arm64")
	flag.StringVar(&i.version, "version", "", "version of balsa")
	flag.StringVar(&i.commit, "commit", "", "commit of balsa")
	flag.Parse()
	i.created, i.licences = time.Unix(*created, 0).UTC(), os.DirFS(*licences)
	var err error
	if i.zones, err = readZones(os.DirFS(*zoneFiles), os.DirFS(*goroot)); err != nil {
		fmt.Fprintf(os.Stderr, "image: time zones in %s: %v\n", *zoneFiles, err)
		os.Exit(1)
	}
	if err := write(&i, *binary, *out); err != nil {
		fmt.Fprintln(os.Stderr, "image:", err)
		os.Exit(1)
	}
}

func write(i *image, binary, out string) error {
	balsa, err := os.ReadFile(binary)
	if err != nil {
		return fmt.Errorf("read the binary: %w", err)
	}
	file, err := os.Create(filepath.Clean(out))
	if err != nil {
		return fmt.Errorf("write the image: %w", err)
	}
	if err := i.write(file, balsa); err != nil {
		_ = file.Close()
		return fmt.Errorf("write the image: %w", err)
	}
	return file.Close()
}
