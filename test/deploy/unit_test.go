package deploy

import (
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// unit returns the words of a setting of the systemd unit.
func unit(t *testing.T, name string) (words []string) {
	t.Helper()
	text, err := os.ReadFile("../../deploy/linux/balsa.service")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if value, ok := strings.CutPrefix(line, name+"="); ok {
			words = append(words, strings.Fields(value)...)
		}
	}
	return words
}

// A Go program that panics in the unit's environment ends in a way after which systemd restarts it.
func TestRestartAfterPanic(t *testing.T) {
	if os.Getenv("PANIC") != "" {
		go panic("invariant broken")
		select {}
	}
	program := exec.CommandContext(t.Context(), "/bin/sh", "-c", `ulimit -c 0; exec "$0" -test.run TestRestartAfterPanic`, os.Args[0])
	program.Env = append(unit(t, "Environment"), "PANIC=1")
	out, err := program.CombinedOutput()
	if err == nil || !strings.Contains(string(out), "panic: invariant broken") {
		t.Fatalf("the program did not panic: %v\n%s", err, out)
	}
	if code := strconv.Itoa(program.ProcessState.ExitCode()); slices.Contains(unit(t, "RestartPreventExitStatus"), code) {
		t.Errorf("a panic ends with the code %s, which prevents a restart", code)
	}
}

// Go reads the addresses of a Linux machine over a netlink socket.
func TestUnitShowsAddresses(t *testing.T) {
	if families := unit(t, "RestrictAddressFamilies"); !slices.Contains(families, "AF_NETLINK") {
		t.Errorf("the unit allows only %v", families)
	}
}
