//go:build compose

package main

import (
	"os"
	"testing"
)

func TestTestcontainers(t *testing.T) {
	// The examples start balsa:latest. With this prefix, that is the image of these tests.
	t.Setenv("TESTCONTAINERS_HUB_IMAGE_NAME_PREFIX", prefix+"server/")
	// Ryuk would come from a registry. The examples remove their containers themselves.
	t.Setenv("TESTCONTAINERS_RYUK_DISABLED", "true")
	// If the tests run in a container, the libraries would look for the host, or avoid the published port.
	t.Setenv("TESTCONTAINERS_HOST_OVERRIDE", "localhost")
	t.Setenv("TESTCONTAINERS_CONNECTION_MODE", "docker_host")
	if os.Getenv("DOCKER_HOST") == "" { // not every library reads Docker's contexts
		t.Setenv("DOCKER_HOST", docker(t, "context", "inspect", "--format", "{{.Endpoints.docker.Host}}"))
	}
	for language, command := range map[string][]string{
		"Go":     {"go", "test", "-C", examples + "/go", "-count=1", "."},
		"Java":   {"mvn", "--quiet", "--batch-mode", "--file", examples + "/java/pom.xml", "test"},
		"Python": {python(t), "-m", "pytest", "-p", "no:cacheprovider", examples + "/python"},
	} {
		t.Run(language, func(t *testing.T) { must(t, command[0], command[1:]...) })
	}
}
