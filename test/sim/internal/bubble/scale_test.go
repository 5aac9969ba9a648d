//go:build sim

package bubble

import (
	"encoding/json"
	"os"
	"testing"
	"testing/synctest"

	"balsa/internal/testenv"
	"balsa/test/sim/internal/director"
	"balsa/test/sim/internal/process"
	"balsa/test/sim/internal/scale"
	"balsa/test/sim/internal/work"
)

// TestMeasure is the program that measures a cluster of one size. See TestPlan.
func TestMeasure(t *testing.T) {
	if !process.Supported {
		testenv.Skip(t, "`make sim SIMFLAGS=-scale` runs this test")
	}
	const dir = director.Dir(".")
	p, err := dir.ReadPlan()
	if err != nil {
		t.Fatal(err)
	}
	out, err := os.Create(dir.LogFile())
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		process.Seed(p.Seed)
		w := New(&work.Env{Plan: p}, dir, out)
		figures, err := w.Measure(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		text, err := json.Marshal(figures)
		if err == nil {
			err = os.WriteFile(scale.FiguresFile, text, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	})
}
