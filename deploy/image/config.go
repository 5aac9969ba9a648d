package main

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"time"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

type imageConfig struct {
	Created      time.Time `json:"created"`
	Architecture string    `json:"architecture"`
	OS           string    `json:"os"`
	Config       execution `json:"config"`
	RootFS       rootFS    `json:"rootfs"`
	History      []history `json:"history"`
}

// execution says how to run a container. The specification of the OCI has no health check, but
// Docker reads it here.
type execution struct {
	User         string
	ExposedPorts map[string]struct{}
	Env          []string
	Entrypoint   []string
	Cmd          []string
	Volumes      map[string]struct{}
	WorkingDir   string
	Labels       map[string]string
	Healthcheck  *healthcheck
}

type healthcheck struct {
	Test                           []string
	Interval, Timeout, StartPeriod int64 // in nanoseconds
}

type rootFS struct {
	Type    string   `json:"type"`
	DiffIDs []string `json:"diff_ids"`
}

type history struct {
	Created   time.Time `json:"created"`
	CreatedBy string    `json:"created_by"`
}

func (i *image) config(layer string) imageConfig {
	return imageConfig{
		Created: i.created, Architecture: i.arch, OS: "linux",
		Config: execution{
			User:         fmt.Sprintf("%d:%d", user, user),
			ExposedPorts: map[string]struct{}{"9092/tcp": {}},
			Env: []string{
				"PATH=/usr/bin", "HOME=" + dataDir, "BALSA_DATA_DIR=" + dataDir,
				"BALSA_IN_IMAGE=true", // the server then reads the variables of Kafka's image
			},
			Entrypoint: []string{"/usr/bin/balsa"},
			// The command names no address, because a flag would override the user's variables.
			Cmd: []string{"server", "--in-container"},
			Healthcheck: &healthcheck{
				Test:     []string{"CMD", "/usr/bin/balsa", "ready"},
				Interval: int64(10 * time.Second), Timeout: int64(6 * time.Second), StartPeriod: int64(time.Minute),
			},
			Volumes:    map[string]struct{}{dataDir: {}},
			WorkingDir: dataDir,
			Labels: map[string]string{
				"org.opencontainers.image.title": "balsa", "org.opencontainers.image.version": i.version, "org.opencontainers.image.revision": i.commit,
				"balsa.tzdata": i.zones.release,
			},
		},
		RootFS:  rootFS{Type: "layers", DiffIDs: []string{layer}},
		History: []history{{Created: i.created, CreatedBy: "deploy/image"}},
	}
}

// authorities returns Mozilla's list, which a server needs to fetch the keys of an identity provider
// (oauth-jwks). It leaves out authorities that are trusted with restrictions, because a file cannot
// express them.
func authorities() []byte {
	var all bytes.Buffer
	for root := range bundle.Roots() {
		if root.Constraint == nil {
			_ = pem.Encode(&all, &pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})
		}
	}
	return all.Bytes()
}
