//go:build e2e

package e2e

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

// The nodes of a real cluster tell their health, and a dead one is named.
func TestDoctor(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	type finding struct{ Check, Status, Text string }
	examine := func() (checks []finding, code int) {
		stdout, all, code := command(t, c, "doctor", "--output", "json")
		var d struct{ Checks []finding }
		if err := json.Unmarshal([]byte(stdout), &d); err != nil {
			t.Fatalf("exit code %d, %s", code, all)
		}
		return d.Checks, code
	}
	checks, _ := examine() // the disk or the clock of this machine may have a fault
	for _, check := range []string{"address", "login", "advertised", "nodes", "versions", "clocks", "fsync", "descriptors", "disks", "partitions"} {
		if !slices.ContainsFunc(checks, func(f finding) bool { return f.Check == check && f.Status != "unknown" }) {
			t.Errorf("no answer about %s: %+v", check, checks)
		}
	}
	for _, kind := range []string{"topic", "queue"} {
		if _, all, code := command(t, c, kind, "create", kind, "--replicas", "2"); code != 0 || !strings.Contains(all, "needs both") {
			t.Errorf("a %s with two replicas: exit code %d, %s", kind, code, all)
		}
	}
	checks, _ = examine()
	if !slices.ContainsFunc(checks, func(f finding) bool { return f.Status == "warning" && strings.Contains(f.Text, "needs both") }) {
		t.Errorf("no warning of two replicas: %+v", checks)
	}
	if err := c.Nodes[1].Kill(); err != nil {
		t.Fatal(err)
	}
	checks, code := examine()
	if code != 1 || !slices.ContainsFunc(checks, func(f finding) bool { return f.Status == "fault" && strings.HasPrefix(f.Text, "node 2 ") }) {
		t.Errorf("node 2 is dead: exit code %d, %+v", code, checks)
	}
}
