package process

import (
	"os/exec"
	"strings"
	"testing"
)

// A new version of Go shows here, before the simulation is built.
func TestOverlayFitsThisGo(t *testing.T) {
	goroot, err := exec.CommandContext(t.Context(), "go", "env", "GOROOT").Output()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Overlay(strings.TrimSpace(string(goroot))); err != nil {
		t.Error(err)
	}
}
