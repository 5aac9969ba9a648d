//go:build compose

package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"
)

// These tests use the engine that `docker` reaches. All that they create there has a name that begins
// with prefix, and they remove it again.
var (
	prefix      = "balsa-test-" + strings.ToLower(rand.Text()[:8]) + "-"
	balsaImage  = prefix + "server/balsa:latest"
	clientImage = prefix + "client/balsa:latest" // has these tests in place of balsa, see TestClient
)

// commandTime ends a command that hangs.
const commandTime = 5 * time.Minute

func TestMain(m *testing.M) {
	if os.Getenv(clientVariable) != "" {
		os.Exit(m.Run())
	}
	err := cmp.Or(
		loadImage("server", "build", "../../cmd/balsa"),
		loadImage("client", "test", "-c", "-vet=off", "-tags=compose", "."))
	code := 1
	if err == nil {
		code = m.Run()
	} else {
		fmt.Println(err)
	}
	for _, name := range []string{balsaImage, clientImage} {
		_, _ = execute("docker", "rmi", name, strings.TrimSuffix(name, "latest")+"1") // it may be missing
	}
	os.Exit(code)
}

// loadImage builds a program for the engine's machine, and loads an image with it.
func loadImage(name, verb string, arguments ...string) error {
	arch, err := execute("docker", "version", "--format", "{{.Server.Arch}}")
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", prefix)
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	program, file := filepath.Join(dir, "program"), filepath.Join(dir, "image.tar")
	build := []string{"CGO_ENABLED=0", "GOOS=linux", "GOARCH=" + arch, "go", verb, "-ldflags=-s -w", "-o", program}
	if _, err := execute("env", append(build, arguments...)...); err != nil {
		return err
	}
	i := image{namespace: prefix + name, arch: arch, version: "1", created: time.Now(), licences: fstest.MapFS{}}
	if i.zones, err = zonesOf("2026f"); err != nil {
		return err
	}
	if err := write(&i, program, file); err != nil {
		return err
	}
	_, err = execute("docker", "load", "--input", file)
	return err
}

// execute returns the standard output of a program. An error has both of its outputs.
func execute(program string, arguments ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), commandTime)
	defer cancel()
	var problems bytes.Buffer
	cmd := exec.CommandContext(ctx, program, arguments...)
	cmd.Env, cmd.Stderr = append(os.Environ(), "BALSA_IMAGE="+balsaImage), &problems
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", cmd, err, out, &problems)
	}
	return strings.TrimSpace(string(out)), nil
}

func must(t *testing.T, program string, arguments ...string) string {
	t.Helper()
	out, err := execute(program, arguments...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func docker(t *testing.T, arguments ...string) string {
	t.Helper()
	return must(t, "docker", arguments...)
}

// python returns the interpreter that has the clients of examples/testcontainers.
func python(t *testing.T) string {
	t.Helper()
	return must(t, "../../test/examples/venv.sh", "testcontainers", examples+"/python/requirements.txt") + "/python"
}

// project is a Compose project.
type project struct {
	t          *testing.T
	name, file string
}

// newProject returns the project of a file. It is removed with its volumes when the test ends.
func newProject(t *testing.T, file string) *project {
	t.Helper()
	p := &project{t, prefix + strings.ToLower(rand.Text()[:4]), file}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(p.compose("logs"))
		}
		p.compose("down", "--volumes", "--timeout", "0")
	})
	return p
}

// up starts the services of a file, and waits until they are healthy.
func up(t *testing.T, file string) *project {
	t.Helper()
	p := newProject(t, file)
	p.compose("up", "--detach", "--wait")
	return p
}

// upWith is up for a file with one service, kafka, that has these keys besides its image.
func upWith(t *testing.T, keys string) *project {
	t.Helper()
	return up(t, composeFile(t, keys))
}

func composeFile(t *testing.T, keys string) string {
	t.Helper()
	const check = "healthcheck: {interval: 1s}" // the image's own, but more often
	file := filepath.Join(t.TempDir(), "compose.yaml")
	text := fmt.Sprintf("services: {kafka: {image: '%s', %s, %s}}", balsaImage, check, keys)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func (p *project) compose(arguments ...string) string {
	p.t.Helper()
	return docker(p.t, slices.Concat([]string{"compose", "--project-name", p.name, "--file", p.file}, arguments)...)
}

// balsa runs a command in the container of a service.
func (p *project) balsa(service, command string) string {
	p.t.Helper()
	return p.compose(append([]string{"exec", "-T", service, "balsa"}, strings.Fields(command)...)...)
}

// stop stops the services. They must end well, and their logs must have no complaints.
func (p *project) stop() {
	p.t.Helper()
	p.compose("stop")
	for container := range strings.FieldsSeq(p.compose("ps", "--all", "--quiet")) {
		if code := docker(p.t, "inspect", "--format", "{{.State.ExitCode}}", container); code != "0" {
			p.t.Errorf("a container has ended with the exit code %s", code)
		}
	}
	for line := range strings.Lines(p.compose("logs")) {
		for _, complaint := range []string{"level=ERROR", "ignored", "no effect", "told to connect"} {
			if strings.Contains(line, complaint) {
				p.t.Error(line)
			}
		}
	}
}
