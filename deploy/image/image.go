package main

import (
	"archive/tar"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json/v2"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"
	"time"

	"balsa/internal/jsonform"
)

// user runs the server. Kubernetes wants a number to see that it is not root.
const user = 65532

// dataDir is a directory of that user, and so is a new volume that an engine mounts there. Every user
// may create files in it, so that `docker run --user` works. The server's files are private.
const dataDir = "/var/lib/balsa"

// image describes an image for one architecture.
type image struct {
	namespace       string // precedes the name balsa; may be empty
	arch            string // as Go calls it
	version, commit string
	created         time.Time
	licences        fs.FS // of everything that is compiled into balsa
	zones           *zones
}

// descriptor refers to a blob by its content, see the image specification of the OCI.
type descriptor struct {
	MediaType   string            `json:"mediaType"`
	Digest      string            `json:"digest"`
	Size        int64             `json:"size"`
	Platform    *platform         `json:"platform,omitempty"`
	Annotations map[string]string `json:"annotations,omitempty"`
}

type platform struct {
	Architecture string `json:"architecture"`
	OS           string `json:"os"`
}

type manifest struct {
	SchemaVersion int          `json:"schemaVersion"`
	MediaType     string       `json:"mediaType"`
	Config        descriptor   `json:"config"`
	Layers        []descriptor `json:"layers"`
}

type index struct {
	SchemaVersion int          `json:"schemaVersion"`
	MediaType     string       `json:"mediaType"`
	Manifests     []descriptor `json:"manifests"`
}

// dockerManifest is what engines without support for OCI layouts read.
type dockerManifest struct {
	Config   string
	RepoTags []string
	Layers   []string
}

const mediaType = "application/vnd.oci.image."

// write writes the image as a tar file.
func (i *image) write(w io.Writer, balsa []byte) error {
	layer, err := i.layer(balsa)
	if err != nil {
		return err
	}
	f := &folder{tar: tar.NewWriter(w), created: i.created}
	layerBlob := f.blob(mediaType+"layer.v1.tar", layer)
	configBlob := f.blob(mediaType+"config.v1+json", f.json(i.config(layerBlob.Digest)))
	manifestBlob := f.blob(mediaType+"manifest.v1+json", f.json(manifest{
		SchemaVersion: 2, MediaType: mediaType + "manifest.v1+json", Config: configBlob, Layers: []descriptor{layerBlob},
	}))
	manifestBlob.Platform = &platform{i.arch, "linux"}
	tags := []string{strings.ReplaceAll(i.version, "+", "-"), "latest"} // a tag must not have a +
	all := index{SchemaVersion: 2, MediaType: mediaType + "index.v1+json"}
	name := path.Join(i.namespace, "balsa")
	names := make([]string, 0, len(tags))
	for _, tag := range tags {
		names = append(names, name+":"+tag)
		manifestBlob.Annotations = map[string]string{
			"org.opencontainers.image.ref.name": tag,
			"io.containerd.image.name":          "docker.io/" + cmp.Or(i.namespace, "library") + "/balsa:" + tag,
		}
		all.Manifests = append(all.Manifests, manifestBlob)
	}
	f.file("index.json", f.json(all))
	f.file("oci-layout", []byte(`{"imageLayoutVersion":"1.0.0"}`))
	f.file("manifest.json", f.json([]dockerManifest{{
		Config: blobPath(configBlob.Digest), RepoTags: names, Layers: []string{blobPath(layerBlob.Digest)},
	}}))
	if f.err != nil {
		return f.err
	}
	return f.tar.Close()
}

// folder writes files to a tar file and keeps the first error.
type folder struct {
	tar     *tar.Writer
	created time.Time
	err     error
}

func (f *folder) add(header *tar.Header, content []byte) {
	if f.err != nil {
		return
	}
	header.Size, header.ModTime, header.Format = int64(len(content)), f.created, tar.FormatPAX
	if f.err = f.tar.WriteHeader(header); f.err == nil {
		_, f.err = f.tar.Write(content)
	}
}

func (f *folder) file(name string, content []byte) {
	f.add(&tar.Header{Typeflag: tar.TypeReg, Name: name, Mode: 0o644}, content)
}

// copy adds everything in source, below the directory name.
func (f *folder) copy(source fs.FS, name string) {
	err := fs.WalkDir(source, ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			f.add(&tar.Header{Typeflag: tar.TypeDir, Name: path.Join(name, file) + "/", Mode: 0o755}, nil)
			return nil
		}
		content, err := fs.ReadFile(source, file)
		f.file(path.Join(name, file), content)
		return err
	})
	if f.err == nil {
		f.err = err
	}
}

func (f *folder) json(value any) []byte {
	text, err := json.Marshal(value, jsonform.Stable)
	if f.err == nil {
		f.err = err
	}
	return text
}

func (f *folder) blob(kind string, content []byte) descriptor {
	sum := sha256.Sum256(content)
	digest := "sha256:" + hex.EncodeToString(sum[:])
	f.file(blobPath(digest), content)
	return descriptor{MediaType: kind, Digest: digest, Size: int64(len(content))}
}

func blobPath(digest string) string { return "blobs/sha256/" + digest[len("sha256:"):] }

// layer returns the file system of the image.
func (i *image) layer(balsa []byte) ([]byte, error) {
	var buffer bytes.Buffer
	f := &folder{tar: tar.NewWriter(&buffer), created: i.created}
	dir := func(name string, mode int64, owner int) {
		f.add(&tar.Header{Typeflag: tar.TypeDir, Name: name, Mode: mode, Uid: owner, Gid: owner}, nil)
	}
	for _, name := range []string{"etc/", "etc/ssl/", "etc/ssl/certs/", "usr/", "usr/bin/", "var/", "var/lib/"} {
		dir(name, 0o755, 0)
	}
	dir("tmp/", 0o1777, 0)
	dir(dataDir[1:]+"/", 0o1777, user)
	f.file("etc/passwd", fmt.Appendf(nil, "root:x:0:0::/:/sbin/nologin\nbalsa:x:%d:%d::%s:/sbin/nologin\n", user, user, dataDir))
	f.file("etc/group", fmt.Appendf(nil, "root:x:0:\nbalsa:x:%d:\n", user))
	f.file("etc/hosts", []byte("127.0.0.1 localhost\n::1 localhost\n")) // for engines that mount none
	f.file("etc/ssl/certs/ca-certificates.crt", authorities())
	f.add(&tar.Header{Typeflag: tar.TypeReg, Name: "usr/bin/balsa", Mode: 0o755}, balsa)
	i.zones.addTo(f)
	f.copy(i.licences, "licences")
	if f.err == nil {
		f.err = f.tar.Close()
	}
	return buffer.Bytes(), f.err
}
