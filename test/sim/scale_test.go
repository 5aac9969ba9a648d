//go:build sim

package main

import (
	"path/filepath"
	"testing"

	"balsa/test/sim/internal/scale"
)

// The tag keeps this test out of `make test`, because it compiles the simulation's runtime.
func TestScale(t *testing.T) {
	root, _ := filepath.Abs("../..")
	s := &session{root: root, scratch: t.TempDir(), out: t.TempDir()}
	runs, err := s.measureSizes(t.Context(), "3,6", 30)
	if err != nil {
		t.Fatal(err)
	}
	t.Log("\n" + scale.Table(runs))
	for _, f := range runs {
		if want := 8 * (f.Nodes - 1); int(f.Connections+0.5) != want {
			t.Errorf("%d nodes: a node has %.1f connections, want %d", f.Nodes, f.Connections, want)
		}
		if f.Empty.Bytes <= 0 || f.Idle.Bytes <= f.Empty.Bytes || f.NewTopic <= 0 || f.Memory <= 0 {
			t.Errorf("%d nodes: partitions cost nothing: %+v", f.Nodes, f)
		}
		for fault, r := range map[string]scale.Recovery{"one node": f.Failover, "all nodes": f.Restart} {
			if r.Terms < 1 || r.Terms > 1.1 {
				t.Errorf("%d nodes: %.2f terms for each partition after the kill of %s, want 1 to 1.1", f.Nodes, r.Terms, fault)
			}
		}
	}
}
