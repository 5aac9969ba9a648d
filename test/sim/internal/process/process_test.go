package process

import (
	"os/exec"
	"strings"
	"testing"

	"balsa/internal/testenv"
)

// A new version of Go shows here, before the simulation is built. That fails only in CI, because the
// simulation downloads its own version if it has to.
func TestOverlayFitsThisGo(t *testing.T) {
	goroot, err := exec.CommandContext(t.Context(), "go", "env", "GOROOT").Output()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Overlay(strings.TrimSpace(string(goroot))); err != nil {
		testenv.Missing(t, err.Error())
	}
}
