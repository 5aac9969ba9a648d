package main

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json/v2"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"balsa/internal/jsonform"
)

// unpack returns the files of an archive by name.
func unpack(t *testing.T, archive []byte) (content map[string][]byte, headers map[string]*tar.Header) {
	t.Helper()
	content, headers = map[string][]byte{}, map[string]*tar.Header{}
	for r := tar.NewReader(bytes.NewReader(archive)); ; {
		header, err := r.Next()
		if errors.Is(err, io.EOF) {
			return content, headers
		}
		if err != nil {
			t.Fatal(err)
		}
		if content[header.Name], err = io.ReadAll(r); err != nil {
			t.Fatal(err)
		}
		headers[header.Name] = header
	}
}

func build(t *testing.T) []byte {
	t.Helper()
	z, err := zonesOf("2026f")
	if err != nil {
		t.Fatal(err)
	}
	i := image{
		arch: "arm64", version: "1.2.0+5", commit: "abc", created: time.Unix(1_700_000_000, 0).UTC(),
		licences: fstest.MapFS{"htmx/LICENSE": {Data: []byte("a licence")}}, zones: z,
	}
	var out bytes.Buffer
	if err := i.write(&out, []byte("a binary")); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// Each blob has the digest that names it, from the index down to the layer.
func TestImageIsComplete(t *testing.T) {
	archive := build(t)
	if !bytes.Equal(archive, build(t)) {
		t.Error("two builds differ")
	}
	files, _ := unpack(t, archive)
	blob := func(d descriptor) []byte {
		t.Helper()
		content := files[blobPath(d.Digest)]
		if sum := sha256.Sum256(content); d.Digest != "sha256:"+hex.EncodeToString(sum[:]) || d.Size != int64(len(content)) {
			t.Errorf("%s: %d bytes, want %d", d.Digest, len(content), d.Size)
		}
		return content
	}
	decode := func(text []byte, into any) {
		t.Helper()
		if err := json.Unmarshal(text, into, jsonform.Lenient); err != nil {
			t.Fatalf("%v in %s", err, text)
		}
	}
	var top index
	decode(files["index.json"], &top)
	if len(top.Manifests) != 2 || top.Manifests[0].Annotations["org.opencontainers.image.ref.name"] != "1.2.0-5" || top.Manifests[0].Platform.Architecture != "arm64" {
		t.Fatalf("index %+v", top)
	}
	var m manifest
	decode(blob(top.Manifests[0]), &m)
	var c imageConfig
	decode(blob(m.Config), &c)
	if len(m.Layers) != 1 || c.RootFS.DiffIDs[0] != m.Layers[0].Digest {
		t.Errorf("layers %v, in the configuration %v", m.Layers, c.RootFS.DiffIDs)
	}
	layer, headers := unpack(t, blob(m.Layers[0]))
	if string(layer["usr/bin/balsa"]) != "a binary" || headers["usr/bin/balsa"].Mode != 0o755 {
		t.Error("the layer has no program")
	}
	if string(layer["licences/htmx/LICENSE"]) != "a licence" {
		t.Error("the layer has no licences")
	}
	if link := headers[zoneDir+"/Canada/Pacific"]; link == nil || string(layer[link.Linkname]) != "rules" {
		t.Error("the layer has no time zones")
	}
	if headers["var/lib/balsa/"].Uid != user {
		t.Error("the server does not own its data directory")
	}
	if n := strings.Count(string(layer["etc/ssl/certs/ca-certificates.crt"]), "BEGIN CERTIFICATE"); n < 50 {
		t.Errorf("only %d authorities", n)
	}
	var docker []dockerManifest
	decode(files["manifest.json"], &docker)
	if docker[0].RepoTags[0] != "balsa:1.2.0-5" || files[docker[0].Config] == nil || files[docker[0].Layers[0]] == nil {
		t.Errorf("Docker's manifest %+v", docker)
	}
}

func zonesOf(release string) (*zones, error) {
	return readZones(fstest.MapFS{
		"tzdata.zi":         {Data: []byte("# version " + release + "\nZ America/Vancouver -8\nL America/Vancouver Canada/Pacific\n")},
		"America/Vancouver": {Data: []byte("rules")},
	}, fstest.MapFS{"lib/time/update.bash": {Data: []byte("CODE=2026b\nDATA=2026b\n")}})
}

func TestZonesOlderThanThoseOfGoAreRefused(t *testing.T) {
	for release, ok := range map[string]bool{"2025c": false, "2026a": false, "2026b": true, "2027a": true, "unknown": false} {
		if _, err := zonesOf(release); (err == nil) != ok {
			t.Errorf("%s: %v", release, err)
		}
	}
}
